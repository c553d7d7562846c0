using System.Globalization;
using OpSync.Hosting;
using OpSync.Hosting.Stores;
using OpSync.Libp2p.Identity;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>
/// Routes restored files to the service's data directory, or to separately configured locations for chains and the identity.
/// </summary>
internal sealed class RestoreTargets : IDisposable
{
    private readonly DataPaths _paths;
    private readonly StagingDirectory _root;
    private readonly SortedDictionary<string, StagingDirectory> _elsewhere = new(StringComparer.Ordinal);

    /// <exception cref="UsageException">The data directory is not empty.</exception>
    public RestoreTargets(DataPaths paths) => (_paths, _root) = (paths, StagingDirectory.For(paths.Root));

    /// <summary>The staging directory for the data directory.</summary>
    public string Root => _root.Location;

    /// <summary>The separate directories to which a chain was restored.</summary>
    public IEnumerable<string> Elsewhere => _elsewhere.Keys;

    /// <summary>A message about the identity's location, or null if it is correctly located in the data directory.</summary>
    public string? KeyNote { get; private set; }

    /// <summary>Returns the destination path for a file of the backup.</summary>
    /// <exception cref="UsageException">The chain's directory is not empty.</exception>
    public string PathOf(string name)
    {
        string[] parts = name.Split(Path.DirectorySeparatorChar, 2);
        if (parts.Length < 2 || !ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong chain)
            || !_paths.ExternalChains.TryGetValue(chain, out string? directory)) return Path.Combine(Root, name);
        if (!_elsewhere.TryGetValue(directory, out StagingDirectory? copy))
            _elsewhere.Add(directory, copy = StagingDirectory.For(directory));
        return Path.Combine(copy.Location, parts[1]);
    }

    /// <summary>Moves everything into place. The data directory is last, so that its presence marks a complete restore.</summary>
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

    /// <summary>
    /// Restores the identity. A different existing identity is not overwritten, because it may still be needed.
    /// </summary>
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
