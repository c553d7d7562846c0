using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Closes read-only sessions soon after they are opened. During a failover, the database address may briefly lead to a standby,
/// and those sessions would otherwise stay in the pool after it leads to the new primary.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class StandbySessionEvictor(TimeProvider time)
{
    /// <summary>How long a read-only session is used for reads.</summary>
    private static readonly TimeSpan SessionLifetime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Minimum interval between rechecks of all servers. On each recheck, a powered-off server delays one call.
    /// </summary>
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(10);

    private int _isClosing;
    private long _recheckedAt;
    private long _evictionsBegun;
    private long _evictionsEnded;

    /// <summary>The connection pool; null until it is created.</summary>
    public NpgsqlDataSource? Source { get; set; }

    /// <summary>Records that a read-only session was opened.</summary>
    public void OnReadOnlySession()
    {
        if (Interlocked.Exchange(ref _isClosing, 1) == 0) _ = CloseAsync();
    }

    /// <summary>Returns a function that tells whether the pool has held a read-only session since this call.</summary>
    public Func<bool> Watch()
    {
        long ended = Interlocked.Read(ref _evictionsEnded);
        return () => Interlocked.Read(ref _evictionsBegun) != ended || Volatile.Read(ref _isClosing) == 1;
    }

    /// <summary>Clears the pool. With several servers, also clears the cached primary.</summary>
    public void Close()
    {
        Source?.Clear();
        long recheckedAt = Volatile.Read(ref _recheckedAt);
        if (Source is not NpgsqlMultiHostDataSource several
            || (recheckedAt != 0 && time.GetElapsedTime(recheckedAt) < RecheckInterval))
        {
            return;
        }

        Volatile.Write(ref _recheckedAt, Math.Max(1, time.GetTimestamp()));
        several.ClearDatabaseStates();
    }

    private async Task CloseAsync()
    {
        Interlocked.Increment(ref _evictionsBegun);
        await Task.Delay(SessionLifetime, time).ConfigureAwait(false);
        Volatile.Write(ref _isClosing, 0);
        Close();
        Interlocked.Increment(ref _evictionsEnded);
    }
}
