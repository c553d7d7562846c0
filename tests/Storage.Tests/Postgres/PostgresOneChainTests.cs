using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>One chain, on PostgreSQL.</summary>
[Long]
public sealed class PostgresOneChainTests : OneChainContract
{
    private PostgresOptions? _options;
    private PostgresDatabase? _database;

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
