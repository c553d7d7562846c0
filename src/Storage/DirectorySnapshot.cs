using System.Globalization;
using OpSync.Storage.Payloads;
using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>All files of a service as they belong together, while it goes on writing them.</summary>
/// <remarks>Databases are copied by SQLite into a scratch directory. Payload files only grow, so each is read up to the length
/// that the copy of its index knows; they are opened before that copy is made, since a file that is given up meanwhile can still
/// be read.</remarks>
public sealed class DirectorySnapshot : IDisposable
{
    /// <summary>Looks at a chain before it is given up: each may lose a file that came and went within it.</summary>
    private const int AttemptsMax = 5;

    public const string SumsFile = "SHA256SUMS";

    /// <summary>What belongs to the running process alone, or to a backup that became its data.</summary>
    private static readonly string[] Excluded =
            [DirectoryLock.LockFile, "opsync.pid", DiskBallast.FileName, DataPaths.FileName, SumsFile, StagingMarkers.Running],
        ExcludedSuffixes = ["-wal", "-shm", "-journal", StagingMarkers.Partial, ".new", DataPaths.DiskMarkerSuffix];

    private readonly string _scratch;
    private readonly List<SnapshotFile> _files = [];

    private DirectorySnapshot(string scratch) => _scratch = scratch;

    /// <summary>The files, in any order.</summary>
    public IReadOnlyList<SnapshotFile> Files => _files;

