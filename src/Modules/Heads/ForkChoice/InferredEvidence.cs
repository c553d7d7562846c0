using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>
/// Confirms a block from the history of a source's reports, which <see cref="SourceClaimTracker"/> and
/// <see cref="SourceHistory"/> follow. It runs for every source, also for one that has a <see cref="SafeHeadProof"/>.
/// </summary>
/// <remarks>
/// Each of these shows that the source's finalized block is not a mark, the block at which execution-layer sync ended:
/// <list type="number">
/// <item>The source's <c>pending_safe_l2</c> reached the block, and L1 has since finalized that report's <c>current_l1</c>. Only
/// op-node's derivation pipeline raises that field.</item>
/// <item>Without Alt-DA, the source has derived a higher safe head from finalized L1 blocks alone, as an op-node does while it
/// catches up. No L1 reorg can remove that batch.</item>
/// <item>The source finalized a safe head at or above the block, after finalized L1 had reached that head's first report, or
/// after reporting it as safe for 10 minutes. A mark is finalized sooner. This covers light nodes and execution clients.</item>
/// <item>The finalized head advanced twice below the first safe head that OpSync saw, as after a restart of OpSync. A new mark
/// would be higher, and an old one explains only one advance.</item>
/// <item>Finalized L1 has reached the end of the block's sequencing window and Alt-DA windows, so no later L1 block can include
/// or void its batch.</item>
/// </list>
/// Except in the first case, the source must also have reported a safe head above the block.
/// </remarks>
internal sealed class InferredEvidence(ForkChoiceContext context) : IFinalityEvidence
{
    public BlockId? FindConfirmed(SourceHeads report)
    {
        BlockId? final = report.Finalized?.Id;
        if (final is not null && (final == report.ConfirmedClaim || final == context.Finalized)) return final;

        // Some mocks always report their finalized block as safe. So does a node after execution-layer sync, and two such nodes
        // behind one URL look like one advance. A block below our finalized head may be pruned, and could not be linked.
        bool hasBatchAbove = final?.Number < report.Safe?.Id.Number;
        BlockId? steady = hasBatchAbove ? null : report.EarlierFinalized.BeforeLast;
        if (report.ConfirmedClaim?.Number > Math.Max(context.FinalizedHeight, steady?.Number ?? 0)) return report.ConfirmedClaim;
        return steady?.Number >= context.FinalizedHeight ? steady : null;
    }
}
