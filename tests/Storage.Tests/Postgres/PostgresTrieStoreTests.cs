using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The contract of every store of tries, on PostgreSQL.</summary>
public sealed class PostgresTrieStoreTests : TrieStoreContract
{
    private PostgresOptions? _options;
    private PostgresDatabase? _database;

    protected override async ValueTask<ITrieStore> OpenAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync();
        return await ReopenAsync();
    }

    protected override async ValueTask<ITrieStore> ReopenAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        _database = await PostgresDatabase.OpenAsync(_options!, null, Token);
        return await _database.OpenTrieAsync(TestChain.Identity, Below, Token);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Chains_of_one_database_keep_their_own_tries()
    {
        TrieItem item = TestTrie.Node(1);
        ChainIdentity second = new(ulong.MaxValue, default);
        ITrieStore other = await _database!.OpenTrieAsync(second, Below, Token);
        Assert.False(await _database.HasTrieAsync(second, Token));
        foreach (ITrieStore store in (ITrieStore[])[Store, other])
        {
            Assert.Equal([false], await store.HasAsync([item.Hash], Token));
            await store.WantRootAsync(TestTrie.Root(1, item), Token);
            await store.AppendAsync([item], Token);
        }
        Assert.True(await _database.HasTrieAsync(second, Token));
        Assert.Equal(1, await other.PruneAsync([item.Hash], Token));
        Assert.False(await _database.HasTrieAsync(second, Token));
        Assert.Equal([true], await Store.HasAsync([item.Hash], Token));
        Assert.Single(await Store.GetWantedRootsAsync(Token));

        ChainIdentity imposter = TestChain.Identity with { GenesisHash = default(Hash32) };
        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => _database.OpenTrieAsync(imposter, Below, Token));
        Assert.Equal(DatabaseRefusal.OtherChain, refused.Reason);
    }

    [Fact]
    public async Task Concurrent_processes_store_every_item_once()
    {
        TrieItem[] items = [.. Enumerable.Range(0, 500).Select(i => TestTrie.Node(i))];
        await using PostgresDatabase second = await PostgresDatabase.OpenAsync(_options!, null, Token);
        ITrieStore[] stores = [Store, await second.OpenTrieAsync(TestChain.Identity, Below, Token)];
        await Store.WantRootAsync(TestTrie.Root(1, items[0]), Token);
        await Task.WhenAll(stores.SelectMany(s => items.Chunk(100).Select(c => s.AppendAsync(c, Token).AsTask())));
        Assert.Equal(items.Length, await Store.PruneAsync([items[0].Hash], Token));
    }

    [Fact]
    public async Task Database_from_before_tries_opens_intact_and_is_migrated()
    {
        PostgresOptions options = await SharedPostgres.NewSchemaAsync();
        try
        {
            PostgresMigration[] former = [.. PostgresMigration.All.TakeWhile(m => m.Name != "0006-trie")];
            TestChain chain = new(1);
            await PostgresDatabase.QueryAsync(options, async connection =>
            {
                await PostgresSchema.MigrateAsync(connection, former, Token);
                PostgresPartitions pages = await PostgresPartitions.BindAsync(connection, TestChain.Identity, options.PageLength);
                await new ReleasedWriter(connection, pages, (long)TestChain.Identity.ChainId).AppendAsync(chain.Items(1, 9));
                return 0;
            }, Token);

            await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
            PostgresBlockStore stored = await database.OpenBlocksAsync(TestChain.Identity, Token);
            for (ulong n = 1; n < 10; n++)
            {
                Assert.True(TestChain.Same(chain.Block(n), await stored.GetAsync(n, TrustRank.None, Token)));
            }
            PostgresTrieStore trie = await database.OpenTrieAsync(TestChain.Identity, Below, Token);
            Assert.Empty(await trie.GetRootsAsync(Token));
        }
        finally
        {
            await SharedPostgres.DropAsync(options);
        }
    }
}
