using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Closes sessions that take no changes soon after they were opened. During a failover, the address of a database
/// may lead to a standby for a moment; without this, its sessions would stay in the pool after the address leads to the new
/// primary.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class StandbySessionEvictor(TimeProvider time)
{
    /// <summary>Time for which such a session is used for reads.</summary>
    private static readonly TimeSpan SessionLifetime = TimeSpan.FromSeconds(1);

    /// <summary>Pause between two times that all servers are asked anew. Each time, one without power holds up a call.</summary>
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(10);

    private int _isClosing;
    private long _recheckedAt;

    /// <summary>The pool; null until it is made.</summary>
    public NpgsqlDataSource? Source { get; set; }

    /// <summary>Notes that such a session was opened.</summary>
    public void OnReadOnlySession()
    {
        if (Interlocked.Exchange(ref _isClosing, 1) == 0) _ = CloseAsync();
    }

    /// <summary>Closes the sessions. Where there are several servers, also forgets which of them is the primary.</summary>
    public void Close()
    {
        Source?.Clear();
        long recheckedAt = Volatile.Read(ref _recheckedAt);
        if (Source is not NpgsqlMultiHostDataSource several || (recheckedAt != 0 && time.GetElapsedTime(recheckedAt) < RecheckInterval))
            return;
        Volatile.Write(ref _recheckedAt, Math.Max(1, time.GetTimestamp()));
        several.ClearDatabaseStates();
    }

    private async Task CloseAsync()
    {
        await Task.Delay(SessionLifetime, time).ConfigureAwait(false);
        Volatile.Write(ref _isClosing, 0);
        Close();
    }
}
