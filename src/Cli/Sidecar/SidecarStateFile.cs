using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Gateway.Heights;
using OpSync.Modules.Fleet.Driving;
using OpSync.Storage;

namespace OpSync.Cli.Sidecar;

/// <summary>Persists the sidecar's state. A failure is only logged, because a sidecar that exits removes its replica.</summary>
internal sealed class SidecarStateFile(SidecarSettings settings, SidecarLog log)
{
    private const string Subject = "State";

    /// <summary>Names the node and the client, because several sidecars can share a directory.</summary>
    private readonly string? _path = settings.StateDir is { } directory
        ? Path.GetFullPath($"sidecar-{settings.Nodes[0]}-{settings.Rpc.Authority.Replace(':', '-')}.json", directory)
        : null;

    /// <summary>Null at first, so that the first call of <see cref="Save"/> reports a directory that is not writable.</summary>
    private SidecarState? _saved;

    public SidecarState Load()
    {
        if (!File.Exists(_path)) return default;
        try
        {
            Stored stored = JsonSerializer.Deserialize(File.ReadAllBytes(_path), SidecarStateJson.Default.Stored)
                ?? throw new JsonException("The file has no object.");
            return new SidecarState(
                stored.Drained, stored.Excluded, stored.ExcludedBlock is { } block ? HeightParser.ParseBlock(block) : null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            log.Report(Subject, $"failed to read {_path}, so the node counts as drained until a gateway responds. {e.Message}");
            _saved = new SidecarState(IsDrained: true);
            return _saved.Value;
        }
    }

    /// <summary>Writes the state if it has changed, or if the last write has failed.</summary>
    public void Save(SidecarState state)
    {
        if (state == _saved) return;
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_path ?? throw new IOException("This user has no home directory."))!);
            Stored stored = new(state.IsDrained, state.IsExcluded, state.ExcludedBlock?.ToString());
            AtomicFile.Replace(_path, JsonSerializer.SerializeToUtf8Bytes(stored, SidecarStateJson.Default.Stored));
            _saved = state;
            log.Report(Subject, $"saved in {_path}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _saved = null;
            log.Report(
                Subject,
                $"failed to save, so a restart while OpSync is down ends a drain. {e.Message} Specify a writable --state-dir.");
        }
    }

    /// <param name="ExcludedBlock">NUMBER:HASH, or null.</param>
    internal sealed record Stored(bool Drained, bool Excluded, string? ExcludedBlock);
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SidecarStateFile.Stored))]
internal sealed partial class SidecarStateJson : JsonSerializerContext;
