using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Handles a stored block whose parent is not the client's block, across the searches that follow.</summary>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class DetachedBlockRecovery(ulong genesis)
{
    /// <summary>The depth of a backfill doubles up to 2 to the power of this.</summary>
    private const int DoublingsMax = 20;

    private BlockId? _brokenAt;   // the last block that was not the parent of the next stored one

    /// <summary>Number of consecutive times that the next block's parent was not the client's block.</summary>
    public int Count { get; private set; }

    /// <summary>Records a detached block.</summary>
    /// <param name="isFirst">True if it was the first block of the batch.</param>
    /// <returns>The height from which to backfill; null if the search for the common ancestor must be repeated.</returns>
    public ulong? OnDetached(PayloadDeliveryCursor blocks, bool isFirst)
    {
        int doublings = Math.Min(Count, DoublingsMax);
        Count++;
        ulong at = blocks.Delivered.Number;
        if (isFirst && blocks.CommonAncestor is { IsAssumed: true })
        {
            // The client's block is not stored here, so backfill further down each time.
            ulong aboveGenesis = at - Math.Min(at, genesis);
            return at - Math.Min(aboveGenesis, (1UL << doublings) - 1);
        }

        // Twice at the same block is not a reorg: an older release left two branches adjacent in the index. A backfill down to
        // that block repairs it.
        bool isBroken = _brokenAt == blocks.Delivered;
        _brokenAt = blocks.Delivered;
        return isBroken ? at + 1 : null;
    }

    /// <summary>Records that the client has accepted a block.</summary>
    public void OnAccepted() => Count = 0;
}
