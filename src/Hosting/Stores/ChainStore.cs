using OpSync.Silo.StateSync;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Stores;

/// <summary>What one chain is served from.</summary>
/// <param name="Owner">Closes it.</param>
internal sealed record ChainStore(IBlockStore Blocks, StateTries Tries, IAsyncDisposable Owner) : IAsyncDisposable
{
    /// <summary>Holds room on its disk, if it has one of its own.</summary>
    public DiskBallast? Ballast { get; init; }

    public async ValueTask DisposeAsync()
    {
        if (Ballast is not null) await Ballast.DisposeAsync();
        await Owner.DisposeAsync();
    }
}
