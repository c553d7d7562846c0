namespace OpSync.Storage.Sqlite;

/// <summary>
/// A second connection, on its own thread, that checkpoints the write-ahead log (WAL) while the writer continues.
/// </summary>
/// <remarks>
/// Requires SQLite 3.51.3 or later. Earlier versions could lose commits if the writer reset the WAL during a checkpoint.
/// </remarks>
internal sealed class WalCheckpointer(string file, TimeSpan busyTimeout) : IDisposable
{
    private Database? _database;

    /// <summary>Checkpoints the committed data. The writer can reset the WAL once all of it is checkpointed.</summary>
    public void Checkpoint()
    {
        try
        {
            // FULL syncs the WAL before the checkpoint and the database after it, so a power loss cannot leave a partial commit.
            _database ??= Open();
            _database.Execute("PRAGMA wal_checkpoint(PASSIVE)");
        }
        catch (IOException)
        {
            // The WAL still has all data, and the writer checkpoints it once it is large enough.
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
