using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Gossip;
using OpSync.Silo.Chains;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Heads.Gossip;

public sealed class SignedBlockFetcherTests
{
    [Fact]
    public async Task Search_for_the_latest_block_ends_at_shutdown_although_the_store_hangs()
    {
        IBlockStore hung = StubProxy.Of<IBlockStore>(
            static (_, _) => new ValueTask<BlockId?>(new TaskCompletionSource<BlockId?>().Task));
        using CancellationTokenSource stop = new();
        SignedBlockFetcher fetcher = new(null!, null!, new SignerDirectory());
        Task search = fetcher.FindLatestAsync(new ServedChain(DevnetChain.Spec, hung), stop.Token);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => search.WaitAsync(TestTime.Max, CancellationToken.None));
    }
}
