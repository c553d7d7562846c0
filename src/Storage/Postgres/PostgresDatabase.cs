using System.Collections.Concurrent;
using System.Security.Cryptography;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres.ConnectionStrings;

namespace OpSync.Storage.Postgres;

/// <summary>One PostgreSQL schema with all of OpSync's data: the blocks of all chains, grain state and reminders.</summary>
/// <remarks>
/// Thread-safe. Owns the connections; its stores are usable until it is disposed. Commits are durable even if the server's
/// default for <c>synchronous_commit</c> is off.
/// </remarks>
public sealed class PostgresDatabase : IAsyncDisposable
{
    /// <summary>The driver's invariant name for the Orleans providers.</summary>
    public const string Invariant = "Npgsql";

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(1);

    private readonly StandbySessionEvictor _standby;
    private readonly PostgresOptions _options;
    private readonly TimeProvider _time;
    private readonly ConcurrentDictionary<ulong, SemaphoreSlim> _chainReadGates = new();
    private readonly int _chainReadsMax;
    private volatile bool _hasSeveralChains;
    private TaskCompletionSource? _nextStateResponse;

    private PostgresDatabase(
        NpgsqlDataSource source, StandbySessionEvictor standby, PostgresPasswordProbe password, PostgresOptions options,
        NpgsqlConnectionStringBuilder settings, TimeProvider time)
    {
        int connections = settings.MaxPoolSize;
        ConnectionsMax = connections;
        Pooler = new PostgresPoolerProbe(settings, time);
        Password = password;
        _standby = standby;
        Source = source;
        _options = options;
        _time = time;
        Server = $"PostgreSQL at {settings.Host}:{settings.Port}/{settings.Database ?? settings.Username}";
        ReadGate = new SemaphoreSlim(Math.Max(1, connections / 2));
        StateGate = new SemaphoreSlim(Math.Max(1, connections / 4));
        _chainReadsMax = Math.Max(1, connections / 4);
    }

    /// <summary>Human-readable server address, without user and password.</summary>
    public string Server { get; }

    /// <summary>The process's single connection pool, shared with the Orleans providers.</summary>
    public NpgsqlDataSource Source { get; }

    /// <summary>The size of <see cref="Source"/>.</summary>
    public int ConnectionsMax { get; }

    public PostgresPoolerProbe Pooler { get; }

    public PostgresPasswordProbe Password { get; }

    /// <summary>Receives warnings for the operator, on any thread.</summary>
    public Action<string>? OnWarning { get; set; }

    /// <summary>Limits concurrent block reads.</summary>
    private SemaphoreSlim ReadGate { get; }

    /// <summary>Limits concurrent grain state calls.</summary>
    internal SemaphoreSlim StateGate { get; }

    /// <summary>Heights per partition for a newly added chain.</summary>
    internal long PageLength => _options.PageLength;

    /// <inheritdoc cref="PostgresOptions.LockIdleTimeout"/>
    internal TimeSpan LockIdleTimeout => _options.LockIdleTimeout;

