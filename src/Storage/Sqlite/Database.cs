using SQLitePCL;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// One SQLite connection. Used by one thread at a time; every failure is a typed exception with the file's name.
/// </summary>
internal sealed class Database : IDisposable
{
    private const int CacheWriteStatus = 9;   // SQLITE_DBSTATUS_CACHE_WRITE

    private readonly sqlite3 _handle;
    private readonly List<Statement> _statements = [];
    private long? _pageSize;
    private bool _isUntouched;

    private Database(string file, sqlite3 handle)
    {
        File = file;
        _handle = handle;
    }

    public string File { get; }

    public bool InTransaction => raw.sqlite3_get_autocommit(_handle) == 0;

    public int Changes => raw.sqlite3_changes(_handle);

    /// <summary>Bytes of pages that this connection has written since the last call.</summary>
    public long TakeWrittenBytes()
    {
        int code = raw.sqlite3_db_status(_handle, CacheWriteStatus, out int pages, out _, resetFlg: 1);
        if (code != raw.SQLITE_OK) throw Failure(code);
        return pages * (_pageSize ??= Scalar("PRAGMA page_size"));
    }

    public static Database OpenWriter(string file, TimeSpan busyTimeout) =>
        Open(file, file, raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE, busyTimeout);

    /// <summary>Opens an existing file for reading, with or without a concurrent writer.</summary>
    /// <remarks>
    /// SQLite creates a WAL file even for reading, which fails for another user or on a read-only disk. The file is then opened
    /// as immutable, which is correct as long as no WAL exists.
    /// </remarks>
    public static Database OpenReader(string file, TimeSpan busyTimeout)
    {
        Database database = Open(file, file, raw.SQLITE_OPEN_READONLY, busyTimeout);
        try
        {
            database.Scalar("PRAGMA schema_version");
            return database;
        }
        catch (SqliteStoreException e) when ((e.Code & 0xff) is raw.SQLITE_READONLY or raw.SQLITE_CANTOPEN && !HasLog(file))
        {
            database.Dispose();
            return OpenUntouched(file);
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    /// <summary>True if a non-empty WAL exists, so that the main file may lack commits.</summary>
    public static bool HasLog(string file) => new FileInfo(file + "-wal") is { Exists: true, Length: > 0 };

    /// <summary>Opens only the main file, as immutable. No WAL or lock files are created or read.</summary>
    public static Database OpenUntouched(string file)
    {
        string uri = "file:" + Uri.EscapeDataString(Path.GetFullPath(file)) + "?immutable=1";
        Database database = Open(file, uri, raw.SQLITE_OPEN_READONLY | raw.SQLITE_OPEN_URI, TimeSpan.Zero);
        database._isUntouched = true;
        return database;
    }

    public void Dispose()
    {
        foreach (Statement statement in _statements) statement.Dispose();
        _handle.Dispose();
    }

    public void Execute(string sql)
    {
        int code = raw.sqlite3_exec(_handle, sql);
        if (code != raw.SQLITE_OK) throw Failure(code);
    }

    /// <summary>Prepares a statement that lives as long as the connection.</summary>
    public Statement Prepare(string sql)
    {
        int code = raw.sqlite3_prepare_v2(_handle, sql, out sqlite3_stmt statement);
        if (code != raw.SQLITE_OK) throw Failure(code);
        Statement prepared = new(this, statement);
        _statements.Add(prepared);
        return prepared;
    }

    /// <summary>First column of the first row; 0 if there is none.</summary>
    public long Scalar(string sql)
    {
        int code = raw.sqlite3_prepare_v2(_handle, sql, out sqlite3_stmt handle);
        if (code != raw.SQLITE_OK) throw Failure(code);
        using Statement statement = new(this, handle);
        return statement.Step() ? statement.Int64(0) : 0;
    }

    /// <summary>Reads the whole file.</summary>
    /// <returns>What is wrong with its structure, or null.</returns>
    public string? CheckStructure()
    {
        string? text = Prepare("PRAGMA integrity_check(1)").First(static r => r.Text(0));
        return text == "ok" ? null : text ?? "the check returned no result";
    }

    /// <inheritdoc cref="Transact{T}"/>
    public void Transact(Action work) => Transact(() =>
    {
        work();
        return 0;
    });

    /// <summary>
    /// Runs <paramref name="work"/> in one transaction: when this returns all of it is durable; if it throws, nothing happened.
    /// </summary>
    public T Transact<T>(Func<T> work)
    {
        Execute("BEGIN IMMEDIATE");
        try
        {
            T result = work();
            Execute("COMMIT");
            return result;
        }
        catch
        {
            // SQLite has rolled back by itself after some failures, such as a full disk.
            if (InTransaction) raw.sqlite3_exec(_handle, "ROLLBACK");
            throw;
        }
    }

    /// <summary>
    /// Registers a hook that runs before each commit. If it throws an <see cref="IOException"/>, the commit fails.
    /// </summary>
    public void BeforeCommit(Action call) => raw.sqlite3_commit_hook(_handle, _ =>
    {
        try
        {
            call();
            return 0;
        }
        catch (IOException)
        {
            return 1;
        }
    }, null);

    /// <summary>Creates the exception for a result code, using the connection's more specific extended code.</summary>
    public IOException Failure(int code)
    {
        int extended = raw.sqlite3_extended_errcode(_handle);
        if ((extended & 0xff) != (code & 0xff)) extended = code;
        if (_isUntouched && HasLog(File))
        {
            return new SqliteStoreException(
                $"{File} was opened by a writer, and this user lacks permission to read it concurrently. Run the command again.",
                raw.SQLITE_BUSY);
        }

        string text = raw.sqlite3_errmsg(_handle).utf8_to_string();
        string directory = Path.GetDirectoryName(Path.GetFullPath(File))!;
        return IsFull(extended, directory)
            ? DiskFull.At(File, text)
            : new SqliteStoreException($"{File}: {text} (SQLite code {extended}).", extended);
    }

    private static Database Open(string file, string name, int flags, TimeSpan busyTimeout)
    {
        _ = SqliteNative.Version;
        int code = raw.sqlite3_open_v2(name, out sqlite3 handle, flags | raw.SQLITE_OPEN_NOMUTEX, null);
        Database database = new(file, handle);
        try
        {
            if (code != raw.SQLITE_OK) throw database.Failure(code);
            raw.sqlite3_extended_result_codes(handle, 1);
            raw.sqlite3_busy_timeout(handle, (int)busyTimeout.TotalMilliseconds);

            // On macOS, a plain fsync leaves the data in the disk's cache. Other systems ignore this setting.
            database.Execute("PRAGMA fullfsync = ON");
            return database;
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    private static bool IsFull(int extended, string directory) => (extended & 0xff) == raw.SQLITE_FULL
        || ((extended & 0xff) == raw.SQLITE_IOERR && DiskFull.IsOutOfSpace(directory));
}
