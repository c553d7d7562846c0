using System.Globalization;
using OpSync.Hosting;
using OpSync.Hosting.Stores;
using OpSync.Libp2p.Identity;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>Where the files of a backup go: to the data directory of a service, and those of a chain to its own directory, if the
/// service has one for it elsewhere. So does the identity.</summary>
internal sealed class RestoreTargets : IDisposable
{
    private readonly DataPaths _paths;
    private readonly StagingDirectory _root;
    private readonly SortedDictionary<string, StagingDirectory> _elsewhere = new(StringComparer.Ordinal);

    /// <exception cref="UsageException">The data directory is not empty.</exception>
    public RestoreTargets(DataPaths paths) => (_paths, _root) = (paths, StagingDirectory.For(paths.Root));

    /// <summary>The directory in which the data directory grows.</summary>
    public string Root => _root.Location;

    /// <summary>The other directories that got a chain.</summary>
    public IEnumerable<string> Elsewhere => _elsewhere.Keys;

    /// <summary>What to know of the identity; null if it lies in the data directory and belongs there.</summary>
    public string? KeyNote { get; private set; }

    /// <summary>Where a file of the backup is to be written.</summary>
    /// <exception cref="UsageException">The directory of its chain is not empty.</exception>
    public string PathOf(string name)
    {
        string[] parts = name.Split(Path.DirectorySeparatorChar, 2);
        if (parts.Length < 2 || !ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong chain)
            || !_paths.ExternalChains.TryGetValue(chain, out string? directory)) return Path.Combine(Root, name);
        if (!_elsewhere.TryGetValue(directory, out StagingDirectory? copy))
            _elsewhere.Add(directory, copy = StagingDirectory.For(directory));
        return Path.Combine(copy.Location, parts[1]);
    }

    /// <summary>Puts everything in its place. The data directory comes last: without it, nothing counts as restored.</summary>
    public void Finish()
    {
        foreach (StagingDirectory copy in _elsewhere.Values) copy.Finish();
        if (_paths.KeyFile is { } key && File.Exists(Path.Combine(Root, DataPaths.KeyName))) PutKey(key);
        _root.Finish();
    }

    public void Dispose()
    {
        foreach (StagingDirectory copy in _elsewhere.Values) copy.Dispose();
        _root.Dispose();
    }

    /// <summary>Another identity that is there already stays: somebody may need it.</summary>
    private void PutKey(string key)
    {
        string restoredKey = Path.Combine(Root, DataPaths.KeyName);
        try
        {
            using (PeerIdentity identity = IdentityFile.Load(restoredKey))
            {
                if (!Path.Exists(key))
                {
                    Directory.CreateDirectory(Path.GetDirectoryName(key)!);
                    identity.Save(key);
                }

                using PeerIdentity existing = IdentityFile.Load(key);
                if (existing.Id != identity.Id) throw new IOException("another one is there");
            }

            File.Delete(restoredKey);
            KeyNote = $"{key} has the identity, as it is configured here.";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or UsageException)
        {
            KeyNote = $"The identity lies in {Path.Combine(_paths.Root, DataPaths.KeyName)}, and the service will look for "
                + $"it in {key}. Move it there yourself: {e.Message}";
        }
    }
}
