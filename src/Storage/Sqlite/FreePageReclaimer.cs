using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// Returns the space of a database's free pages to the file system by punching holes. The file keeps its length and becomes
/// sparse. SQLite never reads a free page's content, and reuses the page normally.
/// </summary>
/// <remarks>
/// Linux only; elsewhere free pages keep their space until reused. The freelist starts at the first page (SQLite file format,
/// 1.5).
/// </remarks>
internal sealed class FreePageReclaimer(Database database) : IDisposable
{
    /// <summary>Minimum free bytes worth reclaiming.</summary>
    private const long BytesMin = 32L << 20;

    private const int KeepSizeAndPunchHole = 3;

    // Stays open until the database is closed, because closing any handle to a file releases all of the process's locks on it.
    private SafeFileHandle? _file;
    private long _released;

    /// <summary>True if enough free pages may still occupy disk space.</summary>
    public bool HasMany => OperatingSystem.IsLinux() && FreeBytes - _released >= BytesMin;

    private long FreeBytes => database.Scalar("PRAGMA freelist_count") * database.Scalar("PRAGMA page_size");

    public void Dispose() => _file?.Dispose();

    /// <summary>Releases the free pages if there are many new ones and no reader holds an older snapshot.</summary>
    public void Release()
    {
        long size = database.Scalar("PRAGMA page_size");
        long free = FreeBytes;
        if (free < _released) _released = free;
        if (!HasMany) return;

        // The main file's freelist is accurate only after a complete checkpoint.
        if (database.Scalar("PRAGMA wal_checkpoint(TRUNCATE)") != 0) return;
        _file ??= File.OpenHandle(database.File, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        long first = -1;
        long next = -1;
        foreach (long page in List((int)size).Order().Append(long.MaxValue))
        {
            if (page == next)
            {
                next++;
                continue;
            }

            if (next > first && Punch(_file, KeepSizeAndPunchHole, (first - 1) * size, (next - first) * size) != 0) return;
            first = page;
            next = page + 1;
        }

        _released = free;
    }

    private List<long> List(int size)
    {
        const int trunkAt = 32;
        const int entrySize = 4;
        const int entriesAt = 8;
        List<long> pages = [];
        byte[] page = new byte[size];
        Read(1, page);
        uint trunk = BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(trunkAt));
        while (trunk != 0)
        {
            Read(trunk, page);
            uint count = BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(entrySize));
            for (int i = 0; i < count; i++)
                pages.Add(BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(entriesAt + (i * entrySize))));
            trunk = BinaryPrimitives.ReadUInt32BigEndian(page);
        }

        return pages;

        void Read(uint number, byte[] target)
        {
            if (RandomAccess.Read(_file!, target, (number - 1L) * size) != size)
                throw new IOException($"{database.File}: page {number} is truncated.");
        }
    }

    [DllImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static extern int Punch(SafeFileHandle file, int mode, long offset, long length);
}
