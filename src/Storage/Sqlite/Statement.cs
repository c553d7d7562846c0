using OpSync.Codec.Primitives;
using SQLitePCL;

namespace OpSync.Storage.Sqlite;

/// <summary>A prepared statement. Parameters count from 1, columns from 0, as in SQLite.</summary>
internal sealed class Statement(Database database, sqlite3_stmt handle) : IDisposable
{
    public void Dispose() => handle.Dispose();

    public Statement Bind(int index, long value)
    {
        Check(raw.sqlite3_bind_int64(handle, index, value));
        return this;
    }

    public Statement Bind(int index, ReadOnlySpan<byte> value)
    {
        // An empty blob would become NULL.
        Check(value.IsEmpty ? raw.sqlite3_bind_zeroblob(handle, index, 0) : raw.sqlite3_bind_blob(handle, index, value));
        return this;
    }

    public Statement Bind(int index, string value)
    {
        Check(raw.sqlite3_bind_text(handle, index, value));
        return this;
    }

    public Statement BindNull(int index)
    {
        Check(raw.sqlite3_bind_null(handle, index));
        return this;
    }

    /// <summary>Moves to the next row. Views of the row before become invalid.</summary>
    public bool Step()
    {
        int code = raw.sqlite3_step(handle);
        if (code == raw.SQLITE_ROW) return true;
        if (code == raw.SQLITE_DONE) return false;
        IOException failure = database.Failure(code);   // before the reset overwrites its text
        raw.sqlite3_reset(handle);
        throw failure;
    }

    /// <summary>Runs to the end and makes the statement ready for the next use.</summary>
    public void Run()
    {
        while (Step()) { }
        Reset();
    }

    /// <summary>Reads all rows, and ends the read.</summary>
    public List<T> List<T>(Func<Statement, T> read)
    {
        try
        {
            List<T> rows = [];
            while (Step()) rows.Add(read(this));
            return rows;
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Reads the first row, and ends the read. Without a row, gives the default value.</summary>
    public T? First<T>(Func<Statement, T> read)
    {
        try
        {
            return Step() ? read(this) : default;
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Whether there is a row. Ends the read.</summary>
    public bool Any() => First(static _ => true);

    /// <summary>Ends the read; without it the connection would hold its snapshot.</summary>
    public void Reset() => raw.sqlite3_reset(handle);

    public long Int64(int column) => raw.sqlite3_column_int64(handle, column);

    public ulong UInt64(int column) => unchecked((ulong)Int64(column));

    /// <summary>Reads a block's number and hash from two adjacent columns.</summary>
    public BlockId Block(int column) => new(UInt64(column), Hash(column + 1));

    public string Text(int column) => raw.sqlite3_column_text(handle, column).utf8_to_string();

    public bool IsNull(int column) => raw.sqlite3_column_type(handle, column) == raw.SQLITE_NULL;

    public int Length(int column) => raw.sqlite3_column_bytes(handle, column);

    /// <summary>A view that is valid until the next step or reset.</summary>
    public ReadOnlySpan<byte> Blob(int column) => raw.sqlite3_column_blob(handle, column);

    public Hash32 Hash(int column)
    {
        ReadOnlySpan<byte> bytes = Blob(column);
        return bytes.Length == Hash32.Size
            ? new Hash32(bytes)
            : throw new SqliteStoreException($"{database.File}: a hash has {bytes.Length} bytes.", raw.SQLITE_CORRUPT);
    }

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw database.Failure(code);
    }
}
