using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Stores;

/// <summary>The stores of one chain.</summary>
/// <param name="Owner">Closes the stores when disposed.</param>
internal sealed record ChainStore(IBlockStore Blocks, StateTries Tries, IAsyncDisposable Owner) : IAsyncDisposable
{
    /// <summary>Reserves space on the chain's disk, if it has a separate one.</summary>
    public DiskBallast? Ballast { get; init; }

    public async ValueTask DisposeAsync()
    {
        if (Ballast is not null) await Ballast.DisposeAsync();
        await Owner.DisposeAsync();
    }
}
