using System.Text;
using OpSync.Storage;
using OpSync.Storage.Schema;

namespace OpSync.Hosting.Stores;

/// <summary>
/// Staging directory for a backup or restore, on the destination's disk so that the result appears complete. Leftovers of a
/// killed run are identified by a marker file and removed first; unrelated data with the same name is preserved.
/// </summary>
/// <remarks>
/// <code>
/// DIR.partial/       staging directory, renamed to DIR
/// DIR/.partial/      used if DIR exists: it may be a mount point, which cannot be replaced
///   .running         locked while a process writes here
///   .moved           names of the entries being moved into DIR
/// </code>
/// </remarks>
internal sealed class StagingDirectory : IDisposable
{
    private const string Partial = StagingMarkers.Partial;
    private const string Running = StagingMarkers.Running;
    private const string Moved = StagingMarkers.Moved;

    /// <summary>Directory that a file system creates at its root.</summary>
    private const string LostAndFound = "lost+found";

    /// <summary>Bytes that scratch files must leave free, or 5% of the disk if that is less.</summary>
    private const long ReservedBytes = 1_000_000_000;

    private readonly string _target;
    private readonly bool _isInside;
    private readonly FileStream _lockFile;
    private string[] _mountPoints = [];

    private StagingDirectory(string target, bool isInside, string location, FileStream lockFile)
    {
        _target = target;
        _isInside = isInside;
        Location = location;
        _lockFile = lockFile;
    }

    public string Location { get; }

    /// <summary>Creates a staging directory for a new or empty target directory.</summary>
    /// <param name="mountPoints">Names of subdirectories that may already exist in the target.</param>
    /// <exception cref="UsageException">The target or the staging path contains unrelated data.</exception>
    public static StagingDirectory For(string target, params string[] mountPoints)
    {
        string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(target));
        if (File.Exists(path)) throw new UsageException($"'{target}' is a file. Specify a directory.");
        bool isInside = Directory.Exists(path);
        string location = isInside ? Path.Combine(path, Partial) : path + Partial;
        if (isInside && !Directory.Exists(location) && EntriesOf(path).Except(mountPoints).Any()) throw NotEmpty(target);
        StagingDirectory copy = new(path, isInside, location, AcquireLock(location)) { _mountPoints = mountPoints };
        try
        {
            copy.RollBackMove();
            if (isInside && EntriesOf(path).Except(mountPoints).Any()) throw NotEmpty(target);
            copy.Clear();
            return copy;
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }

    /// <summary>True if an existing directory is empty, or holds the staging directory of an earlier run.</summary>
    public static bool IsUnused(string directory) =>
        EntriesOf(directory) is [] || Directory.Exists(Path.Combine(directory, Partial));

    /// <summary>Deletes scratch files left in a directory by killed backups.</summary>
    public static void DeleteLeftovers(string location)
    {
        if (!Directory.Exists(location)) return;
        foreach (string old in Directory.GetDirectories(location, "backup-*" + Partial, new EnumerationOptions()))
            DeleteIfAbandoned(old);
    }

    /// <summary>Creates a scratch directory with enough free space, deleting leftovers of killed processes.</summary>
    /// <param name="candidates">Candidate parent directories, in order of preference.</param>
    public static StagingDirectory In(IEnumerable<string> candidates, long requiredBytes)
    {
        string tried = "";
        foreach (string location in candidates)
        {
            try
            {
                DeleteLeftovers(location);
                // Leave free space: a slow reader may take hours, during which the service keeps writing.
                DriveInfo disk = new(location);
                long free = Math.Max(0, disk.AvailableFreeSpace - Math.Min(ReservedBytes, disk.TotalSize / 20));
                if (free > requiredBytes)
                {
                    string path = Path.Combine(location, $"backup-{Environment.ProcessId}{Partial}");
                    return new StagingDirectory(path, isInside: false, path, AcquireLock(path));
                }

                tried += $" {location} has {free / 1e6:N1} MB available.";
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                tried += $" {location} is not writable.";
            }
        }

        throw new IOException(
            $"Not enough temporary space: copying the databases needs {requiredBytes / 1e6:N1} MB.{tried} "
            + "Set TMPDIR to a directory with enough space.");
    }

