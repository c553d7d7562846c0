using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The contract of every block store, on PostgreSQL.</summary>
public sealed class PostgresBlockStoreTests : BlockStoreContract
{
    private PostgresOptions? _options;
    private PostgresDatabase? _database;

    [Fact]
    public async Task Head_is_found_below_many_blocks_of_a_lower_rank()
    {
        TestChain chain = new(1);
        await Store.AppendAsync([.. chain.Items(1, 10, TrustRank.Safe), .. chain.Items(11, 200, TrustRank.Signed)], Token);

        Assert.Equal(chain.Block(10).Id, await Store.GetHeadAsync(TrustRank.Safe, Token));
        Assert.Equal(chain.Block(200).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
    }

    protected override async ValueTask<IBlockStore> OpenAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync();
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        return await _database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_database is null) return;
        await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options!);
    }
}
