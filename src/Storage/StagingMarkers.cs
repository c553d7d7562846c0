namespace OpSync.Storage;

/// <summary>
/// Marker names in the staging directory of a backup or restore. They distinguish it from an unrelated directory with the same
/// name.
/// </summary>
public static class StagingMarkers
{
    /// <summary>The staging directory's name or suffix.</summary>
    public const string Partial = ".partial";

    /// <summary>A file that is created first and stays locked while the copy is written.</summary>
    public const string Running = ".running";

    /// <summary>A file that lists the entries being moved to their destination.</summary>
    public const string Moved = ".moved";

    /// <summary>True if a restore was interrupted while moving its files into the directory, so that some are missing.</summary>
    public static bool IsPartlyRestored(string directory)
    {
        string from = Path.Combine(directory, Partial);
        string list = Path.Combine(from, Moved);
        return File.Exists(list) && File.ReadLines(list).Any(n => Path.Exists(Path.Combine(from, n)));
    }
}
