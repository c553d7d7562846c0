using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Views;

/// <summary>Fetches a chain's genesis block on demand if it is not stored.</summary>
/// <remarks>
/// On a new chain it is the safe and finalized block, but following starts above it. Its hash is configured, so any peer can
/// serve it. Thread-safe.
/// </remarks>
internal sealed class GenesisBlocks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum wait for a caller. The fetch continues for the same time again.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Minimum interval between fetch attempts, since callers may request the block 1,000 times per second.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, (long At, Task Search)> _searches = [];   // the configured chains only

    /// <summary>If the height is that of the genesis block, waits until the block is stored or the fetch fails.</summary>
    public Task FetchAsync(ChainSpec chain, ulong number) =>
        number == chain.Genesis.Number ? FetchAsync(chain) : Task.CompletedTask;

    /// <summary>If the hash is that of the genesis block, waits until the block is stored or the fetch fails.</summary>
    public Task FetchAsync(ChainSpec chain, Hash32 hash) =>
        hash == chain.Genesis.Hash ? FetchAsync(chain) : Task.CompletedTask;

    private Task FetchAsync(ChainSpec chain)
    {
        lock (_lock)
        {
            if (_searches.TryGetValue(chain.ChainId, out (long At, Task Search) last))
            {
                bool isFresh = last.Search.IsCompletedSuccessfully && time.GetElapsedTime(last.At) < RetryAfter;
                if (isFresh || !last.Search.IsCompleted) return last.Search;
            }

            Task search = SearchAsync(chain);
            _searches[chain.ChainId] = (time.GetTimestamp(), search);
            return search;
        }
    }

    private async Task SearchAsync(ChainSpec chain)
    {
        BlockId genesis = chain.Genesis;
        BlockRunList stored = await grains.GetReader(chain.ChainId).GetRuns(new BlockRange(genesis.Number, genesis.Number));
        if (stored.Runs.Length > 0) return;
        IChainGrain owner = grains.GetChain(chain.ChainId);
        if ((await owner.GetReport()).UsablePeerIds.Length == 0)
        {
            lock (_lock) _searches.Remove(chain.ChainId);   // peers may connect soon
            return;
        }

        // Use an automatic range, so that a failure is not shown as a failed operator range.
        RangePostResult posted = await owner.PostRange(new RangePost(
            genesis.Number, genesis.Number, genesis, TrustRank.Configured, null, 1,
            Deadline: time.GetUtcNow() + (2 * WaitMax), Purpose: "genesis"));
        long began = time.GetTimestamp();
        while (posted.RangeId is { } range && time.GetElapsedTime(began) < WaitMax)
        {
            if ((await grains.GetRange(chain.ChainId, range).GetReport()).State != RangeState.Running) return;
            await Task.Delay(PollInterval, time);
        }
    }
}
