namespace OpSync.Hosting.Reload;

/// <summary>
/// Detects files that are bind-mounted alone and were replaced on the host. The mount keeps the previous file, so this process
/// never sees the change.
/// </summary>
internal static class StaleMounts
{
    private const string Unlinked = "//deleted";

    /// <summary>Returns a message for each stale file.</summary>
    /// <param name="mountInfo">A file in the format of proc_pid_mountinfo(5).</param>
    public static IEnumerable<string> Find(IEnumerable<string> files, string mountInfo)
    {
        try
        {
            // The fourth field is the mounted path on its file system, which the kernel marks once it is unlinked.
            HashSet<string> stale = [.. File.ReadLines(mountInfo)
                .Where(static line => line.Contains(Unlinked, StringComparison.Ordinal))
                .Select(static line => line.Split(' '))
                .Where(static fields => fields.Length > 4 && fields[3].EndsWith(Unlinked, StringComparison.Ordinal))
                .Select(static fields => fields[4].Replace(@"\040", " ", StringComparison.Ordinal))];
            return files.Select(Path.GetFullPath).Distinct().Where(stale.Contains).Select(static file =>
                $"{file} is mounted as a single file (a bind mount or subPath) and was replaced outside, so the service still "
                + "sees the previous content. Mount its directory instead, or restart the container.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];   // not Linux
        }
    }
}
