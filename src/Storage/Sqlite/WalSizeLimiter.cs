namespace OpSync.Storage.Sqlite;

/// <summary>Keeps the write-ahead log of a writer small: has it copied into the database beside the writer, and stops the
/// writer when readers keep the log from being used anew.</summary>
/// <remarks>SQLite copies within a commit once the log has <see cref="StorageOptions.CheckpointBytes"/>, and copying takes as
/// long as writing. After the copies beside the writer, that commit finds little left, or nothing.</remarks>
internal sealed class WalSizeLimiter(Database database, StorageOptions options) : IDisposable
{
    private readonly FileInfo _log = new(database.File + "-wal");
    private readonly long _step = options.CheckpointBytes / 8;
    private WorkerThreads<WalCheckpointer>? _checkpointer;   // from the first step on: most stores never get there
    private Task _checkpoint = Task.CompletedTask;
    private long _written;   // since the last move began
    private long _bound = options.LogBytesMax;

    /// <summary>How often the writer has waited for readers.</summary>
    public int Waits { get; private set; }

    /// <summary>Called after every commit. Waits for readers, up to the busy timeout, if the log has outgrown its bound. One that
    /// reads longer, as a backup does, is waited for again when the log is twice as long: so it does not hold up the
    /// writer.</summary>
    public void Enforce()
    {
        _log.Refresh();
        if (_log.Exists && _log.Length > _bound)
        {
            Waits++;
            _checkpoint.GetAwaiter().GetResult();   // two cannot copy at once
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

    /// <summary>Ends the copying. Before the writer's own connection: the last one to close removes the log.</summary>
    public void Dispose() => _checkpointer?.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