    /// <summary>Opens a database, and migrates it if the options allow that.</summary>
    /// <param name="time">Clock for retries; null for the system clock.</param>
    /// <exception cref="DatabaseRefusedException">The database is rejected; nothing was changed.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<PostgresDatabase> OpenAsync(
        PostgresOptions options, TimeProvider? time = null, CancellationToken cancellationToken = default)
    {
        PostgresDatabase database = Create(options, time);
        try
        {
            await database.RunAsync(database.StateGate, async connection =>
            {
                if (options.MigrateAtStart)
                    await PostgresSchema.MigrateAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
                else await PostgresSchema.CheckAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
                return 0;
            }, cancellationToken).ConfigureAwait(false);
            return database;
        }
        catch
        {
            await database.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Migrates a database to this version's schema.</summary>
    /// <returns>The migrations applied; empty if it was up to date.</returns>
    /// <exception cref="DatabaseRefusedException">The database is rejected; nothing was changed.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<IReadOnlyList<PostgresMigration>> MigrateAsync(
        PostgresOptions options, CancellationToken cancellationToken) =>
        QueryAsync(
            options, connection => PostgresSchema.MigrateAsync(connection, PostgresMigration.All, cancellationToken),
            cancellationToken);

    /// <summary>Inspects a database of any version without modifying it.</summary>
    /// <returns>The number of applied migrations, and the number of blocks that the pending ones must read.</returns>
    /// <exception cref="DatabaseRefusedException">This version cannot use the database.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<(int Applied, long Blocks)> InspectAsync(
        PostgresOptions options, CancellationToken cancellationToken)
    {
        await using PostgresDatabase database = Create(options, null);
        await PostgresPoolerCheck.RequireSessionsAsync(database, cancellationToken).ConfigureAwait(false);
        return await database.RunAsync(
            database.StateGate, c => PostgresSchema.InspectAsync(c, PostgresMigration.All, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Runs a piece of work on a database that need not have the schema of this version.</summary>
    /// <exception cref="StoreUnavailableException">It cannot be reached.</exception>
    internal static async Task<T> QueryAsync<T>(
        PostgresOptions options, Func<NpgsqlConnection, Task<T>> work, CancellationToken cancellationToken)
    {
        await using PostgresDatabase database = Create(options, null);
        return await database.RunAsync(database.StateGate, work, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Opens the blocks of a chain, which the schema is bound to from then on.</summary>
    /// <exception cref="DatabaseRefusedException">The chain id is bound to another genesis here.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public Task<PostgresBlockStore> OpenBlocksAsync(ChainIdentity chain, CancellationToken cancellationToken) =>
        PostgresBlockStore.OpenAsync(this, chain, cancellationToken);

    /// <summary>True if any state of the chain is stored or being synced.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async Task<bool> HasTrieAsync(ChainIdentity chain, CancellationToken cancellationToken) => await ReadAsync(
        ReadGateOf(chain.ChainId),
        c => c.ScalarAsync("SELECT EXISTS (SELECT 1 FROM opsync_trie_roots WHERE chain_id = $1)", unchecked((long)chain.ChainId)),
        cancellationToken).ConfigureAwait(false) is true;

    /// <summary>
    /// Opens a chain's state trie store and creates its tables if they are missing. Call this when the first root is requested.
    /// </summary>
    /// <param name="chain">The chain that the schema is bound to from then on.</param>
    /// <param name="childrenOf">Returns the hashes that a trie node references; see <see cref="DataDirectory.OpenTrie"/>.</param>
    /// <exception cref="DatabaseRefusedException">The chain ID is bound to another genesis here.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public Task<PostgresTrieStore> OpenTrieAsync(
        ChainIdentity chain, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf, CancellationToken cancellationToken) =>
        PostgresTrieStore.OpenAsync(this, chain, childrenOf, cancellationToken);

    /// <summary>Returns the server's wall-clock time.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async Task<DateTimeOffset> GetTimeAsync(CancellationToken cancellationToken)
    {
        // A statement that was sent cannot be canceled, and the silo's shutdown waits for this method.
        Task<object?> query = RunAsync(StateGate, static c => c.ScalarAsync("SELECT clock_timestamp()"), cancellationToken);
        return new DateTimeOffset((DateTime)(await query.WaitAsync(cancellationToken).ConfigureAwait(false))!);
    }

    /// <summary>Completes when the server responds to a query, or to one of the grain state calls that precede it.</summary>
    /// <remarks>The query queues behind those calls, so hanging commits fail the probe, and a long queue does not.</remarks>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async Task ProbeAsync(CancellationToken cancellationToken)
    {
        TaskCompletionSource created = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task response = (Interlocked.CompareExchange(ref _nextStateResponse, created, null) ?? created).Task;
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task first = await Task.WhenAny(GetTimeAsync(done.Token), response).ConfigureAwait(false);
        await done.CancelAsync().ConfigureAwait(false);
        await first.ConfigureAwait(false);
    }

    /// <summary>Closes the connections. Calls that still wait for one fail.</summary>
    public ValueTask DisposeAsync() => Source.DisposeAsync();

    /// <summary>
    /// Runs work on a connection. After a transient fault, retries from the start until <see cref="PostgresOptions.RetryTime"/>
    /// has elapsed.
    /// </summary>
    /// <param name="gate">Limits concurrency for this kind of work.</param>
    /// <param name="work">May run several times. A failed attempt may have been committed.</param>
    /// <param name="cancellationToken">Checked before each attempt.</param>
    internal Task<T> RunAsync<T>(SemaphoreSlim gate, Func<NpgsqlConnection, Task<T>> work, CancellationToken cancellationToken) =>
        RetryAsync(
            gate,
            async () =>
            {
                await using NpgsqlConnection connection = await ConnectAsync(cancellationToken).ConfigureAwait(false);
                return await work(connection).ConfigureAwait(false);
            },
            cancellationToken);

    /// <inheritdoc cref="StandbySessionEvictor.Watch"/>
    internal Func<bool> WatchForStandby() => _standby.Watch();

    /// <summary>Returns the gate that limits one chain's share of <see cref="ReadGate"/>.</summary>
    internal SemaphoreSlim ReadGateOf(ulong chainId)
    {
        SemaphoreSlim gate = _chainReadGates.GetOrAdd(chainId, static (_, max) => new SemaphoreSlim(max), _chainReadsMax);
        if (_chainReadGates.Count > 1) _hasSeveralChains = true;
        return gate;
    }

    /// <summary>
    /// Runs a chain's read. Among several chains, each gets at most half of the connections for reads, so that one whose table is
    /// locked leaves some to the others.
    /// </summary>
    internal async Task<T> ReadAsync<T>(
        SemaphoreSlim chainGate, Func<NpgsqlConnection, Task<T>> read, CancellationToken cancellationToken)
    {
        if (!_hasSeveralChains) return await RunAsync(ReadGate, read, cancellationToken).ConfigureAwait(false);
        if (!await chainGate.WaitAsync(_options.CommandTimeout, cancellationToken).ConfigureAwait(false))
        {
            throw new StoreUnavailableException(
                $"{Server} has not completed this chain's earlier reads. Check pg_locks for a lock on the chain's tables.");
        }

        try
        {
            return await RunAsync(ReadGate, read, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            chainGate.Release();
        }
    }

    /// <summary>Runs a grain state call that opens its own connection, with the same retries as <see cref="RunAsync"/>.</summary>
    internal Task RetryAsync(Func<Task> call, CancellationToken cancellationToken = default) => RetryAsync(
        StateGate,
        async () =>
        {
            await call().ConfigureAwait(false);
            Interlocked.Exchange(ref _nextStateResponse, null)?.SetResult();
            return true;
        },
        cancellationToken);

    private async Task<T> RetryAsync<T>(SemaphoreSlim gate, Func<Task<T>> call, CancellationToken cancellationToken)
    {
        await gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            long started = _time.GetTimestamp();
            for (TimeSpan delay = FirstDelay; ; delay = new Backoff(FirstDelay, DelayMax).Next(delay))
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    return await call().ConfigureAwait(false);
                }
                catch (NpgsqlException e)
                    when (PostgresFaults.IsTransient(e) && _time.GetElapsedTime(started) < _options.RetryTime)
                {
                    // The driver would try no host until its cache of their states expires.
                    if (PostgresFaults.AreAllHostsMarkedDown(e)) (Source as NpgsqlMultiHostDataSource)?.ClearDatabaseStates();

                    // After a failover, the same address may lead to the new primary already.
                    if (PostgresFaults.IsReadOnly(e)) _standby.Close();

                    // Add up to 50% jitter, so that silos that lost the same server do not retry in lockstep.
                    TimeSpan jitter = TimeSpan.FromMilliseconds(
                        RandomNumberGenerator.GetInt32(1 + (int)(delay.TotalMilliseconds / 2)));
                    await Task.Delay(delay + jitter, _time, cancellationToken).ConfigureAwait(false);
                }
                catch (NpgsqlException e)
                {
                    if (PostgresFaults.FindPasswordFailure(e) is not null) Password.IsRejected = true;
                    throw PostgresFaults.Translate(e, Server, Password.LikelyCause);
                }
            }
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>
    /// Opens a connection with prompt cancellation. The driver observes cancellation only when the server responds, so an
    /// unresponsive server would block shutdown.
    /// </summary>
    private async Task<NpgsqlConnection> ConnectAsync(CancellationToken cancellationToken)
    {
        Task<NpgsqlConnection> connecting = Source.OpenConnectionAsync(cancellationToken).AsTask();
        try
        {
            return await connecting.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!connecting.IsCompleted)
        {
            _ = CloseAsync(connecting);
            throw;
        }

        static async Task CloseAsync(Task<NpgsqlConnection> late)
        {
            await ((Task)late).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (late.IsCompletedSuccessfully) await (await late.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Creates the pool without connecting.</summary>
    public static PostgresDatabase Create(PostgresOptions options, TimeProvider? time)
    {
        options.Validate();
        NpgsqlConnectionStringBuilder text = options.CompleteForPool();
        NpgsqlDataSourceBuilder builder = PostgresPassfile.CreateBuilder(text.ConnectionString);
        PostgresPasswordProbe password = new(text);
        StandbySessionEvictor standby = new(time ?? TimeProvider.System);
        string settings = options.Manner?.ToString() ?? "";
        builder.UsePhysicalConnectionInitializer(
            c => Initialize(c, settings, standby, password), c => InitializeAsync(c, settings, standby, password));
        NpgsqlDataSource source = Build(builder);
        standby.Source = source;
        return new PostgresDatabase(source, standby, password, options, text, time ?? TimeProvider.System);
    }

    internal static NpgsqlDataSource Build(NpgsqlDataSourceBuilder builder)
    {
        try
        {
            return builder.Build();
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            // Npgsql names the settings that conflict, such as the pool sizes, and quotes only numbers.
            throw ConnectionStringError.Invalid(e.Message);
        }
    }

    /// <summary>
    /// Initializes a session and returns whether it is read-only. Makes commits durable whatever the server's default, limits how
    /// long a frozen process can hold transaction locks, and disables JIT compilation, which takes longer than any statement
    /// runs. Also sets the member settings, which the Orleans query that inserts a silo reads.
    /// </summary>
    /// <remarks>
    /// Prepared statements are still planned with their values. A generic plan would lock every partition of every chain, so one
    /// chain's locked table would block all others. The server's keepalives end a session within 30 s after its connection was
    /// lost, which frees its locks and its slot.
    /// </remarks>
    private const string InitializeSql = """
        SELECT current_setting('transaction_read_only') = 'on',
          set_config('idle_in_transaction_session_timeout', '30s', false), set_config('client_min_messages', 'warning', false),
          set_config('jit', 'off', false), set_config('plan_cache_mode', 'force_custom_plan', false),
          set_config('tcp_keepalives_idle', '10', false), set_config('tcp_keepalives_interval', '5', false),
          set_config('tcp_keepalives_count', '4', false), set_config('opsync.manner', $1, false),
          CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', false) END
        """;

    private static void Initialize(
        NpgsqlConnection connection, string settings, StandbySessionEvictor standby, PostgresPasswordProbe password)
    {
        password.IsRejected = false;
        using NpgsqlCommand command = connection.Command(InitializeSql, settings);
        if (command.ExecuteScalar() is true) standby.OnReadOnlySession();
    }

    private static async Task InitializeAsync(
        NpgsqlConnection connection, string settings, StandbySessionEvictor standby, PostgresPasswordProbe password)
    {
        password.IsRejected = false;
        await using NpgsqlCommand command = connection.Command(InitializeSql, settings);
        if (await command.ExecuteScalarAsync().ConfigureAwait(false) is true) standby.OnReadOnlySession();
    }
}
