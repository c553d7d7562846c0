using OpSync.Storage.GrainStorage;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Orleans.Storage;

namespace OpSync.Storage.Tests.GrainStorage;

public sealed class SqliteGrainStorageTests : GrainStorageContract
{
    private readonly TempDirectory _temp = new();
    private DataDirectory? _directory;

    protected override async ValueTask<IGrainStorage> OpenAsync()
    {
        if (_directory is not null) await _directory.DisposeAsync();
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity);
        return new StateGrainStorage(_directory.State);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_directory is not null) await _directory.DisposeAsync();
        _temp.Dispose();
    }
}