    /// <summary>Takes a snapshot.</summary>
    /// <param name="paths">The directories of a service, or that of one chain.</param>
    /// <param name="scratch">An empty directory with room for the databases. Whoever gave it deletes it.</param>
    /// <exception cref="IOException">Something cannot be read, or there is no room for the databases.</exception>
    public static DirectorySnapshot Take(DataPaths paths, string scratch)
    {
        DirectorySnapshot snapshot = new(scratch);
        try
        {
            string[] external = [.. paths.ExternalChains.Keys.Select(static id => id.ToString(CultureInfo.InvariantCulture))];
            snapshot.Add(paths.Root, "", external);
            foreach ((string name, string directory) in external.Zip(paths.ExternalChains.Values))
            {
                if (!DataDirectory.HasBlocks(directory))
                {
                    throw new IOException(
                        $"The blocks of chain {name} belong into {directory}, and none are there. Is its disk mounted?");
                }

                snapshot.Add(directory, name + "/", []);
            }

            if (paths.KeyFile is { } key && File.Exists(key))
            {
                foreach (SnapshotFile unused in snapshot._files.Where(static f => f.Name == DataPaths.KeyName)) unused.Dispose();
                snapshot._files.RemoveAll(static f => f.Name == DataPaths.KeyName);
                snapshot._files.Add(SnapshotFile.Open(DataPaths.KeyName, key));
            }

            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
    }

    /// <summary>A directory that belongs to no backup: what a file system keeps in the root of a disk, and copies that were never
    /// finished.</summary>
    public static bool IsForeign(string directory) =>
        Path.GetFileName(directory) == "lost+found" || directory.EndsWith(StagingMarkers.Partial, StringComparison.Ordinal);

    /// <summary>True for a file of a snapshot that a store wrote. People may keep anything beside those.</summary>
    public static bool IsStored(string name) =>
        Path.GetFileName(name)
            is DataDirectory.BlocksFile or DataDirectory.StateFile or DataDirectory.TrieFile or DataDirectory.ReceiptsFile
        || Path.GetFileName(Path.GetDirectoryName(name)) == PayloadFiles.DirectoryName;

    /// <summary>Directories below another that hold data of its service. A backup that lies there and that nobody has worked with
    /// is none: each copy would have all former ones.</summary>
    internal static IEnumerable<string> Below(string directory) => Directory.EnumerateDirectories(directory).Where(static d =>
        !IsForeign(d) && (!File.Exists(Path.Combine(d, SumsFile)) || File.Exists(Path.Combine(d, DirectoryLock.LockFile))));

    public void Dispose()
    {
        foreach (SnapshotFile file in _files) file.Dispose();
        _files.Clear();
    }

    /// <param name="at">Where it lies in the snapshot: nothing, or a path with a slash behind it.</param>
    /// <param name="unused">Directories in it that others have taken the place of.</param>
    private void Add(string directory, string at, string[] unused)
    {
        bool isChain = DataDirectory.HasBlocks(directory);
        foreach (string file in Directory.EnumerateFiles(directory).Where(f => !IsExcluded(Path.GetFileName(f))))
        {
            string name = at + Path.GetFileName(file);
            if (isChain && Path.GetFileName(file) == DataDirectory.BlocksFile) continue;
            _files.Add(Path.GetExtension(file) == ".db" ? OpenCopy(name, CopyDatabase(file)) : SnapshotFile.Open(name, file));
        }

        // What grains wrote down may rely on blocks that are stored, so the blocks come last.
        if (isChain) AddChain(directory, at);
        foreach (string below in Below(directory))
        {
            string name = Path.GetFileName(below);
            if (!unused.Contains(name) && !(isChain && name == PayloadFiles.DirectoryName)) Add(below, $"{at}{name}/", []);
        }
    }

    private void AddChain(string directory, string at)
    {
        using PayloadFiles payloads = new(Path.Combine(directory, PayloadFiles.DirectoryName));
        for (int attempt = 1; ; attempt++)
        {
            Dictionary<int, SnapshotFile> open = [];
            try
            {
                foreach (int file in payloads.List()) TryOpen(file);
                string copy = CopyDatabase(Path.Combine(directory, DataDirectory.BlocksFile));
                List<(int File, long End)> known;
                using (Database index = Database.OpenUntouched(copy)) known = FileTable.ListIfAny(index);
                known.RemoveAll(k => k.End == 0 && !File.Exists(payloads.PathOf(k.File)));   // never made: there was no room
                foreach ((int file, long end) in known)
                {
                    if (!open.ContainsKey(file)) TryOpen(file);
                    if (open.TryGetValue(file, out SnapshotFile? found)) found.Length = end;
                }

                if (known.TrueForAll(k => open.ContainsKey(k.File)))
                {
                    foreach ((int file, _) in known)
                    {
                        _files.Add(open[file]);
                        open.Remove(file);
                    }

                    _files.Add(OpenCopy(at + DataDirectory.BlocksFile, copy));
                    return;
                }

                File.Delete(copy);

                if (attempt == AttemptsMax) throw new PayloadGoneException(
                    $"{directory}: payload files that its index names are missing.");
            }
            finally
            {
                foreach (SnapshotFile unused in open.Values) unused.Dispose();
            }

            void TryOpen(int file)
            {
                string path = payloads.PathOf(file);
                string name = $"{at}{PayloadFiles.DirectoryName}/{Path.GetFileName(path)}";
                if (File.Exists(path)) open[file] = SnapshotFile.Open(name, path);
            }
        }
    }

    /// <summary>Opens the copy of a database, which goes once it is closed, whatever ends this process.</summary>
    private static SnapshotFile OpenCopy(string name, string copy)
    {
        SnapshotFile file = SnapshotFile.Open(name, copy);
        File.Delete(copy);
        return file;
    }

    private string CopyDatabase(string file)
    {
        string copy = Path.Combine(_scratch, Guid.NewGuid().ToString("N"));
        using Database database = Database.OpenReader(file, new StorageOptions().BusyTimeout);
        try
        {
            database.Execute($"VACUUM INTO '{copy.Replace("'", "''", StringComparison.Ordinal)}'");
        }
        catch (StoreFullException e)
        {
            // The database knows only its own name, and that one is not to blame.
            throw new IOException(
                $"No space is left in {_scratch} for the copy of {file}, which has {new FileInfo(file).Length / 1_000_000} MB. "
                + "Free some there, or choose another disk.", e);
        }

        return copy;
    }

    private static bool IsExcluded(string name) => Excluded.Contains(name)
        || ExcludedSuffixes.Any(e => name.EndsWith(e, StringComparison.Ordinal));
}
