using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Keeps other deployments out of a schema, as the lock of a data directory does: <c>opsync up</c> has it alone, and
/// silos share it. Among silos, the membership decides who holds a grain.</summary>
/// <remarks>A lock of a session of its own: it goes with the process, and with the server. When the server comes back the lock is taken
/// again, and if somebody else has it by then, <see cref="Lost"/> completes.</remarks>
public sealed class PostgresSchemaLock : IAsyncDisposable
{
    private const string Key = "hashtextextended('opsync sole use ' || current_schema(), 0)";

    /// <summary>How long a predecessor that was just killed may take to vanish.</summary>
    private static readonly TimeSpan TakeTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan TakePeriod = TimeSpan.FromMilliseconds(200), WatchPeriod = TimeSpan.FromSeconds(2);

    private readonly PostgresDatabase _database;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NpgsqlConnection? _connection;
    private Task _watch = Task.CompletedTask;

    private readonly string _lock;

    private PostgresSchemaLock(PostgresDatabase database, TimeProvider time, bool isShared) =>
        (_database, _time, _lock) = (database, time, isShared ? "pg_try_advisory_lock_shared" : "pg_try_advisory_lock");

    /// <summary>Completes when another process has the schema: this one must end.</summary>
    public Task Lost => _lost.Task;

    /// <summary>Takes the schema for this process.</summary>
    /// <param name="isShared">True for a silo, which lets other silos in.</param>
    /// <exception cref="DatabaseRefusedException">Another process uses it.</exception>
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
                    throw new StoreUnavailableException($"{database.Server} takes no changes. {PostgresFaults.ReadOnlyAdvice}");
                throw new DatabaseRefusedException(DatabaseRefusal.InUse,
                    $"{database.Server} is in use by {(isShared ? "'opsync up'" : "another OpSync service")}. "
                        + "Stop that one, or use another database or schema.");
            }
            await Task.Delay(TakePeriod, use._time, cancellationToken).ConfigureAwait(false);
        }
        use._watch = Loop.RunPeriodicAsync(WatchPeriod, use._time, use.WatchAsync, static _ => { }, use._stop.Token);
        return use;
    }

    /// <summary>True if a process has a schema for itself alone. False also where that cannot be asked.</summary>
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
            return false;   // whoever opens the database says why
        }
    }

    /// <summary>Lets others in.</summary>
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
            // The server is away; it has forgotten the lock, and nobody can take it before it is back.
            await CloseAsync().ConfigureAwait(false);
        }
    }

    /// <returns>Whether this process has the lock now. Null if the server is a standby: a lock there keeps nobody out.</returns>
    private async Task<bool?> TryTakeAsync(CancellationToken cancellationToken)
    {
        NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        bool? taken = null;
        try
        {
            // Should this machine vanish without a word, the server finds out within half a minute.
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
            // Back in the pool the session would keep its lock.
            await using NpgsqlCommand release = new("SELECT pg_advisory_unlock_all()", connection);
            if (connection.State == System.Data.ConnectionState.Open) await release.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
        catch (NpgsqlException)
        {
            // It went with its session.
        }
        await connection.DisposeAsync().ConfigureAwait(false);
    }
}
