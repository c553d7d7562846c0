using System.Globalization;
using OpSync.Storage.Payloads;
using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>A consistent snapshot of all files of a running instance.</summary>
/// <remarks>
/// SQLite copies the databases into a scratch directory. Payload files are append-only, so each is read up to the length recorded
/// in the copied index. They are opened before the index is copied, because an open file stays readable if it is deleted.
/// </remarks>
public sealed class DirectorySnapshot : IDisposable
{
    /// <summary>Maximum attempts per chain. An attempt fails if a payload file is created and deleted during it.</summary>
    private const int AttemptsMax = 5;

    public const string SumsFile = "SHA256SUMS";

    /// <summary>Files that belong only to the running process, or to the backup that it was restored from.</summary>
    private static readonly string[] Excluded =
        [DirectoryLock.LockFile, "opsync.pid", DiskBallast.FileName, DataPaths.FileName, SumsFile, StagingMarkers.Running];

    private static readonly string[] ExcludedSuffixes =
        ["-wal", "-shm", "-journal", StagingMarkers.Partial, ".new", DataPaths.DiskMarkerSuffix];

    private readonly string _scratch;
    private readonly List<SnapshotFile> _files = [];

    private DirectorySnapshot(string scratch) => _scratch = scratch;

    /// <summary>The files, in any order.</summary>
    public IReadOnlyList<SnapshotFile> Files => _files;

    /// <summary>Takes a snapshot.</summary>
    /// <param name="paths">The directories of an instance, or the directory of one chain.</param>
    /// <param name="scratch">An empty directory with enough space for the databases. The caller deletes it.</param>
    /// <exception cref="IOException">A file cannot be read, or there is not enough space for the databases.</exception>
    public static DirectorySnapshot Take(DataPaths paths, string scratch)
    {
        paths.CheckMounted();
        DirectorySnapshot snapshot = new(scratch);
        try
        {
            string[] external = [.. paths.ExternalChains.Keys.Select(static id => id.ToString(CultureInfo.InvariantCulture))];
            snapshot.Add(paths.Root, "", external);
            foreach ((string name, string directory) in external.Zip(paths.ExternalChains.Values))
                snapshot.Add(directory, name + "/", []);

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

    /// <summary>True for a directory that backups exclude: a file system's lost+found, or an unfinished copy.</summary>
    public static bool IsForeign(string directory) =>
        Path.GetFileName(directory) == "lost+found" || directory.EndsWith(StagingMarkers.Partial, StringComparison.Ordinal);

    /// <summary>True for a snapshot file that a store wrote, as opposed to a user's own file.</summary>
    public static bool IsStored(string name) =>
        Path.GetFileName(name)
            is DataDirectory.BlocksFile or DataDirectory.StateFile or DataDirectory.TrieFile or DataDirectory.ReceiptsFile
        || Path.GetFileName(Path.GetDirectoryName(name)) == PayloadFiles.DirectoryName;

    /// <summary>
    /// Returns the subdirectories that hold the instance's data. Skips backups that were never used as a data directory;
    /// otherwise each backup would contain all previous ones.
    /// </summary>
    internal static IEnumerable<string> Below(string directory) => Directory.EnumerateDirectories(directory).Where(static d =>
        !IsForeign(d) && (!File.Exists(Path.Combine(d, SumsFile)) || File.Exists(Path.Combine(d, DirectoryLock.LockFile))));

    public void Dispose()
    {
        foreach (SnapshotFile file in _files) file.Dispose();
        _files.Clear();
    }

    /// <param name="at">Path prefix in the snapshot: empty, or ending with a slash.</param>
    /// <param name="unused">Subdirectories that external directories have superseded.</param>
    private void Add(string directory, string at, string[] unused)
    {
        bool isChain = DataDirectory.HasBlocks(directory);
        foreach (string file in Directory.EnumerateFiles(directory).Where(f => !IsExcluded(Path.GetFileName(f))))
        {
            string name = at + Path.GetFileName(file);
            if (isChain && Path.GetFileName(file) == DataDirectory.BlocksFile) continue;
            _files.Add(Path.GetExtension(file) == ".db" ? OpenCopy(name, CopyDatabase(file)) : SnapshotFile.Open(name, file));
        }

        // Persisted grain state may refer to stored blocks, so copy the blocks last.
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
                known.RemoveAll(k => k.End == 0 && !File.Exists(payloads.PathOf(k.File)));   // never created: the disk was full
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

                if (attempt == AttemptsMax)
                {
                    throw new PayloadGoneException(
                        $"{directory}: payload files referenced by the index are missing.");
                }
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

    /// <summary>Opens a database copy and unlinks it, so that it disappears when closed, however the process ends.</summary>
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
            // SQLite's error reports the source database, but it is the scratch disk that is full.
            throw new IOException(
                $"No space is left in {_scratch} for the copy of {file}, which has {new FileInfo(file).Length / 1_000_000} MB. "
                + "Free space there, or choose another disk.", e);
        }

        return copy;
    }

    private static bool IsExcluded(string name) => Excluded.Contains(name)
        || ExcludedSuffixes.Any(e => name.EndsWith(e, StringComparison.Ordinal));
}
