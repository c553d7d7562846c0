using System.Text;
using OpSync.Storage;
using OpSync.Storage.Schema;

namespace OpSync.Cli.Local;

/// <summary>Where a backup or a restore grows, on the disk of its final place, so that it appears there whole. What an earlier
/// one left when it was killed is cleaned up first: it is known by the mark in it, and what somebody else keeps under the same
/// name stays.</summary>
/// <remarks>
/// <code>
/// DIR.partial/       grows, and becomes DIR
/// DIR/.partial/      if DIR is there already: it may be the root of a disk, which no other directory can replace
///   .running         locked while somebody writes here
///   .moved           the names that are being moved up
/// </code>
/// </remarks>
internal sealed class UnfinishedCopy : IDisposable
{
    private const string Partial = CopyMarks.Partial, Running = CopyMarks.Running, Moved = CopyMarks.Moved;

    /// <summary>What a file system puts into the root of a disk.</summary>
    private const string LostAndFound = "lost+found";

    /// <summary>Bytes that scratch files leave free, or a twentieth of a small disk.</summary>
    private const long Spared = 1_000_000_000;

    private readonly string _target;
    private readonly bool _isInside;
    private readonly FileStream _hold;

    private UnfinishedCopy(string target, bool isInside, string place, FileStream hold) =>
        (_target, _isInside, Place, _hold) = (target, isInside, place, hold);

    public string Place { get; }

    /// <summary>Makes one for a new directory, or for an empty one.</summary>
    /// <exception cref="UsageException">The target, or the place where the copy would grow, has something of others.</exception>
    public static UnfinishedCopy For(string target)
    {
        string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(target));
        if (File.Exists(path)) throw new UsageException($"'{target}' is a file. Name another directory.");
        bool isInside = Directory.Exists(path);
        string place = isInside ? Path.Combine(path, Partial) : path + Partial;
        if (isInside && !Directory.Exists(place) && EntriesOf(path).Length > 0) throw NotEmpty(target);
        UnfinishedCopy copy = new(path, isInside, place, Hold(place));
        try
        {
            copy.TakeBack();
            if (isInside && EntriesOf(path).Length > 0) throw NotEmpty(target);
            copy.Clear();
            return copy;
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }

    /// <summary>Deletes the scratch files that killed backups have left in a directory.</summary>
    public static void DeleteLeft(string place)
    {
        foreach (string old in Directory.GetDirectories(place, "backup-*" + Partial)) DeleteIfLeft(old);
    }

    /// <summary>A new directory for scratch files with some room. What a killed process left there is deleted.</summary>
    /// <param name="places">Where it may be, the best first.</param>
    public static UnfinishedCopy In(IEnumerable<string> places, long room)
    {
        string tried = "";
        foreach (string place in places)
        {
            try
            {
                DeleteLeft(place);
                // A slow reader may take hours for it, and the service writes meanwhile.
                DriveInfo disk = new(place);
                long free = Math.Max(0, disk.AvailableFreeSpace - Math.Min(Spared, disk.TotalSize / 20));
                if (free > room)
                {
                    string path = Path.Combine(place, $"backup-{Environment.ProcessId}{Partial}");
                    return new UnfinishedCopy(path, isInside: false, path, Hold(path));
                }

                tried += $" {place} has {free / 1e6:N1} MB.";
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                tried += $" {place} takes no files.";
            }
        }

        throw new IOException(
            $"The copy of the databases needs {room / 1e6:N1} MB for a while.{tried} Name a directory with room in TMPDIR.");
    }

    /// <summary>Puts what was written in its place.</summary>
    public void Finish()
    {
        foreach (string directory in (string[])[Place, .. Directory.GetDirectories(Place, "*", SearchOption.AllDirectories)])
            DirectorySync.Flush(directory);
        if (!_isInside)
        {
            _hold.Dispose();
            Directory.Move(Place, _target);
            File.Delete(Path.Combine(_target, Running));   // not before: without it, nobody knew what a killed run has left
            DirectorySync.Flush(Path.GetDirectoryName(_target)!);
            return;
        }

        if (EntriesOf(_target).Length > 0) throw NotEmpty(_target);   // a service may have started there meanwhile
        string[] entries = EntriesOf(Place);
        using (FileStream list = File.Create(Path.Combine(Place, Moved)))
        {
            list.Write(Encoding.UTF8.GetBytes(string.Concat(entries.Select(static e => e + "\n"))));
            DiskSync.Flush(list);
        }

        DirectorySync.Flush(Place);
        foreach (string name in entries) Directory.Move(Path.Combine(Place, name), Path.Combine(_target, name));
        DirectorySync.Flush(_target);
    }

    public void Dispose()
    {
        _hold.Dispose();
        if (CopyMarks.IsHalf(_target)) return;   // what is still here belongs to what has moved
        if (Directory.Exists(Place)) Directory.Delete(Place, recursive: true);
    }

    private static FileStream Hold(string place)
    {
        if (Directory.Exists(place) && !IsOurs(place))
        {
            throw new UsageException(
                $"'{place}' is in the way: a copy grows there, and OpSync did not make what it holds. "
                + "Move it, or name another directory.");
        }

        Directory.CreateDirectory(place);
        string file = Path.Combine(place, Running);
        try
        {
            return new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1);
        }
        catch (IOException e) when (File.Exists(file))
        {
            throw new IOException($"Another backup or restore writes to {place} now.", e);
        }
    }

    /// <summary>True if a run before this one has left its mark, or nothing at all.</summary>
    private static bool IsOurs(string place) =>
        File.Exists(Path.Combine(place, Running)) || !Directory.EnumerateFileSystemEntries(place).Any();

    private static void DeleteIfLeft(string place)
    {
        if (!IsOurs(place)) return;
        try
        {
            using (Hold(place)) Directory.Delete(place, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Somebody still writes there, or it is another user's.
        }
    }

    /// <summary>Undoes the last step of one that was killed in it. If there is more than that step left, a service has run there
    /// since.</summary>
    private void TakeBack()
    {
        string list = Path.Combine(Place, Moved);
        if (!_isInside || !File.Exists(list)) return;
        string[] moved = File.ReadAllLines(list), there = EntriesOf(_target);
        if (there.Except(moved).Any()) return;
        foreach (string name in there) Delete(Path.Combine(_target, name));
    }

    private void Clear()
    {
        foreach (string name in Directory.GetFileSystemEntries(Place).Where(static e => Path.GetFileName(e) != Running))
            Delete(name);
    }

    private static void Delete(string path)
    {
        if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
        else File.Delete(path);
    }

    private static string[] EntriesOf(string directory) =>
        [.. Directory.GetFileSystemEntries(directory).Select(static e => Path.GetFileName(e)!)
            .Where(static n => n is not (Partial or Running or Moved or LostAndFound))];

    private static UsageException NotEmpty(string target) => new($"'{target}' is not empty. Name another directory.");
}
