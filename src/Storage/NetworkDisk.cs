namespace OpSync.Storage;

/// <summary>
/// Detects network file systems. SQLite's WAL needs shared memory and reliable locks, and these guarantee neither.
/// </summary>
public static class NetworkDisk
{
    /// <summary>The sentence that follows the warning if OpSync refuses to write.</summary>
    public const string Override = "To accept the risk, set allowNetworkDisk in the file, or OPSYNC_ALLOW_NETWORK_DISK=true.";

    private static readonly HashSet<string> Formats = new(StringComparer.Ordinal)
    {
        "9p", "afpfs", "afs", "beegfs", "ceph", "cifs", "fuse.ceph", "fuse.glusterfs", "fuse.s3fs", "fuse.sshfs", "glusterfs",
        "gpfs", "lustre", "nfs", "nfs4", "smb3", "smbfs", "webdav",
    };

    /// <summary>Returns a warning if the directory is, or will be, on a network file system; otherwise null.</summary>
    /// <param name="format">The file system type, if known; null to detect it.</param>
    public static string? Warning(string directory, string? format = null) =>
        (format ?? FormatOf(directory)) is { } kind && IsRemote(kind)
        ? $"{directory} is on a network file system ({kind}), where SQLite may damage its files. "
            + "Choose a local disk, or PostgreSQL."
        : null;

    /// <summary>True for the name of a network file system type.</summary>
    internal static bool IsRemote(string format) => Formats.Contains(format);

    /// <summary>Returns the type of the file system that a directory is or will be on, or null if unknown.</summary>
    internal static string? FormatOf(string directory)
    {
        string? path = Path.GetFullPath(directory);
        while (path is not null && !Directory.Exists(path)) path = Path.GetDirectoryName(path);
        try
        {
            return path is null ? null : new DriveInfo(path).DriveFormat;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }
}
