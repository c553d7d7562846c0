using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Syncing;

/// <summary>Finds the blocks of a chain whose states are to be fetched.</summary>
internal sealed class StateTargetFinder(ulong chainId, ITrieStores tries, IBlockStores blocks, IGrainFactory grains)
{
    /// <summary>Returns the latest safe block, stored or not; null if none is known.</summary>
    public async Task<BlockId?> FindSafeAsync()
    {
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        Anchor safe = chain.Anchors.FirstOrDefault(static a => a.Rank >= TrustRank.Safe);   // sorted highest first
        return safe == default ? null : new BlockId(safe.Number, safe.Hash);
    }

    /// <summary>Returns the state that <see cref="StateFollower"/> selects; null if nothing should change.</summary>
    /// <param name="done">Height of the latest followed state that is stored or was abandoned; 0 if there is none.</param>
    /// <param name="running">Height of the followed state that is being fetched, or null.</param>
    /// <param name="isUnavailable">True if no data source has the running state.</param>
    public async Task<StateRoot?> FindNextAsync(ulong done, ulong? running, bool isUnavailable)
    {
        if (blocks.Find(chainId) is not { } store || await FindSafeAsync() is not { } safe || safe.Number <= done) return null;
        Dictionary<ulong, BlockId> stored = [];
        ulong interval = blocks.SpecOf(chainId) is { } chain
            ? StateFollower.IntervalOf(chain, safe.Number) : StateFollower.Interval;
        foreach (ulong height in StateFollower.Heights(safe.Number, interval))
        {
            // A block has this rank once everything between it and a safe one is stored.
            if (await store.GetCanonicalAsync(height, CancellationToken.None) is { Rank: >= TrustRank.Safe } entry)
                stored.Add(height, new BlockId(height, entry.Hash));
        }

        if (StateFollower.Choose(stored.Keys, done, running, isUnavailable) is not { } next) return null;
        Hash32? root = await tries.FindRootAsync(chainId, stored[next], CancellationToken.None);
        return root is null ? null : new StateRoot(stored[next], root.Value);
    }
}
