using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Views;

/// <summary>Has the genesis block of a chain fetched when a caller asks for it and it is not stored.</summary>
/// <remarks>On a new chain it is the safe and the finalized block, and a chain that is followed begins above it. The
/// configuration knows its hash, so that anybody may give it. Thread-safe.</remarks>
internal sealed class GenesisBlocks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>A caller waits no longer; the search goes on for as long again.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Callers may ask a thousand times a second. Peers are asked again after this time.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, (long At, Task Search)> _searches = [];   // the configured chains only

    /// <summary>Where a height is that of the genesis block, waits until the block is stored, or cannot be had.</summary>
    public Task FetchAsync(ChainSpec chain, ulong number) =>
        number == chain.Genesis.Number ? FetchAsync(chain) : Task.CompletedTask;

    /// <summary>The same for a hash.</summary>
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
            lock (_lock) _searches.Remove(chain.ChainId);   // they may connect in a moment
            return;
        }

        // A wish of the service: where nobody has the block, no range of an operator has failed.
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
