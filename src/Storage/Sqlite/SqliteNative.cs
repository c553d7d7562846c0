using SQLitePCL;

namespace OpSync.Storage.Sqlite;

/// <summary>The SQLite library that comes with OpSync.</summary>
public static class SqliteNative
{
    /// <summary>
    /// Limit in bytes for all of SQLite's memory in the process, which .NET's heap limit does not cover. At the limit, a page
    /// cache reuses its pages instead of growing, and no call fails. It fits the caches of one chain's writers, 68 MiB.
    /// </summary>
    internal const long MemoryMax = 96 << 20;

    private static readonly Lazy<string> Loaded = new(static () =>
    {
        try
        {
            Batteries_V2.Init();
        }
        catch (Exception e) when (OperatingSystem.IsLinux() && e.GetBaseException() is DllNotFoundException)
        {
            throw new PlatformNotSupportedException(
                "OpSync cannot load its SQLite library, which needs glibc 2.34 or later: use a newer system, the image, or "
                    + "PostgreSQL.",
                e);
        }

        raw.sqlite3_soft_heap_limit64(MemoryMax);
        return raw.sqlite3_libversion().utf8_to_string();
    });

    /// <summary>Version of the library, such as <c>3.53.3</c>. Loads it on first use.</summary>
    public static string Version => Loaded.Value;
}
