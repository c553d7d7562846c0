namespace OpSync.Storage.Sqlite;

/// <summary>
/// Limits the size of a writer's write-ahead log (WAL). Runs checkpoints in the background, and blocks the writer when readers
/// prevent the WAL from being reset.
/// </summary>
/// <remarks>
/// SQLite checkpoints inside a commit once the WAL reaches <see cref="StorageOptions.CheckpointBytes"/>, and that takes as long
/// as the writes did. Background checkpoints leave that commit little or nothing to do.
/// </remarks>
internal sealed class WalSizeLimiter(Database database, StorageOptions options) : IDisposable
{
    private readonly FileInfo _log = new(database.File + "-wal");
    private readonly long _step = options.CheckpointBytes / 8;
    private WorkerThreads<WalCheckpointer>? _checkpointer;   // created on first use; most stores never need it
    private Task _checkpoint = Task.CompletedTask;
    private long _written;   // since the last checkpoint started
    private long _bound = options.LogBytesMax;

    /// <summary>How often the writer has waited for readers.</summary>
    public int Waits { get; private set; }

    /// <summary>
    /// Call after every commit. If the WAL exceeds its limit, waits for readers up to the busy timeout. A longer reader, such as
    /// a backup, is not waited for again until the WAL has doubled, so that it does not stall the writer.
    /// </summary>
    public void Enforce()
    {
        _log.Refresh();
        if (_log.Exists && _log.Length > _bound)
        {
            Waits++;
            _checkpoint.GetAwaiter().GetResult();   // only one checkpoint can run at a time
            bool isEmpty = database.Scalar("PRAGMA wal_checkpoint(TRUNCATE)") == 0;
            _bound = isEmpty ? options.LogBytesMax : 2 * _log.Length;
        }

        _written += database.TakeWrittenBytes();
        if (_written < _step || !_checkpoint.IsCompleted || !options.MovesLog) return;
        _written = 0;
        _checkpointer ??= new WorkerThreads<WalCheckpointer>(
            "opsync-log-mover", [new WalCheckpointer(database.File, options.BusyTimeout)], queueMax: 1);
        _checkpoint = _checkpointer.RunAsync(
            m =>
            {
                m.Checkpoint();
                return 0;
            },
            CancellationToken.None).AsTask();
    }

    /// <summary>
    /// Stops background checkpoints. Call this before closing the writer's connection, because the last connection to close
    /// removes the WAL.
    /// </summary>
    public void Dispose() => _checkpointer?.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
