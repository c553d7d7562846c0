using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Partitions are attached while other sessions use the tables.</summary>
[Long]
public sealed class PostgresAttachTests : IAsyncLifetime
{
    private static readonly TestChain Chain = new(1);

    private readonly List<string> _warnings = [];
    private PostgresOptions? _options;
    private PostgresDatabase _database = null!;
    private PostgresBlockStore _store = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync() with { PageLength = 1 };
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        _database.OnWarning = _warnings.Add;
        _store = await _database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    public async ValueTask DisposeAsync()
    {
        if (_options is null) return;
        if (_database is not null) await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Session_that_queries_while_a_partition_is_attached_finds_its_blocks()
    {
        // The more partitions there are, the longer a session needs to read their list.
        await _store.AppendAsync(Chain.Items(1, 100), Token);
        for (ulong number = 101; number <= 130; number++)
        {
            await QueryUntilAsync(_store.AppendAsync(Chain.Items(number, number), Token).AsTask(), number, sessionsMax: 10);
        }
    }

    [Fact]
    public async Task Partition_is_attached_while_a_backup_holds_its_locks()
    {
        await using NpgsqlConnection backup = await _database.Source.OpenConnectionAsync(Token);
        await using NpgsqlTransaction transaction = await backup.BeginTransactionAsync(Token);
        await backup.ExecuteAsync("LOCK TABLE opsync_canonical, opsync_blocks IN ACCESS SHARE MODE");   // as pg_dump does

        await _store.AppendAsync(Chain.Items(1, 1), Token);

        Assert.Equal(Chain.Hash(1), (await _store.GetAsync(1, TrustRank.Caller, Token))?.Hash);
        Assert.Contains(_warnings, static w => w.StartsWith("Failed to lock", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Partition_is_attached_under_the_lock_after_a_writer_that_outlasts_the_short_attempts()
    {
        await using NpgsqlConnection writer = await _database.Source.OpenConnectionAsync(Token);
        await using NpgsqlTransaction transaction = await writer.BeginTransactionAsync(Token);
        await writer.ExecuteAsync("LOCK TABLE opsync_canonical IN ROW EXCLUSIVE MODE");
        const string isAwaited = """
            SELECT EXISTS (SELECT FROM pg_locks
              WHERE NOT granted AND mode = 'ExclusiveLock' AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))
            """;

        Task append = _store.AppendAsync(Chain.Items(1, 1), Token).AsTask();
        await TestTime.UntilAsync(() => writer.ScalarAsync(isAwaited), result => result is true || append.IsCompleted);
        await transaction.CommitAsync(Token);

        await append;
        Assert.Empty(_warnings);
    }

    /// <summary>Opens sessions until the append ends, because a session's first query reads the list of partitions.</summary>
    private async Task QueryUntilAsync(Task append, ulong number, int sessionsMax)
    {
        await using NpgsqlConnection reader = new(_options!.ConnectionString + ";Pooling=false");
        await reader.OpenAsync(Token);
        await CountAsync(reader, number);
        if (!append.IsCompleted && sessionsMax > 1) await QueryUntilAsync(append, number, sessionsMax - 1);
        await append;
        Assert.Equal(1, await CountAsync(reader, number));
    }

    private static async Task<long> CountAsync(NpgsqlConnection connection, ulong number) => (long)(await connection.ScalarAsync(
        "SELECT count(*) FROM opsync_blocks WHERE chain_id = $1 AND number = $2",
        (long)TestChain.Identity.ChainId, (long)number))!;
}
