namespace OpSync.Storage;

/// <summary>Knows disks of other machines. SQLite's log relies on memory that all its users share and on locks that hold, and
/// such disks promise neither.</summary>
public static class NetworkDisk
{
    private static readonly HashSet<string> Formats = new(StringComparer.Ordinal)
    {
        "9p", "afpfs", "afs", "beegfs", "ceph", "cifs", "fuse.ceph", "fuse.glusterfs", "fuse.s3fs", "fuse.sshfs", "glusterfs",
        "gpfs", "lustre", "nfs", "nfs4", "smb3", "smbfs", "webdav",
    };

    /// <summary>What may go wrong with a directory that is, or will be, on such a disk; null on any other.</summary>
    /// <param name="format">Its file system, if that is known: then the disk is not asked.</param>
    public static string? Warning(string directory, string? format = null) =>
        (format ?? FormatOf(directory)) is { } kind && IsRemote(kind)
        ? $"{directory} is on a network file system ({kind}), where SQLite may damage its files. "
            + "Choose a local disk, or PostgreSQL."
        : null;

    /// <summary>True for the name of a file system that another machine keeps.</summary>
    internal static bool IsRemote(string format) => Formats.Contains(format);

    /// <summary>Name of the file system that a directory is or will be on; null if it cannot be asked.</summary>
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
