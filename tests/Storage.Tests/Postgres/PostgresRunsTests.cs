using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>A chain's cached runs match a scan of its rows under any mix of concurrent writers.</summary>
[Long]
public sealed class PostgresRunsTests : IAsyncLifetime
{
    private const ulong Heights = 90;   // six pages

    private static readonly BlockRange Everything = new(0, long.MaxValue);
    private static readonly TestChain[] Chains = [new(1), new(2)];
    private static readonly TrustRank[] Ranks = [TrustRank.Caller, TrustRank.Signed, TrustRank.Safe];

    private readonly long _chain = (long)TestChain.Identity.ChainId;
    private PostgresOptions? _options;
    private PostgresDatabase _database = null!;
    private PostgresBlockStore _store = null!;
    private PostgresPartitions _pages = null!;
    private PostgresRuns _runs = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync() with { PageLength = 16 };
        // Some blocks were stored by a version that predates cached runs.
        PostgresMigration[] former = [.. PostgresMigration.All.TakeWhile(m => m.Name != "0007-runs")];
        await PostgresDatabase.QueryAsync(_options, async connection =>
        {
            await PostgresSchema.MigrateAsync(connection, former, Token);
            _pages = await PostgresPartitions.BindAsync(connection, TestChain.Identity, _options.PageLength);
            _runs = new PostgresRuns(_chain, _pages);
            ReleasedWriter writer = new(connection, _pages, _chain);
            await writer.AppendAsync([.. Chains[0].Items(3, 40), .. Chains[1].Items(41, 90)]);
            await writer.AppendAsync(Chains[1].Items(7, 8));
            return 0;
        }, Token);
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        _store = await _database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    public async ValueTask DisposeAsync()
    {
        if (_options is null) return;
        if (_database is not null) await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Queries_match_a_row_scan_after_concurrent_old_and_new_writers_and_run_cache_updates(int seed)
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        ReleasedWriter released = new(connection, _pages, _chain);
        Random random = Seeds.Create(seed), other = Seeds.Create(seed + 100), looking = Seeds.Create(seed + 200);
        for (int round = 0; round < 6; round++)
        {
            await Task.WhenAll(
                Repeat(6, () => ChangeAsync(random)),
                Repeat(6, () => ChangeAsync(released, other)),
                Repeat(6, () => StoreAsync(looking)));
            await AssertWalkAsync(looking);
        }

        await AssertFoundByHashAsync(connection);
    }

    [Fact]
    public async Task Run_cache_and_hash_index_are_built_incrementally_for_blocks_of_an_older_schema()
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        await AssertWalkAsync(Seeds.Create(1));
        Assert.Equal(0, await CountAsync(connection, "opsync_runs"));
        Assert.True(await _runs.StoreAsync(connection, new BlockRange(20, 50)));
        await AssertWalkAsync(Seeds.Create(2));
        Assert.True(await _runs.StoreAsync(connection, Everything));
        await AssertWalkAsync(Seeds.Create(3));
        Assert.Equal((4L, 0L), (await CountAsync(connection, "opsync_runs"), await CountAsync(connection, "opsync_changes")));

