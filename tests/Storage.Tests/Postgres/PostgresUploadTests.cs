using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>A group's blocks are uploaded while its heights are locked, but the chain is not.</summary>
public sealed class PostgresUploadTests : IAsyncLifetime
{
    private static readonly TestChain Chain = new(1);
    private static readonly long ChainId = (long)TestChain.Identity.ChainId;

    private PostgresOptions? _options;
    private PostgresDatabase _database = null!;
    private PostgresBlockStore _store = null!;
    private PostgresBlockStore _otherStore = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync() with { ConnectionsMax = 12 };
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        _store = await _database.OpenBlocksAsync(TestChain.Identity, Token);
        _otherStore = await _database.OpenBlocksAsync(TestChain.Identity, Token);
        await _store.AppendAsync([Chain.Item(0)], Token);   // creates the first partition
    }

    public async ValueTask DisposeAsync()
    {
        if (_options is null) return;
        await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Group_is_uploaded_while_another_writer_holds_the_chain_lock_and_commits_only_after_it()
    {
        AppendItem[] items = LargeItems(1, 30);
        await using NpgsqlConnection holder = await ConnectAsync();
        await using NpgsqlTransaction holding = await holder.BeginTransactionAsync(Token);
        await holder.ExecuteAsync($"SELECT opsync_lock_chain({ChainId}); SET LOCAL idle_in_transaction_session_timeout = 0");

        Task append = _store.AppendAsync(items, Token).AsTask();
        await UntilBlockedByAsync(holder);

        long written = (long)(await holder.ScalarAsync($"SELECT pg_table_size('opsync_blocks_{ChainId}_0')"))!;
        Assert.InRange(written, items.Sum(static i => i.Block.Wire.Length), long.MaxValue);
        Assert.Null(await _otherStore.GetAsync(Chain.Hash(1), Token));
        await holding.CommitAsync(Token);
        await append;
        await AssertStoredAsync(items);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public async Task Payload_in_part_of_a_pooled_buffer_is_stored_without_the_rest_of_it(int count)
    {
        AppendItem[] items = LargeItems(1, 30)[..count];

        await _store.AppendAsync(Array.ConvertAll(items, InLargerBuffer), Token);

        await AssertStoredAsync(items);

        static AppendItem InLargerBuffer(AppendItem item)
        {
            byte[] buffer = [0xFF, .. item.Block.Wire.Span, 0xFF];
            return item with { Block = item.Block with { Wire = buffer.AsMemory(1..^1) } };
        }
    }

    [Fact]
    public async Task Tip_is_stored_while_another_writer_is_in_the_middle_of_an_upload()
    {
        // An uncommitted copy of one block suspends the upload there.
        await using NpgsqlConnection holder = await ConnectAsync();
        await using NpgsqlTransaction holding = await holder.BeginTransactionAsync(Token);
        await PostgresBlockUploader.InsertAsync(holder, ChainId, [Chain.Block(20)]);
        AppendItem[] items = LargeItems(1, 30);
        Task append = _store.AppendAsync(items, Token).AsTask();
        await UntilBlockedByAsync(holder);

        await _otherStore.AppendAsync([Chain.Item(31, TrustRank.Signed)], Token);

        Assert.False(append.IsCompleted);
        await holding.RollbackAsync(Token);
        await append;
        await AssertStoredAsync([.. items, Chain.Item(31)]);
    }

    [Fact]
    public async Task Stored_blocks_are_not_uploaded_again_but_other_blocks_at_their_heights_are()
    {
        await _store.AppendAsync(Chain.Items(1, 10), Token);
        await using NpgsqlConnection connection = await ConnectAsync();
        await connection.ExecuteAsync("""
            CREATE SEQUENCE uploads;
            CREATE FUNCTION count_upload() RETURNS trigger LANGUAGE plpgsql
              AS 'BEGIN PERFORM nextval(''uploads''); RETURN NEW; END';
            CREATE TRIGGER counted BEFORE INSERT ON opsync_blocks FOR EACH ROW EXECUTE FUNCTION count_upload()
            """);

        IReadOnlyList<AppendResult> results =
            await _otherStore.AppendAsync([.. Chain.Items(6, 13), new TestChain(2).Item(7)], Token);

        Assert.Equal([11UL, 12UL, 13UL, 7UL], results.Where(static r => r.Inserted).Select(static r => r.Block.Number));
        Assert.Equal(4L, await connection.ScalarAsync("SELECT last_value FROM uploads"));
    }

    [Fact, Long]
    public async Task Writer_that_freezes_during_an_upload_loses_its_heights_to_another_writer()
    {
        AppendItem[] items = LargeItems(1, 30);
        using StallingProxy proxy = new(_options!.ConnectionString, bytes: 300_000);
        await using PostgresDatabase frozen =
            PostgresDatabase.Create(_options with { ConnectionString = proxy.ConnectionString }, null);
        await using NpgsqlConnection connection = await frozen.Source.OpenConnectionAsync(Token);
        Task stalled = PostgresBlockWriter.AppendAsync(connection, ChainId, new AppendGroup(items));

        await using (await proxy.Stalled)
        {
            Assert.All(await _store.AppendAsync(items, Token), static r => Assert.True(r.Inserted));
        }

        await Assert.ThrowsAnyAsync<NpgsqlException>(() => stalled);
        await AssertStoredAsync(items);
    }

    /// <summary>
    /// Up to 0.6.0, a writer locks the heights, then the chain, and then inserts the blocks. No writer retries here, so a
    /// deadlock fails the test.
    /// </summary>
    [Fact]
    public async Task Released_and_current_writers_of_the_same_heights_during_pruning_neither_deadlock_nor_orphan_a_block()
    {
        const ulong top = 1_400;   // two partitions
        const int rounds = 40;
        const ulong tipStart = 2_100;
        await _store.AppendAsync([Chain.Item(tipStart)], Token);
        await using NpgsqlConnection old = await ConnectAsync();
        await using NpgsqlConnection current = await ConnectAsync();
        await using NpgsqlConnection tip = await ConnectAsync();
        PostgresPartitions partitions = await PostgresPartitions.BindAsync(old, TestChain.Identity, _options!.PageLength);
        ReleasedWriter released = new(old, partitions, ChainId);
        Random random = Seeds.Create(1);
        for (ulong round = 1; round <= rounds; round++)
        {
            ulong first = (ulong)random.Next((int)top - 60);
            AppendItem[] overlapping =
                [.. Chain.Items(first + 10, first + 50), new TestChain(2).Item(first + 20, TrustRank.Caller)];
            await Task.WhenAll(
                released.AppendAsync(Chain.Items(first, first + 40)),
                AppendWithoutRetryAsync(current, partitions, overlapping),
                _store.PruneBelowAsync(first + 30, Token).AsTask(),
                PostgresBlockWriter.AppendAsync(tip, ChainId, new AppendGroup([Chain.Item(tipStart + round, TrustRank.Signed)])));

            Assert.Equal(0L, await tip.ScalarAsync("""
                SELECT (SELECT count(*) FROM opsync_blocks b WHERE number NOT IN (SELECT number FROM opsync_canonical))
                  + (SELECT count(*) FROM opsync_canonical WHERE (number, hash) NOT IN (SELECT number, hash FROM opsync_blocks))
                """));
            await AssertStoredAsync(Chain.Items(first + 30, first + 50));
        }

        await AssertStoredAsync(Chain.Items(tipStart, tipStart + rounds));
    }

    private static async Task AppendWithoutRetryAsync(
        NpgsqlConnection connection, PostgresPartitions partitions, AppendItem[] items)
    {
        while (true)
        {
            await partitions.EnsureAsync(connection, items.Select(static i => i.Block.Number));
            try
            {
                await PostgresBlockWriter.AppendAsync(connection, ChainId, new AppendGroup(items));
                return;
            }
            catch (PostgresException e) when (PostgresFaults.IsPartitionMissing(e))
            {
                partitions.InvalidateCache();
            }
        }
    }

    /// <summary>Blocks that together need several statements.</summary>
    private static AppendItem[] LargeItems(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(static n => new AppendItem(Chain.Block((ulong)n, 200_000), TrustRank.Safe))];

    private ValueTask<NpgsqlConnection> ConnectAsync() => _database.Source.OpenConnectionAsync(Token);

    private async Task UntilBlockedByAsync(NpgsqlConnection holder)
    {
        const string sql =
            "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))";
        await TestTime.UntilAsync(() => holder.ScalarAsync(sql), static isBlocked => isBlocked is true);
    }

    private async Task AssertStoredAsync(AppendItem[] items)
    {
        IReadOnlyList<StoredBlock> blocks = await _otherStore.ReadAsync(
            new BlockRange(items[0].Block.Number, items[^1].Block.Number), TrustRank.None, int.MaxValue, long.MaxValue, Token);
        Assert.Equal(items.Length, blocks.Count);
        Assert.All(items.Zip(blocks), static pair => Assert.True(TestChain.Same(pair.First.Block, pair.Second)));
    }
}
