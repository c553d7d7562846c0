using System.Globalization;
using OpSync.Cli.Arguments;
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
    private readonly MountCheck _disks;
    private readonly StagingDirectory _root;

    /// <summary>
    /// Existing subdirectories of the data directory that lead to a chain's directory, possibly on another disk.
    /// </summary>
    private readonly string[] _mountPoints;

    /// <summary>The configured chain directories, and the default ones that already exist, such as an empty disk.</summary>
    private readonly Dictionary<ulong, string> _chains;

    private readonly SortedDictionary<string, StagingDirectory> _elsewhere = new(StringComparer.Ordinal);

    /// <exception cref="UsageException">The data directory is not empty, or a directory is on a network disk.</exception>
    /// <exception cref="DiskNotMountedException">Its disk is not mounted.</exception>
    public RestoreTargets(DataPaths paths, MountCheck disks)
    {
        _paths = paths;
        _disks = disks;
        disks.Check(paths.Root);
        foreach (string path in paths.All.Concat([paths.KeyFile, paths.Root + StagingMarkers.Partial]).OfType<string>())
            FileOwnership.Track(path, paths.Root);
        _chains = paths.Chains.ToDictionary();
        foreach (string directory in Directory.Exists(paths.Root) ? Directory.GetDirectories(paths.Root) : [])
        {
            if (ulong.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out ulong chain)
                && StagingDirectory.IsUnused(directory))
            {
                _chains.TryAdd(chain, directory);
            }
        }

        AmbientConfig.RequireLocalDisk([paths.Root, .. _chains.Values]);
        _mountPoints =
        [
            .. _chains.Values.Except(paths.ExternalChains.Values).Select(TopLevelNameOf)
                .Where(name => Directory.Exists(Path.Combine(paths.Root, name))),
        ];
        _root = StagingDirectory.For(paths.Root, _mountPoints);
        FileOwnership.ApplyNow();
    }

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
        foreach ((ulong chain, string directory) in _chains)
        {
            foreach (string known in (string[])[_paths.DefaultDirectoryOf(chain), directory])
            {
                string prefix = Path.GetRelativePath(_paths.Root, known) + Path.DirectorySeparatorChar;
                if (name.StartsWith(prefix, StringComparison.Ordinal))
                    return Path.Combine(StagingOf(chain), name[prefix.Length..]);
            }
        }

        return Path.Combine(Root, name);
    }

    /// <summary>Moves everything into place. The data directory is last, so that its presence marks a complete restore.</summary>
    public void Finish()
    {
        MoveMisplacedChains();
        foreach (StagingDirectory copy in _elsewhere.Values) copy.Finish();
        if (_paths.KeyFile is { } key && File.Exists(Path.Combine(Root, DataPaths.KeyName))) PutKey(key);
        FileOwnership.ApplyNow();
        _root.Finish();
    }

    public void Dispose()
    {
        // The chains' markers go last, because a repeated restore needs them for as long as the data directory has its own.
        _root.Dispose();
        foreach (StagingDirectory copy in _elsewhere.Values) copy.Dispose();
    }

    /// <summary>Returns the directory in which a chain's files are staged.</summary>
    private string StagingOf(ulong chain)
    {
        string directory = _paths.Chains.GetValueOrDefault(chain) ?? _paths.DefaultDirectoryOf(chain);
        if (!_paths.ExternalChains.ContainsKey(chain) && !_mountPoints.Contains(TopLevelNameOf(directory)))
            return Path.Combine(Root, Path.GetRelativePath(_paths.Root, directory));
        if (_elsewhere.TryGetValue(directory, out StagingDirectory? copy)) return copy.Location;
        _disks.Check(directory);

        // Staging inside the directory leaves a marker there, by which a repeated restore recognizes a chain that was moved.
        if (!File.Exists(directory)) Directory.CreateDirectory(directory);
        _elsewhere.Add(directory, copy = StagingDirectory.For(directory));
        FileOwnership.ApplyNow();
        return copy.Location;
    }

    private string TopLevelNameOf(string directory) =>
        Path.GetRelativePath(_paths.Root, directory).Split(Path.DirectorySeparatorChar)[0];

    /// <summary>
    /// Moves chains that the backup holds under a custom directory name to where the local configuration expects them. Only the
    /// restored store identifies such a chain.
    /// </summary>
    private void MoveMisplacedChains()
    {
        foreach (string directory in Directory.GetDirectories(Root, "*", SearchOption.AllDirectories))
        {
            if (!DataDirectory.HasBlocks(directory) || DataDirectory.Identify(directory) is not { ChainId: var chain }) continue;
            if (_paths.ConfigFile is null && !_paths.Chains.ContainsKey(chain)) continue;
            string target = StagingOf(chain);
            if (DataDirectory.HasBlocks(target)) continue;
            foreach (string file in Directory.GetFiles(directory, "*", SearchOption.AllDirectories))
            {
                string moved = Path.Combine(target, Path.GetRelativePath(directory, file));
                Directory.CreateDirectory(Path.GetDirectoryName(moved)!);
                File.Move(file, moved);
                using FileStream written = File.OpenRead(moved);
                DiskSync.Flush(written);   // a move to another disk copies the file
            }
        }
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
                    IdentityFile.Save(key, identity);
                }

                using PeerIdentity existing = IdentityFile.Load(key);
                if (existing.Id != identity.Id) throw new CommandFailedException("a different key is already there");
            }

            File.Delete(restoredKey);
            KeyNote = $"Restored the identity key to its configured path {key}.";
        }
        catch (Exception e) when (e is CommandFailedException or IOException or UnauthorizedAccessException or UsageException)
        {
            KeyNote = $"The identity key was restored to {Path.Combine(_paths.Root, DataPaths.KeyName)}, but the service expects "
                + $"it at {key}. Move it there manually: {e.Message}";
        }
    }
}
