using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Views;

/// <summary>Fetches a chain's genesis, safe or finalized block on demand if it is not stored.</summary>
/// <remarks>
/// OpSync may start to follow a chain above these blocks. Their hashes are trusted, so any peer can serve them. Thread-safe.
/// </remarks>
internal sealed class OnDemandBlocks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum wait for a caller. The fetch continues for the same time again.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Minimum interval between fetch attempts, since callers may request the block 1,000 times per second.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, string Name), (BlockId Block, long At, Task Search)> _searches = [];

    /// <summary>If the height is that of the genesis block, waits until the block is stored or the fetch fails.</summary>
    public Task FetchAsync(ChainSpec chain, ulong number) =>
        number == chain.Genesis.Number ? FetchGenesisAsync(chain) : Task.CompletedTask;

    /// <summary>If the hash is that of the genesis block, waits until the block is stored or the fetch fails.</summary>
    public Task FetchAsync(ChainSpec chain, Hash32 hash) =>
        hash == chain.Genesis.Hash ? FetchGenesisAsync(chain) : Task.CompletedTask;

    /// <summary>Waits until the block of the tag <c>safe</c> or <c>finalized</c> is stored or the fetch fails.</summary>
    /// <remarks>Uses the lowest rank that is served, because only fork choice may mark a block as safe or finalized.</remarks>
    public Task FetchAsync(ChainSpec chain, BlockId block, string tag) =>
        block == chain.Genesis ? FetchGenesisAsync(chain) : FetchAsync(chain, block, tag, TrustRank.Signed);

    private Task FetchGenesisAsync(ChainSpec chain) => FetchAsync(chain, chain.Genesis, "genesis", TrustRank.Configured);

    private Task FetchAsync(ChainSpec chain, BlockId block, string name, TrustRank rank)
    {
        lock (_lock)
        {
            if (_searches.TryGetValue((chain.ChainId, name), out (BlockId Block, long At, Task Search) last)
                && last.Block == block)
            {
                bool isFresh = last.Search.IsCompletedSuccessfully && time.GetElapsedTime(last.At) < RetryAfter;
                if (isFresh || !last.Search.IsCompleted) return last.Search;
            }

            Task search = SearchAsync(chain, block, name, rank);
            _searches[(chain.ChainId, name)] = (block, time.GetTimestamp(), search);
            return search;
        }
    }

    private async Task SearchAsync(ChainSpec chain, BlockId block, string name, TrustRank rank)
    {
        BlockRunList stored = await grains.GetReader(chain.ChainId).GetRuns(new BlockRange(block.Number, block.Number));
        if (stored.Runs.Length > 0) return;
        IChainGrain owner = grains.GetChain(chain.ChainId);
        ChainReport report = await owner.GetReport();
        if (report.UsablePeerIds.Length == 0 && !report.UsableNodeIds.Any())
        {
            lock (_lock) _searches.Remove((chain.ChainId, name));   // peers may connect soon
            return;
        }

        // Use an automatic range, so that a failure is not shown as a failed operator range.
        RangePostResult posted = await owner.PostRange(new RangePost(
            block.Number, block.Number, block, rank, null, 1,
            Deadline: time.GetUtcNow() + (2 * WaitMax), Purpose: name));
        long began = time.GetTimestamp();
        while (posted.RangeId is { } range && time.GetElapsedTime(began) < WaitMax)
        {
            if ((await grains.GetRange(chain.ChainId, range).GetReport()).State != RangeState.Running) return;
            await Task.Delay(PollInterval, time);
        }
    }
}
