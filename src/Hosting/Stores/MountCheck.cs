using System.Text.RegularExpressions;
using OpSync.Storage;

namespace OpSync.Hosting.Stores;

/// <summary>Distinguishes a directory whose disk is not mounted yet from an empty directory on first start.</summary>
/// <remarks>
/// A disk is considered missing if it is listed in fstab but not mounted, or if the service recorded that the chain's blocks were
/// on a different disk. Neither applies to a directory that was deliberately emptied.
/// </remarks>
/// <param name="mounted">File listing the mounted file systems, in fstab(5) format.</param>
/// <param name="listed">File listing the file systems to mount.</param>
internal sealed partial class MountCheck(string mounted = "/proc/self/mounts", string listed = "/etc/fstab")
{
    /// <summary>Maximum number of symlinks to follow, as on Linux.</summary>
    private const int LinksMax = 40;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits until a directory contains a file or its disk is mounted.</summary>
    /// <param name="report">Called once with a message about the missing disk.</param>
    public async Task WaitAsync(string directory, Action<string> report, CancellationToken cancellationToken)
    {
        for (bool isReported = false; FindAwaited(directory) is { } text; isReported = true)
        {
            if (Directory.Exists(directory) && Directory.EnumerateFiles(directory).Any()) return;
            if (!isReported) report(text);
            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>Prevents writing to a directory whose disk is listed but not mounted.</summary>
    /// <exception cref="DiskNotMountedException">The disk is not mounted.</exception>
    public void Check(string directory)
    {
        if (FindAwaited(directory) is { } text) throw new DiskNotMountedException(text);
    }

    /// <summary>Prevents creating a store in a directory whose disk is not mounted.</summary>
    /// <param name="recordFile">The file written by <see cref="RecordMount"/>.</param>
    /// <exception cref="DiskNotMountedException">The disk is not mounted.</exception>
    public void Check(string directory, string recordFile)
    {
        if (DataDirectory.HasBlocks(directory)) return;
        Check(directory);
        if (File.Exists(recordFile) && File.ReadAllLines(recordFile) is [var where, var disk] && where == directory
            && disk != NameOf(directory))
        {
            throw new DiskNotMountedException(
                $"{directory} waits for its disk: its blocks were on {disk}. "
                + $"Mount that, or delete {recordFile} to start with an empty store.");
        }
    }

    /// <summary>Records a directory's disk, unless the record file is on the same disk.</summary>
    public void RecordMount(string directory, string recordFile)
    {
        string disk = NameOf(directory);
        string text = $"{directory}\n{disk}\n";
        try
        {
            if (disk == NameOf(recordFile)) File.Delete(recordFile);
            else if (!File.Exists(recordFile) || File.ReadAllText(recordFile) != text) File.WriteAllText(recordFile, text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is full. The blocks can still be served.
        }
    }

    /// <summary>
    /// Returns the file system type of a path, without resolving symlinks, or null if unknown. Does not access the disk, so it
    /// cannot hang.
    /// </summary>
    public string? FormatOf(string path) => Find(path)?.Format;

    /// <summary>Returns a warning if a directory is, or will be, on a network file system. Follows symlinks.</summary>
    public string? FindNetworkDisk(string directory) =>
        NetworkDisk.Warning(directory) ?? NetworkDisk.Warning(directory, FormatOf(Resolve(Path.GetFullPath(directory))));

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
            : $"{directory} waits for its disk: {missing.Point} is not mounted. Mount it, or remove it from {listed}.";
    }

    private static bool IsWithin(string path, string point) =>
        (path + "/").StartsWith(point.TrimEnd('/') + "/", StringComparison.Ordinal);

    /// <summary>Resolves the symlinks in a path, even if the target does not exist yet.</summary>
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
