using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Applies the age limit of rule F1 in ADR 10: a node forces blocks that are a whole sequencing window old.</summary>
/// <remarks>
/// The window is counted in L1 blocks, and no report has their block time. It is therefore estimated from the L1 origins of the
/// stored blocks. An estimate that is too long would let forced blocks pass.
/// </remarks>
/// <param name="now">Unix time.</param>
internal sealed class SafeBlockAge(ForkChoiceContext context, SelectedChain chain, ulong now)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;

    /// <summary>True if a source may have forced its safe block; null until that block is stored.</summary>
    public bool? MayBeForced(L2BlockRef safe)
    {
        if (!IsOld(safe, SequencingWindows.BlockSecondsMin) || chain.IsSignedAbove(safe.Id)) return false;
        if (IsOld(safe, SequencingWindows.EthereumBlockSeconds)) return true;
        if (FindStored(safe.Id) is not { } stored) return null;

        // An execution client reports no L1 origin. If the stored block has none either, L1 may be the fastest one.
        if (stored.L1Origin is not null) safe = stored;
        if (safe.L1Origin is null || IsOld(safe, SequencingWindows.L1BlockSeconds(context.Chain, safe))) return true;
        return FindEarlier(safe.Id) is { } earlier
            && IsOld(safe, SequencingWindows.L1BlockSeconds(context.Chain, earlier, safe));
    }

    /// <summary>Half of the window allows for an inexact estimate.</summary>
    private bool IsOld(L2BlockRef block, double l1BlockSeconds) =>
        context.TimestampOf(block.Id) + (context.Chain.BatchWindow * l1BlockSeconds / 2) <= now;

    /// <summary>Returns the ancestor from which the recent L1 block time is measured; null if none is stored.</summary>
    /// <remarks>
    /// The L1 origin advances by at most one per block, so the distance is at most a quarter of a window. Fewer blocks may be
    /// stored after a start. That is safe, because rule F2 finalizes only once the chain's growth is stored.
    /// </remarks>
    private L2BlockRef? FindEarlier(BlockId block)
    {
        ulong distance = Math.Min(Math.Max(1, context.Chain.BatchWindow / 4), block.Number - context.Chain.Genesis.Number);
        BlockId lowest = _ancestry.AncestorAt(block, block.Number - distance);

        // The links end at the parent of the lowest stored block.
        return FindStored(lowest) ?? FindStored(_ancestry.AncestorAt(block, lowest.Number + 1));
    }

    private L2BlockRef? FindStored(BlockId block) =>
        _ancestry.ContentOf(block) == BlockContent.Unknown ? null : _ancestry.Find(block)!.Value.Block;
}
