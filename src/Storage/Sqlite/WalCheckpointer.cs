namespace OpSync.Storage.Sqlite;

/// <summary>A second connection to a database, on a thread of its own, that copies the write-ahead log into the database while
/// the writer goes on.</summary>
/// <remarks>Not with a SQLite before 3.51.3: if the writer began its log anew during a copy, commits could be lost.</remarks>
internal sealed class WalCheckpointer(string file, TimeSpan busyTimeout) : IDisposable
{
    private Database? _database;

    /// <summary>Copies what is committed. The writer may use its log anew once all of it is copied.</summary>
    public void Checkpoint()
    {
        try
        {
            // FULL syncs the log before the copy and the database after it, so that no power cut leaves half of a commit.
            _database ??= Open();
            _database.Execute("PRAGMA wal_checkpoint(PASSIVE)");
        }
        catch (IOException)
        {
            // The log still has everything, and the writer copies it itself once it has grown enough.
        }
    }

    public void Dispose() => _database?.Dispose();

    private Database Open()
    {
        Database database = Database.OpenWriter(file, busyTimeout);
        try
        {
            database.Execute("PRAGMA synchronous = FULL");
            return database;
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }
}
