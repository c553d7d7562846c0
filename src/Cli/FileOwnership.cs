using OpSync.Hosting.Stores;

namespace OpSync.Cli;

/// <summary>
/// When a command run by root ends, gives the files that it created in a data directory to the directory's owner. The service
/// user could not open them otherwise.
/// </summary>
internal sealed class FileOwnership : IDisposable
{
    private const uint Root = 0;

    private static readonly AsyncLocal<FileOwnership?> Current = new();

    private static readonly EnumerationOptions WithoutLinks =
        new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };

    private readonly List<(string Path, FileStatus Owner, HashSet<string> Existing)> _tracked = [];

    /// <summary>Begins the scope of a command.</summary>
    public static FileOwnership Begin() => Current.Value = new FileOwnership();

    /// <summary>Registers a path to which the current command may write. It need not exist yet.</summary>
    /// <param name="ownedLike">The directory whose owner gets the files; by default, the path itself.</param>
    public static void Track(string path, string? ownedLike = null)
    {
        if (Current.Value is not { } scope || !Environment.IsPrivilegedProcess) return;
        if (FileStatus.Of(Split(ownedLike ?? path).Existing) is not { Owner: not Root } owner) return;
        (string existing, string? missing) = Split(path);
        lock (scope._tracked) scope._tracked.Add((missing ?? existing, owner, [.. OwnedByRoot(missing ?? existing)]));
    }

    /// <summary>Changes the owner of the files created so far, in case the command is killed before it ends.</summary>
    public static void ApplyNow() => Current.Value?.Apply();

    public void Dispose() => Apply();

    private void Apply()
    {
        lock (_tracked)
        {
            foreach ((string path, FileStatus owner, HashSet<string> existing) in _tracked)
            {
                foreach (string created in OwnedByRoot(path).Except(existing)) owner.CopyOwnerTo(created);
            }
        }
    }

    /// <summary>Returns the longest existing part of a path, and the part one level below it, if any.</summary>
    private static (string Existing, string? Missing) Split(string path)
    {
        string existing = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        string? missing = null;
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent)
        {
            missing = existing;
            existing = parent;
        }

        return (existing, missing);
    }

    /// <summary>Skips symlinks and files with several hard links, since they may refer to files elsewhere.</summary>
    private static IEnumerable<string> OwnedByRoot(string path) =>
        (Directory.Exists(path) ? Directory.GetFileSystemEntries(path, "*", WithoutLinks) : []).Append(path)
        .Where(static p => FileStatus.Of(p) is { Owner: Root } status && (status.Links == 1 || Directory.Exists(p)));
}
