using System.Security.Cryptography;
using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Locks a schema against other deployments, like the lock of a data directory. <c>opsync up</c> holds it exclusively, and silos
/// share it. Among silos, cluster membership determines which one hosts a grain.
/// </summary>
/// <remarks>
/// This is an advisory lock on a dedicated session, so it is released when the process or the server stops. It is reacquired when
/// the server returns. If another process holds it by then, <see cref="Lost"/> completes.
/// <para>
/// The session also holds a marker lock with a random key, by which the process recognizes a session that it has lost, and a
/// shared lock for each of its chains, which prevents their deletion.
/// </para>
/// </remarks>
public sealed class PostgresSchemaLock : IAsyncDisposable
{
    internal const string Key = "hashtextextended('opsync sole use ' || current_schema(), 0)";

    /// <summary>First half of every marker's key.</summary>
    private const string MarkerClass = "1330664313";

    private const string Markers = $"""
        pg_locks WHERE locktype = 'advisory' AND granted AND objsubid = 2 AND classid = {MarkerClass}
          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
        """;

    /// <summary>Has no row before PostgreSQL 14, which lacks the setting.</summary>
    private const string IdleTimeoutRow = "pg_settings WHERE name = 'idle_session_timeout'";

    /// <summary>How long to wait for the lock of a just-killed predecessor to be released.</summary>
    private static readonly TimeSpan TakeTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan TakePeriod = TimeSpan.FromMilliseconds(200);

    /// <summary>Interval of the statements that keep the session from reaching its idle timeout.</summary>
    internal static readonly TimeSpan WatchPeriod = TimeSpan.FromSeconds(2);

    private readonly PostgresDatabase _database;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NpgsqlConnection? _connection;
    private Task _watch = Task.CompletedTask;

    private readonly string _lock;
    private readonly long[] _chains;
    private readonly int _marker = RandomNumberGenerator.GetInt32(int.MaxValue);

    private PostgresSchemaLock(PostgresDatabase database, TimeProvider time, bool isShared, IEnumerable<ulong> chains)
    {
        _chains = [.. chains.Select(static id => unchecked((long)id))];
        _database = database;
        _time = time;
        _lock = isShared ? "pg_try_advisory_lock_shared" : "pg_try_advisory_lock";
    }

    /// <summary>Completes when another process has acquired the lock. This process must then exit.</summary>
    public Task Lost => _lost.Task;

