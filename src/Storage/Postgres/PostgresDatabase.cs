using System.Security.Cryptography;
using Npgsql;
using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>One schema of a PostgreSQL database with everything OpSync keeps in it: blocks of all chains, grain state, reminders.</summary>
/// <remarks>Thread-safe. Owns the connections; the stores it gives are used until it is disposed. What is committed here is durable
/// even where the server's default for <c>synchronous_commit</c> is off.</remarks>
public sealed class PostgresDatabase : IAsyncDisposable
{
    /// <summary>The name by which Orleans' providers know the driver.</summary>
    public const string Invariant = "Npgsql";

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(50), DelayMax = TimeSpan.FromSeconds(1);

    private readonly StandbySessionEvictor _standby;
    private readonly PostgresOptions _options;
    private readonly TimeProvider _time;

    private PostgresDatabase(
        NpgsqlDataSource source, StandbySessionEvictor standby, PostgresOptions options, int connections, string server,
        TimeProvider time)
    {
        _standby = standby;
        Source = source;
        _options = options;
        _time = time;
        Server = server;
        ReadGate = new SemaphoreSlim(Math.Max(1, connections / 2));
        StateGate = new SemaphoreSlim(Math.Max(1, connections / 4));
    }

    /// <summary>Where it is, for people; without user and password.</summary>
    public string Server { get; }

    /// <summary>The connections, for Orleans' providers too: a process has one pool.</summary>
    public NpgsqlDataSource Source { get; }

    /// <summary>Bounds the reads of blocks under way.</summary>
    internal SemaphoreSlim ReadGate { get; }

    /// <summary>Bounds the calls for state under way.</summary>
    internal SemaphoreSlim StateGate { get; }

    /// <summary>Heights of a page of a chain that is new here.</summary>
    internal long PageLength => _options.PageLength;

    /// <summary>Opens a database, and migrates it if the options allow that.</summary>
    /// <param name="time">Clock of the retries; null for the system's.</param>
    /// <exception cref="DatabaseRefusedException">It is refused; nothing was changed.</exception>
    /// <exception cref="StoreUnavailableException">It cannot be reached.</exception>
    public static async Task<PostgresDatabase> OpenAsync(
        PostgresOptions options, TimeProvider? time = null, CancellationToken cancellationToken = default)
    {
        PostgresDatabase database = Create(options, time);
        try
        {
            await database.RunAsync(database.StateGate, async connection =>
            {
                if (options.MigrateAtStart) await PostgresSchema.MigrateAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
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

    /// <summary>Brings a database to the schema of this version.</summary>
    /// <returns>The migrations applied; none if it was up to date.</returns>
    /// <exception cref="DatabaseRefusedException">It is refused; nothing was changed.</exception>
    /// <exception cref="StoreUnavailableException">It cannot be reached.</exception>
    public static Task<IReadOnlyList<PostgresMigration>> MigrateAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        QueryAsync(options, connection => PostgresSchema.MigrateAsync(connection, PostgresMigration.All, cancellationToken), cancellationToken);

    /// <summary>Looks at a database of any version, and changes nothing.</summary>
    /// <returns>How many migrations were applied, and the blocks that are read once when the others are.</returns>
    /// <exception cref="DatabaseRefusedException">This version cannot use it.</exception>
    /// <exception cref="StoreUnavailableException">It cannot be reached.</exception>
    public static Task<(int Applied, long Blocks)> InspectAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        QueryAsync(options, connection =>
            PostgresSchema.InspectAsync(connection, PostgresMigration.All, cancellationToken), cancellationToken);

    /// <summary>Runs a piece of work on a database that need not have the schema of this version.</summary>
    /// <exception cref="StoreUnavailableException">It cannot be reached.</exception>
    internal static async Task<T> QueryAsync<T>(PostgresOptions options, Func<NpgsqlConnection, Task<T>> work, CancellationToken cancellationToken)
    {
        await using PostgresDatabase database = Create(options, null);
        return await database.RunAsync(database.StateGate, work, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Opens the blocks of a chain, which the schema is bound to from then on.</summary>
    /// <exception cref="DatabaseRefusedException">The chain id is bound to another genesis here.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public Task<PostgresBlockStore> OpenBlocksAsync(ChainIdentity chain, CancellationToken cancellationToken) =>
        PostgresBlockStore.OpenAsync(this, chain, cancellationToken);

    /// <summary>True if a state of a chain is kept here or was being fetched.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async Task<bool> HasTrieAsync(ChainIdentity chain, CancellationToken cancellationToken) => await RunAsync(
        ReadGate,
        c => c.ScalarAsync("SELECT EXISTS (SELECT 1 FROM opsync_trie_roots WHERE chain_id = $1)", unchecked((long)chain.ChainId)),
        cancellationToken).ConfigureAwait(false) is true;

    /// <summary>Opens the state tries of a chain, and makes their tables if they are missing: call this when the first root is
    /// wanted.</summary>
    /// <param name="chain">The schema is bound to it from then on.</param>
    /// <param name="childrenOf">The hashes that a trie node names; see <see cref="DataDirectory.OpenTrie"/>.</param>
    /// <exception cref="DatabaseRefusedException">The chain id is bound to another genesis here.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public Task<PostgresTrieStore> OpenTrieAsync(
        ChainIdentity chain, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf, CancellationToken cancellationToken) =>
        PostgresTrieStore.OpenAsync(this, chain, childrenOf, cancellationToken);

    /// <summary>The time of day at the server.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async Task<DateTimeOffset> GetTimeAsync(CancellationToken cancellationToken) => new((DateTime)(await RunAsync(
        StateGate, static c => c.ScalarAsync("SELECT clock_timestamp()"), cancellationToken).ConfigureAwait(false))!);

    /// <summary>Closes the connections. The stores must not be in use any more.</summary>
    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync().ConfigureAwait(false);
        ReadGate.Dispose();
        StateGate.Dispose();
    }

