using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>
/// Remembers the earlier reports of one source that rule F1 of ADR 10 needs. It is not persisted: losing it only delays finality.
/// </summary>
internal sealed class SourceClaimTracker
{
    /// <summary>Enough for a source that finalizes every 2 s, and is 15 minutes ahead of finalized L1.</summary>
    private const int EarlyMax = 512;

    /// <summary>Longer than a forkchoice update can take, and much shorter than L1 finality.</summary>
    private static readonly TimeSpan SafeTipDelay = TimeSpan.FromSeconds(30);

    private readonly List<L2BlockRef> _early = [];   // finalized blocks that were ahead of finalized L1, ascending
    private BlockId? _lastDerived;
    private (BlockId Block, Instant Since) _lastSafe;

    /// <summary>Records a report, and returns it with the evidence of the earlier ones.</summary>
    public SourceHeads Annotate(SourceHeads heads, ChainSpec chain, Instant now)
    {
        // Execution-layer sync makes one block both safe and finalized, so only a higher safe block is evidence of derivation.
        if ((heads.Finalized ?? heads.EarlyFinalized) is not { } finalized || !(heads.Safe?.Id.Number > finalized.Id.Number))
            return heads with { LastDerived = _lastDerived };

        if (!heads.MayMixNodes) TrackDerived(heads.Safe!.Value.Id, heads.Tip, now);
        bool isEarly = heads.Finalized is null || heads.IsFinalizedAheadOfL1(chain);
        return isEarly ? heads with { DeferredClaim = Defer(finalized, heads.L1FinalizedTime) } : heads;
    }

    /// <summary>
    /// Records a safe block that is above the finalized one. When execution-layer sync ends, op-node reports its tip as safe
    /// before the forkchoice update, and as finalized only after it. A safe tip therefore counts only if that report lasts.
    /// </summary>
    private void TrackDerived(BlockId safe, BlockId? tip, Instant now)
    {
        if (safe != _lastSafe.Block) _lastSafe = (safe, now);
        if (tip?.Number > safe.Number || now - _lastSafe.Since >= SafeTipDelay) _lastDerived = safe;
    }

    /// <summary>Keeps a finalized block, and returns the highest lower one that finalized L1 has reached; or null.</summary>
    private BlockId? Defer(L2BlockRef finalized, ulong l1FinalizedTime)
    {
        _early.RemoveAll(b => b.Id.Number >= finalized.Id.Number);
        if (finalized.Timestamp > l1FinalizedTime && _early.Count < EarlyMax) _early.Add(finalized);
        int reached = _early.FindLastIndex(b => b.Timestamp <= l1FinalizedTime);
        if (reached < 0) return null;
        _early.RemoveRange(0, reached);
        return _early[0].Id;
    }
}