    /// <summary>Acquires the schema lock.</summary>
    /// <param name="isShared">True for a silo, which shares the lock with other silos.</param>
    /// <param name="chains">The chains that this process serves.</param>
    /// <exception cref="DatabaseRefusedException">Another process holds the lock, or a pooler would break it.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<PostgresSchemaLock> TakeAsync(
        PostgresDatabase database, TimeProvider? time, CancellationToken cancellationToken, bool isShared = false,
        IEnumerable<ulong>? chains = null)
    {
        await PostgresPoolerCheck.RequireSessionsAsync(database, cancellationToken).ConfigureAwait(false);
        PostgresSchemaLock use = new(database, time ?? TimeProvider.System, isShared, chains ?? []);
        long started = use._time.GetTimestamp();
        while (await database.RunAsync(database.StateGate, _ => use.TryTakeAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false) is var attempt and not Attempt.Acquired)
        {
            if (use._time.GetElapsedTime(started) >= TakeTimeout)
            {
                if (attempt == Attempt.ServerIsStandby)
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
            await using NpgsqlDataSource source = options.CreateSource();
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

    /// <summary>Keeps every process from starting with a chain, until the session releases its locks.</summary>
    /// <returns>Null on success; otherwise why the chain is in use.</returns>
    internal static async Task<string?> TryLockChainAsync(NpgsqlConnection connection, ulong chainId)
    {
        object? isLocked = await connection.ScalarAsync(
            $"SELECT pg_try_advisory_lock({ChainKey("$1")})", unchecked((long)chainId)).ConfigureAwait(false);
        return isLocked is true ? null : "A running process serves it. Remove it from the configuration, and restart every silo.";
    }

    private static string ChainKey(string id) => $"hashtextextended('opsync chain ' || current_schema(), {id})";

    private async Task WatchAsync(CancellationToken stop)
    {
        if (_lost.Task.IsCompleted) return;
        try
        {
            if (_connection is not null)
            {
                await using NpgsqlCommand alive = new("SELECT pg_is_in_recovery()", _connection);
                bool isStandby = await alive.ExecuteScalarAsync(stop).ConfigureAwait(false) is true;
                _database.Pooler.OnLockResponse();
                if (isStandby) await CloseAsync().ConfigureAwait(false);
            }
            else if (await TryTakeAsync(stop).ConfigureAwait(false) == Attempt.HeldByAnother
                && !await EndLostSessionAsync(stop).ConfigureAwait(false))
            {
                // The lost session may have ended by itself between the two statements.
                if (await TryTakeAsync(stop).ConfigureAwait(false) == Attempt.HeldByAnother) _lost.TrySetResult();
            }
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            // The server is unavailable. The lock is gone, but no other process can acquire it until the server returns.
            await CloseAsync().ConfigureAwait(false);
        }
    }

    private async Task<Attempt> TryTakeAsync(CancellationToken cancellationToken)
    {
        NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        Attempt? attempt = null;
        try
        {
            await using NpgsqlCommand command = new($"""
                SELECT CASE WHEN NOT pg_is_in_recovery()
                    THEN CASE WHEN {_lock}({Key}) THEN pg_try_advisory_lock_shared({MarkerClass}, {_marker}) ELSE false END END
                """, connection);
            attempt = await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) switch
            {
                true => Attempt.Acquired,
                false => Attempt.HeldByAnother,
                _ => Attempt.ServerIsStandby,
            };
        }
        finally
        {
            if (attempt == Attempt.Acquired) _connection = connection;
            else await connection.DisposeAsync().ConfigureAwait(false);
        }

        if (attempt == Attempt.Acquired) await PrepareSessionAsync(connection).ConfigureAwait(false);
        return attempt.Value;
    }

    /// <summary>Sets the session's idle timeout, and locks the chains. Waits if a chain is being deleted.</summary>
    private async Task PrepareSessionAsync(NpgsqlConnection connection)
    {
        try
        {
            await connection.ExecuteAsync(
                $"SELECT set_config(name, $1::int::text, false) FROM {IdleTimeoutRow}",
                (int)_database.LockIdleTimeout.TotalMilliseconds).ConfigureAwait(false);
            await connection.ExecuteAsync(
                $"SELECT pg_advisory_lock_shared({ChainKey("id")}) FROM unnest($1::bigint[]) id", _chains).ConfigureAwait(false);
        }
        catch
        {
            await CloseAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Ends this process's previous session, which keeps the lock if only this side noticed the disconnect.</summary>
    /// <returns>False if there is none.</returns>
    private async Task<bool> EndLostSessionAsync(CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = _database.Source.CreateCommand(
            $"SELECT count(pg_terminate_backend(pid)) FROM {Markers} AND objid = {_marker}");
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is > 0L;
    }

    private async Task CloseAsync()
    {
        if (_connection is not { } connection) return;
        _connection = null;
        try
        {
            // A session would keep its lock and its idle timeout after returning to the pool.
            await using NpgsqlCommand release = new(
                $"SELECT pg_advisory_unlock_all(), (SELECT set_config(name, reset_val, false) FROM {IdleTimeoutRow})",
                connection);
            if (connection.State == System.Data.ConnectionState.Open) await release.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
        catch (NpgsqlException)
        {
            // The lock was released with its session.
        }
        await connection.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>The outcome of one attempt to acquire the lock.</summary>
    private enum Attempt
    {
        Acquired,
        HeldByAnother,

        /// <summary>Not attempted, because a lock on a standby excludes no writer.</summary>
        ServerIsStandby,
    }
}
