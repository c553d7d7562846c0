using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Several chains in one schema.</summary>
public sealed class PostgresChainsTests : IAsyncLifetime
{
    private static readonly ChainIdentity[] Chains = [.. new ulong[] { 901, 902, 903 }.Select(Identity)];

    private readonly TestChain _blocks = new(seed: 1);
    private readonly List<PostgresBlockStore> _stores = [];
    private PostgresOptions _options = null!;
    private PostgresDatabase _database = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        // A blocked read must not time out, or it would free its connection for the others.
        _options = await SharedPostgres.NewSchemaAsync() with { CommandTimeout = TimeSpan.FromMinutes(10) };
        _database = await PostgresDatabase.OpenAsync(_options, cancellationToken: Token);
        foreach (ChainIdentity chain in Chains)
        {
            _stores.Add(await _database.OpenBlocksAsync(chain, Token));
            await _stores[^1].AppendAsync(_blocks.Items(698, 702), Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Locked_tables_of_each_chain_in_turn_block_no_read_or_write_of_the_others()
    {
        await using NpgsqlDataSource admin = NpgsqlDataSource.Create(_options.ConnectionString);
        ulong next = 703;
        foreach (PostgresBlockStore locked in _stores)
        {
            await using NpgsqlConnection session = await admin.OpenConnectionAsync(Token);
            await using NpgsqlTransaction transaction = await session.BeginTransactionAsync(Token);
            await session.ExecuteAsync($"LOCK TABLE opsync_canonical_{locked.ChainId}, opsync_blocks_{locked.ChainId}");
            Task[] waiting =
            [
                .. Enumerable.Range(0, 20).Select(_ => locked.GetAsync(700, TrustRank.None, Token).AsTask()),
                locked.AppendAsync(_blocks.Items(next, next), Token).AsTask(),
            ];

            foreach (PostgresBlockStore other in _stores.Where(s => s != locked))
                await UseAsync(other, next).WaitAsync(TestTime.Max, Token);

            Assert.DoesNotContain(waiting, static call => call.IsCompleted);
            await transaction.RollbackAsync(Token);
            await Task.WhenAll(waiting);
            next++;
        }

        async Task UseAsync(PostgresBlockStore store, ulong number)
        {
            await store.AppendAsync(_blocks.Items(number, number), Token);
            Assert.Equal(number, (await store.GetHeadAsync(TrustRank.None, Token))?.Number);
            Assert.NotNull(await store.GetAsync((await store.GetAsync(700, TrustRank.None, Token))!.Hash, Token));
            Assert.Equal((long)number - 697, (await store.GetUsageAsync(Token)).Blocks);
        }
    }

    [Fact]
    public async Task Deleted_chain_accepts_a_new_genesis_and_the_other_chains_keep_their_data()
    {
        await (await _database.OpenTrieAsync(Chains[0], static _ => [], Token)).DisposeAsync();
        StateKey[] rows = [new("heads", "deleted", "heads"), new("heads", "kept", "heads")];
        foreach (StateKey row in rows) await PostgresStateRows.WriteAsync(_database, row, [1], Token);

        await DeleteAsync();

        Assert.Equal(Chains[1..], (await PostgresChains.ListAsync(_options, Token)).OrderBy(static c => c.ChainId));
        Assert.Null(await PostgresStateRows.ReadAsync(_options, rows[0], Token));
        Assert.NotNull(await PostgresStateRows.ReadAsync(_options, rows[1], Token));
        Assert.Equal(5, await _stores[1].CountAsync(Token));
        ChainIdentity reset = Chains[0] with { GenesisHash = _blocks.Items(1, 1)[0].Block.Hash };
        await using PostgresBlockStore store = await _database.OpenBlocksAsync(reset, Token);
        Assert.Equal(0, await store.CountAsync(Token));
        await store.AppendAsync(_blocks.Items(700, 701), Token);
        Assert.Equal(2, await store.CountAsync(Token));
        await (await _database.OpenTrieAsync(reset, static _ => [], Token)).DisposeAsync();
    }

    [Theory]
    [InlineData("opsync_canonical_901_0")]
    [InlineData("opsync_blocks_901_0, opsync_canonical_901_0")]
    [InlineData("opsync_blocks_901")]
    public async Task Chain_with_dropped_tables_can_be_deleted_and_stored_again(string tables)
    {
        await using (NpgsqlConnection session = await _database.Source.OpenConnectionAsync(Token))
            await session.ExecuteAsync($"DROP TABLE {tables} CASCADE");

        await DeleteAsync();

        await using PostgresBlockStore store = await _database.OpenBlocksAsync(Chains[0], Token);
        await store.AppendAsync(_blocks.Items(700, 701), Token);
        Assert.Equal(2, await store.CountAsync(Token));
    }

    [Fact]
    public async Task Deletion_is_refused_while_a_silo_serves_the_chain()
    {
        await using (await PostgresSchemaLock.TakeAsync(_database, null, Token, isShared: true, [901, 902]))
            Assert.Contains("serves it", (await RefusalAsync()).Message, StringComparison.Ordinal);

        Assert.Equal(5, await _stores[0].CountAsync(Token));
        await using (await PostgresSchemaLock.TakeAsync(_database, null, Token, isShared: true, [902])) await DeleteAsync();

        Task<DatabaseRefusedException> RefusalAsync() => Assert.ThrowsAsync<DatabaseRefusedException>(DeleteAsync);
    }

    private static ChainIdentity Identity(ulong chainId) => TestChain.Identity with { ChainId = chainId };

    private Task DeleteAsync() =>
        PostgresChains.DeleteAsync(_options, Chains[0], static grain => $"{grain.Key}" == "deleted", Token);
}
