using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>
/// Confirms a block from the history of a source's reports, which <see cref="SourceClaimTracker"/> and
/// <see cref="SourceHistory"/> follow. It runs for every source, also for one that has a <see cref="SafeHeadProof"/>.
/// </summary>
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
