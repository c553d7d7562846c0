using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Confirms a block from a <see cref="SafeHeadRecord"/> at a finalized L1 height. It needs no history.</summary>
/// <remarks>
/// <code>
/// L1   ====O====B====|====F====C         origin O &lt; batch B &lt;= finalized F &lt; the source's position C
///           \  /
/// L2   ======S=========|=========H       the record (B, S): parent hashes link the head H to the safe head S
/// </code>
/// <see cref="SafeHeadRecord.FindL1Height"/> has the conditions on F and C. If <c>chains[].l1</c> is set, the poller also checks
/// that B is canonical. <c>SafeHeadProofTests</c> shows what can happen without each condition.
/// </remarks>
internal sealed class SafeHeadProof(ForkChoiceContext context, SelectedChain chain) : IFinalityEvidence
{
    private readonly AncestryIndex _ancestry = context.Ancestry;

    public BlockId? FindConfirmed(SourceHeads report)
    {
        if (report.Proof is not { } record || (report.Finalized ?? report.EarlyFinalized) is not { } finalized) return null;

        // An op-supernode records its local safe head, which interop may still replace.
        BlockId confirmed = record.SafeHead.Number < finalized.Id.Number ? record.SafeHead : finalized.Id;
        if (confirmed.Number <= context.FinalizedHeight) return null;

        // Behind a shared URL, the record and the status may come from nodes on different branches.
        bool isLinked = chain.Contains(record.SafeHead) && _ancestry.Descends(record.SafeHead, confirmed);
        return isLinked && IsDerived(record) ? confirmed : null;
    }

    /// <summary>Returns the sources whose latest record is not their evidence, for the status. No head depends on it.</summary>
    public Dictionary<string, ProofFault> FindFaults()
    {
        Dictionary<string, ProofFault> faults = [];
        foreach (SourceBallot ballot in context.Sources.All)
        {
            if (ballot.Reports is not [.., { Proof: { } record } report]) continue;
            if ((FindFault(record) ?? CompareWithInference(record, report)) is { } fault) faults[ballot.Name] = fault;
        }

        return faults;
    }

    /// <summary>Fork choice uses whichever evidence confirms the higher block.</summary>
    private ProofFault? CompareWithInference(SafeHeadRecord record, SourceHeads report)
    {
        BlockId? inferred = new InferredEvidence(context).FindConfirmed(report);
        if (inferred is null || inferred.Value.Number <= record.SafeHead.Number) return null;
        return context.Chain.AltDaWindow > 0 ? ProofFault.AltDaWindow : ProofFault.Outdated;
    }

    private ProofFault? FindFault(SafeHeadRecord record)
    {
        // Such a block may be pruned, and each pass would then search the store for it.
        BlockId block = record.SafeHead;
        if (block == context.Chain.Genesis || block.Number < Math.Min(context.From, context.FinalizedHeight)) return null;
        if (chain.Excludes(block)) return ProofFault.OtherBranch;
        bool isStored = _ancestry.ContentOf(block) != BlockContent.Unknown;
        if (isStored && !IsDerived(record)) return ProofFault.NotDerived;
        return block.Number <= context.FinalizedHeight || (isStored && chain.Contains(block)) ? null : ProofFault.Unlinked;
    }

    /// <summary>A batch follows its L1 origin. base-consensus records a head that it has not derived under that origin.</summary>
    private bool IsDerived(SafeHeadRecord record) => _ancestry.ContentOf(record.SafeHead) != BlockContent.Unknown
        && _ancestry.Find(record.SafeHead)?.Block.L1Origin?.Number < record.L1Block.Number;
}