    /// <summary>Runs a piece of work on a connection, and again from its start after a passing fault, until
    /// <see cref="PostgresOptions.RetryTime"/> is over.</summary>
    /// <param name="gate">Bounds how many of its kind run.</param>
    /// <param name="work">May run several times, and a time may have been committed although it failed.</param>
    /// <param name="cancellationToken">Honoured before each time.</param>
    internal Task<T> RunAsync<T>(SemaphoreSlim gate, Func<NpgsqlConnection, Task<T>> work, CancellationToken cancellationToken) => RetryAsync(
        gate,
        async () =>
        {
            await using NpgsqlConnection connection = await ConnectAsync(cancellationToken).ConfigureAwait(false);
            return await work(connection).ConfigureAwait(false);
        },
        cancellationToken);

    /// <summary>Runs a call for state that takes a connection by itself, and repeats it as <see cref="RunAsync"/> does.</summary>
    internal Task RetryAsync(Func<Task> call) => RetryAsync(
        StateGate,
        async () =>
        {
            await call().ConfigureAwait(false);
            return true;
        },
        CancellationToken.None);

    private async Task<T> RetryAsync<T>(SemaphoreSlim gate, Func<Task<T>> call, CancellationToken cancellationToken)
    {
        await gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            long started = _time.GetTimestamp();
            for (TimeSpan delay = FirstDelay; ; delay = delay * 2 < DelayMax ? delay * 2 : DelayMax)
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    return await call().ConfigureAwait(false);
                }
                catch (NpgsqlException e) when (PostgresFaults.IsTransient(e) && _time.GetElapsedTime(started) < _options.RetryTime)
                {
                    // After a failover, the same address may lead to the new primary already.
                    if (PostgresFaults.IsReadOnly(e)) _standby.Close();

                    // Up to half of the delay at random, so that silos that lost the same server do not come back in step.
                    TimeSpan jitter = TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(1 + (int)(delay.TotalMilliseconds / 2)));
                    await Task.Delay(delay + jitter, _time, cancellationToken).ConfigureAwait(false);
                }
                catch (NpgsqlException e)
                {
                    throw PostgresFaults.Translate(e, Server);
                }
            }
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>The driver notices a cancellation only when the server answers, and a silent one would hold up the end of the process.</summary>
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

    private static PostgresDatabase Create(PostgresOptions options, TimeProvider? time)
    {
        options.Validate();
        NpgsqlConnectionStringBuilder text = options.Complete();
        // No call leaves anything behind in its session but what the initializer sets.
        text.NoResetOnClose = true;
        NpgsqlDataSourceBuilder builder = new(text.ConnectionString);
        StandbySessionEvictor standby = new(time ?? TimeProvider.System);
        string settings = options.Manner?.ToString() ?? "";
        builder.UsePhysicalConnectionInitializer(c => Initialize(c, settings, standby), c => InitializeAsync(c, settings, standby));
        string server = $"PostgreSQL at {text.Host}:{text.Port}/{text.Database ?? text.Username}";
        NpgsqlDataSource source = builder.Build();
        standby.Source = source;
        return new PostgresDatabase(source, standby, options, text.MaxPoolSize, server, time ?? TimeProvider.System);
    }

    /// <summary>A commit that returned is on the disk, whatever the server's default; a process that froze amid a transaction
    /// does not hold its locks for ever; and no statement is compiled, which takes longer than any of them runs. The query by
    /// which Orleans adds a silo to its members reads the manner. Tells whether the session takes no changes.</summary>
    private const string InitializeSql = """
        SELECT current_setting('transaction_read_only') = 'on',
          set_config('idle_in_transaction_session_timeout', '30s', false), set_config('client_min_messages', 'warning', false),
          set_config('jit', 'off', false), set_config('opsync.manner', $1, false),
          CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', false) END
        """;

    private static void Initialize(NpgsqlConnection connection, string settings, StandbySessionEvictor standby)
    {
        using NpgsqlCommand command = connection.Command(InitializeSql, settings);
        if (command.ExecuteScalar() is true) standby.OnReadOnlySession();
    }

    private static async Task InitializeAsync(NpgsqlConnection connection, string settings, StandbySessionEvictor standby)
    {
        await using NpgsqlCommand command = connection.Command(InitializeSql, settings);
        if (await command.ExecuteScalarAsync().ConfigureAwait(false) is true) standby.OnReadOnlySession();
    }
}
