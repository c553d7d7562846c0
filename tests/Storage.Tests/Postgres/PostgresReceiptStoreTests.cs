using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The contract of every store of receipts, on PostgreSQL.</summary>
public sealed class PostgresReceiptStoreTests : ReceiptStoreContract
{
    private PostgresOptions? _options;
    private PostgresDatabase? _database;

    protected override async ValueTask<IBlockStore> OpenAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync();
        return await ReopenAsync();
    }

    protected override async ValueTask<IBlockStore> ReopenAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        _database = await PostgresDatabase.OpenAsync(_options!, null, Token);
        return await _database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }
}
