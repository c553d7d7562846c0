namespace OpSync.Storage;

/// <summary>Names within the directory in which a backup or a restore grows. They tell it from one that somebody else keeps under
/// the same name.</summary>
public static class StagingMarkers
{
    /// <summary>The directory's own name, or the end of it.</summary>
    public const string Partial = ".partial";

    /// <summary>A file that is there from the start, and locked while somebody writes.</summary>
    public const string Running = ".running";

    /// <summary>The names that are being moved to their place.</summary>
    public const string Moved = ".moved";

    /// <summary>True if a restore to a directory was stopped while its files moved there: some are still missing.</summary>
    public static bool IsPartlyRestored(string directory)
    {
        string from = Path.Combine(directory, Partial), list = Path.Combine(from, Moved);
        return File.Exists(list) && File.ReadLines(list).Any(n => Path.Exists(Path.Combine(from, n)));
    }
}
