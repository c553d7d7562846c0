using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Detects that a connection pooler has no free connection to the server. Thread-safe.</summary>
/// <remarks>
/// Such a pooler accepts a client, and lets its first statement wait. A server that is down looks the same, so the wait counts
/// only if the session of the <see cref="PostgresSchemaLock"/> responds meanwhile.
/// </remarks>
public sealed class PostgresPoolerProbe
{
    /// <summary>Long enough for the lock's session to respond twice. The first response may precede an outage.</summary>
    private static readonly TimeSpan WaitMax = 3 * PostgresSchemaLock.WatchPeriod;

    private readonly string _connectionString;
    private readonly TimeProvider _time;
    private volatile bool _hasPooler;
    private long _lockResponses;

    internal PostgresPoolerProbe(NpgsqlConnectionStringBuilder settings, TimeProvider time)
    {
        int timeout = (int)WaitMax.TotalSeconds + 2;
        _connectionString = new NpgsqlConnectionStringBuilder(settings.ConnectionString)
        {
            Pooling = false,
            Timeout = timeout,
            CommandTimeout = timeout,
            CancellationTimeout = -1,   // closes the connection, because a waiting statement has no session to cancel
        }.ConnectionString;
        _time = time;
    }

    /// <summary>True if a new connection gets no session. Without a pooler, returns false and opens no connection.</summary>
    public async Task<bool> IsExhaustedAsync(CancellationToken cancellationToken)
    {
        if (!_hasPooler) return false;
        long before = Interlocked.Read(ref _lockResponses);
        Task<bool> refused = IsRefusedAsync(cancellationToken);
        await ((Task)refused).WaitAsync(WaitMax, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return refused.IsCompleted ? await refused.ConfigureAwait(false) : Interlocked.Read(ref _lockResponses) - before >= 2;
    }

    internal void OnPoolerFound() => _hasPooler = true;

    internal void OnLockResponse() => Interlocked.Increment(ref _lockResponses);

    /// <summary>Runs a statement on a new connection, and returns true if the pooler rejects it at one of its limits.</summary>
    private async Task<bool> IsRefusedAsync(CancellationToken cancellationToken)
    {
        NpgsqlDataSourceBuilder builder = PostgresPassfile.CreateBuilder(_connectionString);
        builder.ConfigureTypeLoading(static types => types.EnableTypeLoading(false));
        await using NpgsqlDataSource source = builder.Build();
        try
        {
            await using NpgsqlCommand command = source.CreateCommand("SELECT 1");
            await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
            return false;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return PostgresFaults.IsPoolerLimit(e);
        }
    }
}
