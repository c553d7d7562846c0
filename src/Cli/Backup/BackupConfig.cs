using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>The configuration of a service as a backup has it: a directory with all files that it names, from which another
/// machine can start.</summary>
internal sealed class BackupConfig
{
    /// <summary>The directory in a backup, and so in the data directory that it becomes.</summary>
    public const string Directory = "configuration";

    /// <summary>Files that anybody may read.</summary>
    private static readonly string[] s_public = ["chains[].rollup", "cluster.tls.certificate", "cluster.tls.ca"];

    private readonly List<(string Name, byte[] Content)> _files = [];
    private readonly List<string> _missing = [];
    private readonly DataPaths _paths;
    private readonly bool _hasSecrets;

    private BackupConfig(DataPaths paths, bool hasSecrets) => (_paths, _hasSecrets) = (paths, hasSecrets);

    /// <summary>Its files, by their names in a backup.</summary>
    public IReadOnlyList<(string Name, byte[] Content)> Files => _files;

    /// <summary>What the backup lacks, for people; null if nothing.</summary>
    public string? Missing => _missing.Count == 0 ? null : "Not copied: " + string.Join(", ", _missing.Distinct()) + ".";

    /// <summary>What to do with a data directory that came from a backup.</summary>
    public static string HowToStart(string directory)
    {
        string file = Path.GetFullPath(Path.Combine(directory, Directory, AmbientConfig.DefaultFile));
        if (!File.Exists(file)) return "Start the service.";
        return AmbientConfig.HasFile
            ? $"Start the service. The configuration that was here counts; that of the backup is {file}."
            : $"Its configuration is {file}, with its files beside it. Start the service: opsync up --config {file}";
    }

    /// <summary>Whether a file of the data directory goes into the backup. A configuration that came from an earlier backup
    /// does not. Without secrets only what a store wrote does: any other file may be a key, whatever its name.</summary>
    public bool Includes(string name)
    {
        if (name.StartsWith(Directory + "/", StringComparison.Ordinal)) return _hasSecrets && _files.Count == 0;
        if (_hasSecrets || DirectorySnapshot.IsStored(name) || ChainDirectory.IsMetadataFile(name)) return true;
        if (name != DataPaths.KeyName) _missing.Add(Path.Combine(_paths.Root, name));
        return false;
    }

    /// <param name="paths">Of the service. They name its configuration.</param>
    /// <param name="hasSecrets">False to leave out files with secrets.</param>
    public static BackupConfig Read(DataPaths paths, bool hasSecrets)
    {
        BackupConfig copy = new(paths, hasSecrets);
        string? error = null;
        if (paths.ConfigFile is not { } file) copy._missing.Add("the configuration, which is in no file");
        else if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out error)) copy._missing.Add($"{file}, which {error}");
        else copy.Add(text, Path.GetDirectoryName(file)!);
        return copy;
    }

    private void Add(ReadOnlyMemory<byte> text, string directory)
    {
        try
        {
            // Comments may have keys, too.
            if (!_hasSecrets) text = JsonSerializer.SerializeToUtf8Bytes(JsonMerge.Parse(text.Span), JsonMerge.Indented);

            // The directory is the one above, wherever it will be.
            string own = JsonMerge.Apply(text, new JsonObject { ["dataDir"] = ".." }, static (_, _) => false);
            own = JsonMerge.Replace(Encoding.UTF8.GetBytes(own), (path, value) =>
            {
                if (path == "dataDir" || value.Length == 0) return null;
                // What is no setting may be a key with a wrong name. The items of a list have its path and an index.
                Setting? setting = SettingTable.Find(path) ?? SettingTable.Find(path[..Math.Max(0, path.LastIndexOf('['))]);
                if (setting is { Kind: SettingKind.Path })
                    return Relocate(setting.Path, Path.GetFullPath(value, directory));
                if (_hasSecrets || setting is not null && !MayBeSecret(path, value)) return null;
                _missing.Add(path);
                return "";   // as if it was not given
            });
            _files.Add(($"{Directory}/{AmbientConfig.DefaultFile}", Encoding.UTF8.GetBytes(own)));
        }
        catch (JsonException)
        {
            // The service goes on with what it read before.
            if (_hasSecrets) _files.Add(($"{Directory}/{AmbientConfig.DefaultFile}", text.ToArray()));
            else _missing.Add($"{_paths.ConfigFile}, which has a mistake: nobody can tell its keys from the rest");
        }
    }

    /// <summary>Keys stand in some settings, and in the users, paths and queries of URLs.</summary>
    private static bool MayBeSecret(string path, string value) =>
        path is "postgres" or "cluster.secret" || path.StartsWith("alerts.", StringComparison.Ordinal)
        || value.Split(',').Any(static t => Uri.TryCreate(t.Trim(), UriKind.Absolute, out Uri? url)
            && url.Scheme is "http" or "https" or "ws" or "wss" && (url.UserInfo.Length > 0 || url.PathAndQuery != "/"));

    /// <summary>Where a file or directory that a setting names will be; null if that stays to be said.</summary>
    private string? Relocate(string setting, string full)
    {
        switch (setting)
        {
            case "p2p.key":
                // One within the data directory keeps its name there.
                string within = Path.GetRelativePath(_paths.Root, full);
                bool isWithin = _paths.KeyFile is null && !within.StartsWith("../", StringComparison.Ordinal);
                return $"../{(isWithin ? within : DataPaths.KeyName)}";
            case "chains[].dataDir":
                string at = Path.TrimEndingDirectorySeparator(full);
                return _paths.ExternalChains.FirstOrDefault(e => e.Value == at) is { Value: not null } chain
                    ? $"../{chain.Key.ToString(CultureInfo.InvariantCulture)}" : $"../{Path.GetRelativePath(_paths.Root, at)}";
        }

        if (!_hasSecrets && !s_public.Contains(setting))
        {
            _missing.Add(full);
            return null;
        }

        if (System.IO.Directory.Exists(full) || !TextFile.TryRead(full, out ReadOnlyMemory<byte> text, out _))
        {
            _missing.Add($"{full}, which cannot be read");
            return null;
        }

        string name = Path.GetFileName(full), free = name;
        for (int i = 2; free == AmbientConfig.DefaultFile || Find(free) is { } other && !text.Span.SequenceEqual(other); i++)
            free = $"{i}-{name}";
        if (Find(free) is null) _files.Add(($"{Directory}/{free}", text.ToArray()));
        return free;

        byte[]? Find(string at) => _files.Find(f => f.Name == $"{Directory}/{at}").Content;
    }
}
