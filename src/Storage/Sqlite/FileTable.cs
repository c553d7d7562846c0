namespace OpSync.Storage.Sqlite;

/// <summary>Maintains the table <c>files</c>: the indexed length and the live bytes of each payload file.</summary>
internal sealed class FileTable(Database database)
{
    private readonly Statement _grew = database.Prepare("""
        INSERT INTO files (file, end, live, total) VALUES (?1, ?2, ?3, ?3)
        ON CONFLICT DO UPDATE SET end = ?2, live = live + ?3, total = total + ?3
        """);

    private readonly Statement _named = database.Prepare(
        "INSERT OR IGNORE INTO files (file, end, live, total) VALUES (?1, 0, 0, 0)");

    private readonly Statement _lost = database.Prepare("UPDATE files SET live = live - ?2 WHERE file = ?1");

    private readonly Statement _empty = database.Prepare("DELETE FROM files WHERE file < ?1 AND live <= 0 RETURNING file");

    private readonly Statement _sparse = database.Prepare(
        "SELECT file, live FROM files WHERE file <= ?1 AND live * 100 < total * ?2 ORDER BY live LIMIT 1");

    private readonly Statement _stay = database.Prepare("UPDATE files SET total = live WHERE file = ?1 AND live > 0");

    private readonly Statement _all = database.Prepare("SELECT file, end FROM files ORDER BY file");

    /// <summary>Records a file's new indexed length and the live bytes added.</summary>
    public void RecordAppend(int file, long end, long live) => _grew.Bind(1, file).Bind(2, end).Bind(3, live).Run();

    /// <summary>Records that blocks in a file were deleted or moved.</summary>
    public void RecordRemoval(int file, long live) => _lost.Bind(1, file).Bind(2, live).Run();

    /// <summary>Returns the file with the fewest live bytes among those below a live percentage; 0 if there is none.</summary>
    /// <param name="newest">The highest file number to consider.</param>
    public (int File, long Live) FindSparse(int newest, int percent) =>
        _sparse.Bind(1, newest).Bind(2, percent).First(static r => ((int)r.Int64(0), r.Int64(1)));

    /// <summary>Marks a file whose remaining payloads cannot be moved as fully live.</summary>
    public void MarkUnmovable(int file) => _stay.Bind(1, file).Run();

    /// <summary>Removes the files below the latest one that have no live blocks.</summary>
    /// <returns>The files to delete once the transaction is durable.</returns>
    public List<int> DropEmpty(int newest)
    {
        List<int> empty = _empty.Bind(1, newest).List(static r => (int)r.Int64(0));

        // Recovery scans from the latest file in this table. It must not scan a removed file that is still on disk.
        if (empty.Count > 0) _named.Bind(1, newest).Run();
        return empty;
    }

    /// <summary>Lists the files of an index that may predate this table.</summary>
    public static List<(int File, long End)> ListIfAny(Database database) =>
        database.Scalar("SELECT count(*) FROM sqlite_schema WHERE name = 'files'") == 0 ? [] : new FileTable(database).List();

    /// <summary>All files, each with its indexed length.</summary>
    public List<(int File, long End)> List() => _all.List(static r => ((int)r.Int64(0), r.Int64(1)));
}