    /// <summary>Moves the staged files to the target.</summary>
    public void Finish()
    {
        foreach (string directory in
            (string[])[Location, .. Directory.GetDirectories(Location, "*", SearchOption.AllDirectories)])
        {
            DirectorySync.Flush(directory);
        }

        if (!_isInside)
        {
            _lockFile.Dispose();
            Directory.Move(Location, _target);
            File.Delete(Path.Combine(_target, Running));   // only after the move: the marker identifies leftovers of a killed run
            DirectorySync.Flush(Path.GetDirectoryName(_target)!);
            return;
        }

        // A service may have started there meanwhile.
        if (EntriesOf(_target).Except(_mountPoints).Any()) throw NotEmpty(_target);
        string[] entries = EntriesOf(Location);
        using (FileStream list = File.Create(Path.Combine(Location, Moved)))
        {
            list.Write(Encoding.UTF8.GetBytes(string.Concat(entries.Select(static e => e + "\n"))));
            DiskSync.Flush(list);
        }

        DirectorySync.Flush(Location);
        foreach (string name in entries) Move(Path.Combine(Location, name), Path.Combine(_target, name));
        DirectorySync.Flush(_target);
    }

    public void Dispose()
    {
        _lockFile.Dispose();
        if (StagingMarkers.IsPartlyRestored(_target)) return;   // the move is half done, so keep the remaining files
        if (Directory.Exists(Location)) Directory.Delete(Location, recursive: true);
    }

    private static FileStream AcquireLock(string location)
    {
        if (Directory.Exists(location) && !IsOurs(location))
        {
            throw new UsageException(
                $"'{location}' is needed as a staging directory, but contains files that OpSync did not create. "
                + "Move it, or specify another directory.");
        }

        Directory.CreateDirectory(location);
        string file = Path.Combine(location, Running);
        try
        {
            return new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1);
        }
        catch (IOException e) when (File.Exists(file))
        {
            throw new IOException($"Another backup or restore is writing to {location}.", e);
        }
    }

    /// <summary>True if the directory is empty or has the marker of an earlier run.</summary>
    private static bool IsOurs(string location) =>
        File.Exists(Path.Combine(location, Running)) || !Directory.EnumerateFileSystemEntries(location).Any();

    private static void DeleteIfAbandoned(string location)
    {
        if (!IsOurs(location)) return;
        try
        {
            using (AcquireLock(location)) Directory.Delete(location, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is still in use or belongs to another user.
        }
    }

    /// <summary>
    /// Rolls back the final move of a killed run. Does nothing if the target has other entries, which means that a service has
    /// run there since.
    /// </summary>
    private void RollBackMove()
    {
        string list = Path.Combine(Location, Moved);
        if (!_isInside || !File.Exists(list)) return;
        string[] moved = File.ReadAllLines(list);
        string[] present = [.. EntriesOf(_target).Except(_mountPoints)];
        if (present.Except(moved).Any()) return;
        foreach (string name in present) Delete(Path.Combine(_target, name));
    }

    private void Clear()
    {
        foreach (string name in Directory.GetFileSystemEntries(Location).Where(static e => Path.GetFileName(e) != Running))
            Delete(name);
    }

    /// <summary>Moves a file or directory, merging a directory into an existing one.</summary>
    private static void Move(string from, string to)
    {
        if (File.Exists(from))
        {
            File.Move(from, to);
        }
        else if (!Directory.Exists(to))
        {
            Directory.Move(from, to);
        }
        else
        {
            foreach (string name in EntriesOf(from)) Move(Path.Combine(from, name), Path.Combine(to, name));
            Directory.Delete(from);
        }
    }

    private static void Delete(string path)
    {
        if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
        else File.Delete(path);
    }

    private static string[] EntriesOf(string directory) =>
        [.. Directory.GetFileSystemEntries(directory).Select(static e => Path.GetFileName(e)!)
            .Where(static n => n is not (Partial or Running or Moved or LostAndFound))];

    private static UsageException NotEmpty(string target) => new($"'{target}' is not empty. Specify a new or empty directory.");
}
