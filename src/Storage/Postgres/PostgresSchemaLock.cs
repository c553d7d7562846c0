using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Locks a schema against other deployments, like the lock of a data directory. <c>opsync up</c> holds it exclusively, and silos
/// share it. Among silos, cluster membership determines which one hosts a grain.
/// </summary>
/// <remarks>
/// This is an advisory lock on a dedicated session, so it is released when the process or the server stops. It is reacquired when
/// the server returns. If another process holds it by then, <see cref="Lost"/> completes.
/// </remarks>
public sealed class PostgresSchemaLock : IAsyncDisposable
{
    private const string Key = "hashtextextended('opsync sole use ' || current_schema(), 0)";

    /// <summary>How long to wait for the lock of a just-killed predecessor to be released.</summary>
    private static readonly TimeSpan TakeTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan TakePeriod = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WatchPeriod = TimeSpan.FromSeconds(2);

    private readonly PostgresDatabase _database;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NpgsqlConnection? _connection;
    private Task _watch = Task.CompletedTask;

    private readonly string _lock;

    private PostgresSchemaLock(PostgresDatabase database, TimeProvider time, bool isShared)
    {
        _database = database;
        _time = time;
        _lock = isShared ? "pg_try_advisory_lock_shared" : "pg_try_advisory_lock";
    }

    /// <summary>Completes when another process has acquired the lock. This process must then exit.</summary>
    public Task Lost => _lost.Task;

    /// <summary>Acquires the schema lock.</summary>
    /// <param name="isShared">True for a silo, which shares the lock with other silos.</param>
    /// <exception cref="DatabaseRefusedException">Another process holds the lock.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<PostgresSchemaLock> TakeAsync(
        PostgresDatabase database, TimeProvider? time, CancellationToken cancellationToken, bool isShared = false)
    {
        PostgresSchemaLock use = new(database, time ?? TimeProvider.System, isShared);
        long started = use._time.GetTimestamp();
        while (await database.RunAsync(database.StateGate, _ => use.TryTakeAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false) is var taken and not true)
        {
            if (use._time.GetElapsedTime(started) >= TakeTimeout)
            {
                if (taken is null)
                {
                    throw new StoreUnavailableException(
                        $"{database.Server} does not accept writes. {PostgresFaults.ReadOnlyAdvice}");
                }

                throw new DatabaseRefusedException(DatabaseRefusal.InUse,
                    $"{database.Server} is in use by {(isShared ? "'opsync up'" : "another OpSync service")}. "
                        + "Stop that service, or use another database or schema.");
            }
            await Task.Delay(TakePeriod, use._time, cancellationToken).ConfigureAwait(false);
        }
        use._watch = Loop.RunPeriodicAsync(WatchPeriod, use._time, use.WatchAsync, static _ => { }, use._stop.Token);
        return use;
    }

    /// <summary>True if a process holds the lock exclusively. Also false if the query fails.</summary>
    public static async Task<bool> IsTakenAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        try
        {
            await using NpgsqlDataSource source = NpgsqlDataSource.Create(options.CompleteConnectionString());
            await using NpgsqlCommand command = source.CreateCommand($"SELECT pg_try_advisory_xact_lock_shared({Key})");
            return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is false;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return false;   // opening the database reports the cause
        }
    }

    /// <summary>Releases the lock.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _watch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await CloseAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        if (_lost.Task.IsCompleted) return;
        try
        {
            if (_connection is not null)
            {
                await using NpgsqlCommand alive = new("SELECT pg_is_in_recovery()", _connection);
                bool isStandby = await alive.ExecuteScalarAsync(stop).ConfigureAwait(false) is true;
                if (isStandby) await CloseAsync().ConfigureAwait(false);
            }
            else if (await TryTakeAsync(stop).ConfigureAwait(false) is false)
            {
                _lost.TrySetResult();
            }
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            // The server is unavailable. The lock is gone, but no other process can acquire it until the server returns.
            await CloseAsync().ConfigureAwait(false);
        }
    }

    /// <returns>
    /// Whether this process now holds the lock. Null if the server is a standby, where a lock excludes no writer.
    /// </returns>
    private async Task<bool?> TryTakeAsync(CancellationToken cancellationToken)
    {
        NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        bool? taken = null;
        try
        {
            // With these keepalives, the server detects the loss of this machine within 30 s.
            await using NpgsqlCommand command = new($"""
                SELECT CASE WHEN NOT pg_is_in_recovery()
                    THEN {_lock}({Key}) END,
                  set_config('tcp_keepalives_idle', '10', false), set_config('tcp_keepalives_interval', '5', false),
                  set_config('tcp_keepalives_count', '4', false)
                """, connection);
            taken = await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) as bool?;
        }
        finally
        {
            if (taken is true) _connection = connection;
            else await connection.DisposeAsync().ConfigureAwait(false);
        }
        return taken;
    }

    private async Task CloseAsync()
    {
        if (_connection is not { } connection) return;
        _connection = null;
        try
        {
            // A session would keep its lock after returning to the pool.
            await using NpgsqlCommand release = new("SELECT pg_advisory_unlock_all()", connection);
            if (connection.State == System.Data.ConnectionState.Open) await release.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
        catch (NpgsqlException)
        {
            // The lock was released with its session.
        }
        await connection.DisposeAsync().ConfigureAwait(false);
    }
}
