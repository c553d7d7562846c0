using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>Grain state and reminders in one small SQLite file. Opened through <see cref="DataDirectory"/>.</summary>
/// <remarks>
/// Thread-safe. One thread runs all calls in arrival order. Queued calls share one commit, and each returns once that commit is
/// durable.
/// </remarks>
public sealed class SqliteStateStore : IStateStore, IAsyncDisposable
{
    /// <summary>Calls that share one commit: enough to flush every peer's score together.</summary>
    private const int BatchMax = 128;

    private readonly WorkerThreads<StateConnection> _worker;

    /// <summary>Takes ownership of an open connection.</summary>
    internal SqliteStateStore(StateConnection connection, StorageOptions options) => _worker = new WorkerThreads<StateConnection>(
        "opsync-state", [connection], options.QueueMax, BatchMax, static (c, work) => c.Transact(work));

    public ValueTask<StateRow?> ReadAsync(StateKey key, CancellationToken cancellationToken) =>
        QueryAsync(c => c.Read(key), cancellationToken);

    public ValueTask<StateChange> WriteAsync(
        StateKey key, long? expectedVersion, byte[] payload, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(payload.Length, IStateStore.PayloadMax);
        return _worker.RunAsync(c => c.Write(key, expectedVersion, payload), cancellationToken);
    }

    public ValueTask<StateChange> ClearAsync(StateKey key, long? expectedVersion, CancellationToken cancellationToken) =>
        _worker.RunAsync(c => c.Clear(key, expectedVersion), cancellationToken);

    public ValueTask<bool> WriteReminderAsync(StoredReminder reminder, CancellationToken cancellationToken) =>
        _worker.RunAsync(c => c.WriteReminder(reminder), cancellationToken);

    public ValueTask<IReadOnlyList<StoredReminder>> ReadRemindersAsync(
        string grainType, string grainKey, CancellationToken cancellationToken) =>
        QueryAsync(c => c.ReadReminders(grainType, grainKey), cancellationToken);

    public ValueTask<IReadOnlyList<StoredReminder>> ReadRemindersAsync(CancellationToken cancellationToken) =>
        QueryAsync(c => c.ReadReminders(), cancellationToken);

    public ValueTask<bool> DeleteReminderAsync(StateKey key, CancellationToken cancellationToken) =>
        _worker.RunAsync(c => c.DeleteReminder(key), cancellationToken);

    /// <summary>Deletes the state and reminders of some grains, and returns their number. No silo may use the store.</summary>
    public ValueTask<int> DeleteGrainsAsync(Func<GrainId, bool> isSelected, CancellationToken cancellationToken) =>
        _worker.RunAsync(c => c.DeleteGrains(isSelected), cancellationToken);

    /// <summary>Completes pending work and closes the file.</summary>
    public ValueTask DisposeAsync() => _worker.DisposeAsync();

    /// <summary>Runs a read. It is repeated alone if its batch fails on a full disk, so that grains still activate.</summary>
    private async ValueTask<T> QueryAsync<T>(Func<StateConnection, T> read, CancellationToken cancellationToken)
    {
        try
        {
            return await _worker.RunAsync(read, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreFullException)
        {
            return await _worker.RunAsync(read, isAlone: true, cancellationToken).ConfigureAwait(false);
        }
    }
}
