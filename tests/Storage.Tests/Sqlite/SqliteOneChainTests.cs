using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Storage.Tests.Sqlite;

/// <summary>One chain, in a data directory.</summary>
public sealed class SqliteOneChainTests : OneChainContract
{
    private readonly TempDirectory _temp = new();
    private DataDirectory _directory = null!;

    protected override ValueTask<IBlockStore> OpenAsync()
    {
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        return ValueTask.FromResult<IBlockStore>(_directory.Blocks);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _directory.DisposeAsync();
        _temp.Dispose();
    }
}