        Assert.Equal(6, await CountAsync(connection, "opsync_pages WHERE NOT hashed"));
        await AssertFoundByHashAsync(connection);
        Assert.Equal(0, await CountAsync(connection, "opsync_pages WHERE NOT hashed"));
        await AssertFoundByHashAsync(connection);
        await _store.PruneBelowAsync(72, Token);   // four pages, and half of a fifth
        Assert.Equal(0, await CountAsync(connection, "opsync_hashes WHERE part = 0"));
        await AssertFoundByHashAsync(connection);
    }

    /// <summary>A gateway may freeze in this transaction, which blocks the chain's writers.</summary>
    [Fact]
    public async Task Run_cache_update_lowers_the_idle_in_transaction_timeout_to_5_seconds_for_that_transaction()
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        await connection.ExecuteAsync(
            "ALTER TABLE opsync_runs ADD timeout text DEFAULT current_setting('idle_in_transaction_session_timeout')");

        Assert.True(await _runs.StoreAsync(connection, Everything));

        Assert.Equal("5s", await connection.ScalarAsync("SELECT string_agg(DISTINCT timeout, ',') FROM opsync_runs"));
        Assert.Equal("30s", await connection.ScalarAsync("SHOW idle_in_transaction_session_timeout"));
    }

    /// <summary>A query expects changes near the previous ones, and must notice those elsewhere.</summary>
    [Fact]
    public async Task Queries_match_a_row_scan_while_the_tip_grows_and_ranks_change_far_below_it()
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        await _store.PruneBelowAsync(ulong.MaxValue, Token);
        await _store.AppendAsync(Chains[0].Items(1, 400, TrustRank.Signed), Token);
        Random random = Seeds.Create(1);
        for (ulong tip = 401; tip <= 412; tip++)
        {
            await _store.AppendAsync([Chains[0].Item(tip, TrustRank.Signed)], Token);
            ulong below = (ulong)random.Next(5, 400);
            if (tip % 3 == 0) await _store.RaiseRankAsync(new Anchor(below, Chains[0].Hash(below), Ranks[2]), below - 4, Token);
            if (tip % 4 == 0) await _store.LowerRankAsync(new BlockRange(below, below), TrustRank.None, Token);
            if (tip % 2 == 0) await _store.AppendAsync([Chains[1].Item(tip, TrustRank.Caller)], Token);

            BlockRange part = new(below / 2, (ulong)random.Next(400, 420));
            foreach (TrustRank rank in (TrustRank[])[TrustRank.Signed, TrustRank.Safe])
            {
                Assert.Equal(await WalkAsync(connection, part, rank), await _store.GetRunsAsync(part, rank, Token));
                Assert.Equal(await WalkAsync(connection, Everything, rank), await _store.GetRunsAsync(Everything, rank, Token));
            }

            Assert.Equal(await CountAsync(connection, "opsync_blocks"), await _store.CountAsync(Token));
        }
    }

    /// <summary>Tables do not shrink when rows are deleted, and an older version measured table size.</summary>
    [Fact]
    public async Task Reported_size_equals_the_bytes_of_the_remaining_blocks_after_pruning()
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        await _store.PruneBelowAsync(ulong.MaxValue, Token);
        await _store.AppendAsync(Chains[0].Items(0, 1_999), Token);
        await AssertSizeAsync();
        Assert.True(await _runs.StoreAsync(connection, Everything));
        // As the older version did.
        await ExecuteAsync(connection, "UPDATE opsync_pages SET bytes = pg_total_relation_size('opsync_blocks')");
        await _store.PruneBelowAsync(1_005, Token);   // in the middle of a page
        await AssertSizeAsync();

        long all = (await _store.GetUsageAsync(Token)).Bytes, wanted = all / 2;
        ulong cut = await _store.FindCutAsync(wanted, Token);
        await _store.PruneBelowAsync(cut, Token);
        await AssertSizeAsync();
        long left = (await _store.GetUsageAsync(Token)).Bytes;
        Assert.InRange(left, wanted - 3_000, wanted);   // at most one block less
        Assert.Equal(0ul, await _store.FindCutAsync(wanted, Token));

        async Task AssertSizeAsync()
        {
            await using NpgsqlCommand sum = new("SELECT sum(octet_length(wire))::bigint FROM opsync_blocks", connection);
            Assert.Equal(await sum.ExecuteScalarAsync(Token), (await _store.GetUsageAsync(Token)).Bytes);
        }
    }

    [Fact]
    public async Task Read_only_server_can_be_queried()
    {
        // More blocks than one query scans when it can store its results.
        await _store.AppendAsync(Chains[0].Items(100, 600, TrustRank.Safe), Token);
        PostgresOptions options = _options! with
        {
            ConnectionString = _options!.ConnectionString + ";Options=-c default_transaction_read_only=on",
            MigrateAtStart = false,
        };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        _store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await AssertWalkAsync(Seeds.Create(1));
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        await AssertFoundByHashAsync(connection);
    }

    private static async Task Repeat(int times, Func<Task> act)
    {
        for (int i = 0; i < times; i++) await act();
    }

    private static BlockRange Span(Random random, int lengthMax)
    {
        ulong first = (ulong)random.Next((int)Heights);
        return new BlockRange(first, first + (ulong)random.Next(lengthMax));
    }

    private static AppendItem[] Items(Random random)
    {
        BlockRange span = Span(random, 30);
        return Chains[random.Next(2)].Items(span.First, span.Last, Ranks[random.Next(3)]);
    }

    private async Task ChangeAsync(Random random)
    {
        BlockRange span = Span(random, 30);
        TestChain chain = Chains[random.Next(2)];
        TrustRank rank = Ranks[random.Next(3)];
        switch (random.Next(8))
        {
            case 0:
                await _store.RaiseRankAsync(new Anchor(span.Last, chain.Hash(span.Last), rank), span.First, Token);
                break;
            case 1:
                await _store.LowerRankAsync(span, random.Next(2) == 0 ? TrustRank.None : rank, Token);
                break;
            case 2:
                await _store.SetCanonicalAsync([.. chain.Items(span.First, span.Last).Select(i => i.Block.Id)], rank, Token);
                break;
            case 3:
                await _store.PruneBelowAsync((ulong)random.Next(60), Token);
                break;
            default:
                await _store.AppendAsync(Items(random), Token);
                break;
        }
    }

    private static async Task ChangeAsync(ReleasedWriter released, Random random)
    {
        if (random.Next(4) == 0) await released.RaiseAsync(Span(random, 30), Ranks[random.Next(3)]);
        else if (random.Next(4) == 0) await released.DeleteBelowAsync(random.Next(30));
        else await released.AppendAsync(Items(random));
    }

    /// <summary>Queries and stores runs as several silos would, each for a different range.</summary>
    private async Task StoreAsync(Random random)
    {
        BlockRange[] parts = [Span(random, 60), Span(random, 60), Everything];
        await Task.WhenAll(parts.Select(async part =>
        {
            await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
            Assert.True(await _runs.StoreAsync(connection, part));
            Assert.NotNull(await _store.GetRunsAsync(part, TrustRank.Caller, Token));
        }));
    }

    private async Task AssertWalkAsync(Random random)
    {
        await using NpgsqlConnection connection = await _database.Source.OpenConnectionAsync(Token);
        Assert.Equal(await CountAsync(connection, "opsync_blocks"), await _store.CountAsync(Token));
        foreach (TrustRank rank in (TrustRank[])[TrustRank.None, .. Ranks])
        {
            List<BlockRun> all = await WalkAsync(connection, Everything, rank);
            Assert.Equal(all, await _store.GetRunsAsync(Everything, rank, Token));
            BlockId? head = all is [.., BlockRun last] ? new BlockId(last.Range.Last, last.LastHash) : null;
            Assert.Equal(head, await _store.GetHeadAsync(rank, Token));
            BlockRange part = Span(random, 60);
            Assert.Equal(await WalkAsync(connection, part, rank), await _store.GetRunsAsync(part, rank, Token));
        }
    }

    private async Task AssertFoundByHashAsync(NpgsqlConnection connection)
    {
        HashSet<Hash32> stored = [.. await connection.ListAsync("SELECT hash FROM opsync_blocks", r => r.Hash(0))];
        foreach (Hash32 hash in Chains.SelectMany(c => Enumerable.Range(0, 120).Select(n => c.Hash((ulong)n))))
            Assert.Equal(stored.Contains(hash) ? hash : null, (await _store.GetAsync(hash, Token))?.Hash);
    }

    /// <summary>Computes the contiguous runs row by row.</summary>
    private async Task<List<BlockRun>> WalkAsync(NpgsqlConnection connection, BlockRange range, TrustRank rankMin)
    {
        await using NpgsqlCommand select = connection.Command("""
            SELECT number, hash, parent FROM opsync_canonical
            WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank >= $4 ORDER BY number
            """, _chain, (long)range.First, (long)range.Last, (short)rankMin);
        List<BlockRun> islands = [];
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync(Token);
        while (await reader.ReadAsync(Token))
        {
            ulong number = (ulong)reader.GetInt64(0);
            (Hash32 hash, Hash32 parent) = (reader.Hash(1), reader.Hash(2));
            if (islands is [.., BlockRun last] && last.Range.Last + 1 == number && last.LastHash == parent)
                islands[^1] = new BlockRun(new BlockRange(last.Range.First, number), hash, last.FirstParentHash);
            else
                islands.Add(new BlockRun(new BlockRange(number, number), hash, parent));
        }

        return islands;
    }

    private static async Task<long> CountAsync(NpgsqlConnection connection, string table)
    {
        await using NpgsqlCommand count = new($"SELECT count(*) FROM {table}", connection);
        return (long)(await count.ExecuteScalarAsync(Token))!;
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using NpgsqlCommand command = new(sql, connection);
        await command.ExecuteNonQueryAsync(Token);
    }
}
