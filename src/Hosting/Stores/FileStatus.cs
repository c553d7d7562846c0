using System.Runtime.InteropServices;

namespace OpSync.Hosting.Stores;

/// <summary>The owner and identity of a file or directory, which .NET does not expose. See statx(2).</summary>
/// <param name="Links">Number of hard links.</param>
internal sealed partial record FileStatus(uint Owner, uint Group, uint Links, ulong Inode, ulong Device)
{
    /// <summary>The user that owns the files which this process creates; null on systems other than Linux.</summary>
    public static uint? CurrentUser => OperatingSystem.IsLinux() ? GetUser() : null;

    /// <summary>Returns null if the path cannot be examined, and on systems other than Linux.</summary>
    public static FileStatus? Of(string path)
    {
        const int CurrentDirectory = -100;
        const int LinksAt = 16;
        const int OwnerAt = 20;
        const int GroupAt = 24;
        const int InodeAt = 32;
        const int DeviceAt = 136;
        const int Size = 256;
        const uint BasicStats = 0x7ff;
        Span<byte> status = stackalloc byte[Size];
        return OperatingSystem.IsLinux() && GetStatus(CurrentDirectory, path, 0, BasicStats, ref status[0]) == 0
            ? new FileStatus(
                MemoryMarshal.Read<uint>(status[OwnerAt..]), MemoryMarshal.Read<uint>(status[GroupAt..]),
                MemoryMarshal.Read<uint>(status[LinksAt..]), MemoryMarshal.Read<ulong>(status[InodeAt..]),
                MemoryMarshal.Read<ulong>(status[DeviceAt..]))
            : null;
    }

    /// <summary>True if two paths lead to the same file, also through symlinks or bind mounts.</summary>
    public static bool IsSameFile(string one, string other) => Path.GetFullPath(one) == Path.GetFullPath(other)
        || (Of(one) is { } a && Of(other) is { } b && (a.Inode, a.Device) == (b.Inode, b.Device));

    /// <summary>Gives another path this owner and group, if the process is permitted to. Does not follow a symlink.</summary>
    public void CopyOwnerTo(string path) => _ = ChangeOwner(path, Owner, Group);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint GetUser();

    [LibraryImport("libc", EntryPoint = "lchown", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, uint owner, uint group);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetStatus(int directory, string path, int flags, uint wanted, ref byte status);
}
