using OpSync.Storage.Payloads;
using OpSync.Storage.Schema;

namespace OpSync.Storage;

/// <summary>
/// Moves a chain's stores from a data directory into its subdirectory for that chain, to make room for a service's state.
/// </summary>
/// <remarks>
/// The files are renamed, not copied. They are collected in a staging directory, which is renamed last, so that no store opens
/// with only some of them. While it exists, the data directory is rejected, and another move completes the interrupted one.
/// <code>
/// DIR/blocks.db ──► DIR/.moving/blocks.db ──► DIR/10/blocks.db
/// </code>
/// </remarks>
public static class ChainMove
{
    private const string StagingName = ".moving";

    /// <summary>The index goes last, because it identifies the chain.</summary>
    private static readonly string[] Databases =
        [DataDirectory.StateFile, DataDirectory.TrieFile, DataDirectory.ReceiptsFile, DataDirectory.BlocksFile];

    /// <summary>Returns the directory that has the index of a chain that is not moved yet, or null if there is none.</summary>
    public static string? FindUnmoved(string root) => Array.Find([root, StagingOf(root)], DataDirectory.HasBlocks);

    /// <exception cref="DataDirectoryException">A move was interrupted, so the directory lacks some of its files.</exception>
    public static void ThrowIfInterrupted(string root)
    {
        if (!Directory.Exists(StagingOf(root))) return;
        throw new DataDirectoryException(DataDirectoryReason.Damaged,
            $"'opsync up' was interrupted while it moved the blocks in {root} to a subdirectory. Run it again to finish.");
    }

    /// <summary>Moves the chain that is stored directly in a data directory, if there is one.</summary>
    /// <param name="copies">Names of files that the chain needs too, but that the user may still refer to.</param>
    /// <returns>The chain's new directory, or null if there was nothing to move.</returns>
    /// <exception cref="DataDirectoryException">The directory is in use or damaged, or the target is not empty.</exception>
    public static string? Run(string root, IEnumerable<string> copies) => DataDirectory.Guard<string?>(root, () =>
    {
        if (FindUnmoved(root) is null) return null;
        DataDirectory.ThrowIfPartlyRestored(root);
        using DirectoryLock held = DirectoryLock.Take(root, create: true)!;
        if (FindUnmoved(root) is not { } source) return null;   // another process has moved it meanwhile

        string target = FindTarget(root, source);
        string staging = StagingOf(root);
        DataDirectory.CreateDirectory(staging);
        foreach (string name in copies.Where(n => File.Exists(Path.Combine(root, n))))
            AtomicFile.Replace(Path.Combine(staging, name), File.ReadAllBytes(Path.Combine(root, name)));
        IEnumerable<string> files = Databases.SelectMany(static name => (string[])[$"{name}-wal", $"{name}-shm", name]);
        foreach (string name in files.Prepend(PayloadFiles.DirectoryName).Where(n => Path.Exists(Path.Combine(root, n))))
            Directory.Move(Path.Combine(root, name), Path.Combine(staging, name));   // also renames a file

        DirectorySync.Flush(staging);
        DirectorySync.Flush(root);
        if (Directory.Exists(target)) Directory.Delete(target);
        Directory.Move(staging, target);
        DirectorySync.Flush(root);
        return target;
    });

    private static string StagingOf(string root) => Path.Combine(root, StagingName);

    /// <summary>Returns the chain's subdirectory, after checking that the move overwrites and breaks nothing.</summary>
    private static string FindTarget(string root, string source)
    {
        ChainIdentity chain = DataDirectory.Identify(source)!.Value;
        string state = Path.Combine(root, DataDirectory.StateFile);
        if (source == root && !Directory.Exists(StagingOf(root)) && File.Exists(state))
            DataDirectory.Inspect(state, StateSchema.Definition, chain);

        DataPaths paths = new(root, []);
        if (Path.GetDirectoryName(paths.Root) is { } parent && StateDirectory.Exists(parent)
            && new DataPaths(parent, []).DefaultDirectoryOf(chain.ChainId) == paths.Root)
        {
            throw new DataDirectoryException(DataDirectoryReason.OtherChain,
                $"{root} is the directory of one chain of a service. Specify that service's data directory, {parent}.");
        }

        string target = paths.DefaultDirectoryOf(chain.ChainId);
        if (!File.Exists(target) && (!Directory.Exists(target) || Directory.GetFileSystemEntries(target) is [])) return target;
        throw new DataDirectoryException(DataDirectoryReason.OtherChain,
            $"Cannot move the blocks in {root} to {target}, because that is not empty. Move {target} away, and start again.");
    }
}
