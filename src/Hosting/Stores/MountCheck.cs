using System.Text.RegularExpressions;
using OpSync.Storage;

namespace OpSync.Hosting.Stores;

/// <summary>Tells an empty directory whose disk is not mounted yet from one of a first start.</summary>
/// <remarks>There are two signs. The system lists the disk, and has not mounted it. Or the service has noted that the blocks of a
/// chain lay on another disk than the one that is there now. A directory that somebody has emptied shows neither.</remarks>
/// <param name="mounted">File with what is mounted, in the form of fstab(5).</param>
/// <param name="listed">File with what is to be mounted.</param>
internal sealed partial class MountCheck(string mounted = "/proc/self/mounts", string listed = "/etc/fstab")
{
    /// <summary>Links on the way to one directory, as Linux bounds them.</summary>
    private const int LinksMax = 40;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits until a directory has a file, or no disk is missing for it.</summary>
    /// <param name="report">Hears once what is waited for.</param>
    public async Task WaitAsync(string directory, Action<string> report, CancellationToken cancellationToken)
    {
        for (bool isReported = false; FindAwaited(directory) is { } text; isReported = true)
        {
            if (Directory.Exists(directory) && Directory.EnumerateFiles(directory).Any()) return;
            if (!isReported) report(text);
            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>Refuses to begin a store in a directory whose disk is not there.</summary>
    /// <param name="recordFile">Where <see cref="RecordMount"/> has written.</param>
    /// <exception cref="DiskNotMountedException">Says what is waited for.</exception>
    public void Check(string directory, string recordFile)
    {
        if (DataDirectory.HasBlocks(directory)) return;
        if (FindAwaited(directory) is { } text) throw new DiskNotMountedException(text);
        if (File.Exists(recordFile) && File.ReadAllLines(recordFile) is [var where, var disk] && where == directory
            && disk != NameOf(directory))
        {
            throw new DiskNotMountedException(
                $"{directory} waits for its disk: its blocks were on {disk}. Mount that, or delete {recordFile} to begin anew.");
        }
    }

    /// <summary>Notes the disk of a directory, if that is another one than the note's own.</summary>
    public void RecordMount(string directory, string recordFile)
    {
        string disk = NameOf(directory), text = $"{directory}\n{disk}\n";
        try
        {
            if (disk == NameOf(recordFile)) File.Delete(recordFile);
            else if (!File.Exists(recordFile) || File.ReadAllText(recordFile) != text) File.WriteAllText(recordFile, text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is full: the blocks are served all the same.
        }
    }

    /// <summary>The file system that a path leads to if it has no links; null where the system does not tell. No disk is touched
    /// for it, so none can hang.</summary>
    public string? FormatOf(string path) => Find(path)?.Format;

    private string NameOf(string path) => Find(Resolve(path)) is { } disk ? $"{disk.Source} at {disk.Point}" : "";

    private Mount? Find(string path) =>
        Read(mounted).Where(m => IsWithin(path, m.Point)).OrderBy(static m => m.Point.Length).LastOrDefault();

    private string? FindAwaited(string directory)
    {
        string real = Resolve(directory);
        HashSet<string> mountPoints = [.. Read(mounted).Select(static m => m.Point)];
        Mount? missing = mountPoints.Count == 0 ? null : Read(listed).FirstOrDefault(m => m.Point.Length > 1
            && !m.Options.Split(',').Contains("noauto") && (IsWithin(real, m.Point) || IsWithin(directory, m.Point))
            && !mountPoints.Contains(Resolve(m.Point)));
        return missing is null ? null
            : $"{directory} waits for its disk: {missing.Point} is not mounted. Mount it, or take it out of {listed}.";
    }

    private static bool IsWithin(string path, string point) =>
        (path + "/").StartsWith(point.TrimEnd('/') + "/", StringComparison.Ordinal);

    /// <summary>A path without links, also if it leads to nothing yet.</summary>
    private static string Resolve(string path, int links = 0)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (Path.GetDirectoryName(path) is not { } above) return path;
        above = Resolve(above, links);
        path = Path.Combine(above, Path.GetFileName(path));
        return links < LinksMax && new FileInfo(path).LinkTarget is { } target
            ? Resolve(Path.GetFullPath(target, above), links + 1) : path;
    }

    private static IEnumerable<Mount> Read(string file)
    {
        try
        {
            return [.. File.ReadLines(file).Select(static l => l.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
                .Where(static f => f is [not ['#', ..], ['/', ..], _, ..])
                .Select(static f => new Mount(f[0], PointOf(f[1]), f[2], f.ElementAtOrDefault(3) ?? ""))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }

        static string PointOf(string field) => Path.TrimEndingDirectorySeparator(
            Escape().Replace(field, static m => $"{(char)Convert.ToInt32(m.Value[1..], 8)}"));
    }

    /// <summary>A space in a path is written as <c>\040</c>.</summary>
    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex Escape();

    private sealed record Mount(string Source, string Point, string Format, string Options);
}

/// <summary>The disk of a directory is not mounted yet.</summary>
internal sealed class DiskNotMountedException(string message) : IOException(message);
