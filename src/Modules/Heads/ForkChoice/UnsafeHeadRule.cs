using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Selects the unsafe head: rules U1 and U2 of ADR 10.</summary>
/// <param name="responding">The sources whose tips are candidates.</param>
/// <param name="voting">The sources whose safe heads can outvote a block.</param>
/// <param name="rejected">The head must descend from none of these.</param>
internal sealed class UnsafeHeadRule(
    ForkChoiceContext context, SourceBallots responding, SourceBallots voting, IReadOnlyList<BlockId> rejected)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;
    private readonly HeadCandidates _filter = new(context, rejected);

    /// <summary>
    /// U1: finds the signed branches that are no candidates. They contradict the finalized head, or the sources if the operator
    /// lets those win.
    /// </summary>
    /// <returns>The lowest known block of each.</returns>
    public static IEnumerable<BlockId> FindOverruled(ForkChoiceContext context, SourceBallots voting)
    {
        AncestryIndex ancestry = context.Ancestry;
        foreach (BlockId tip in context.Inputs.SignedTips.Where(t => t.Number > context.FinalizedHeight))
        {
            if (ancestry.Diverge(tip, context.Finalized))
            {
                yield return ancestry.AncestorAt(tip, context.FinalizedHeight);
            }
            else if (context.Options.FollowsSourcesInConflict && voting.Outvote(tip, ancestry))
            {
                ulong height =
                    voting.Reports.Where(r => ancestry.Diverge(r.Safe?.Id, tip)).Min(static r => r.Safe!.Value.Id.Number);
                yield return ancestry.AncestorAt(tip, height);
            }
        }
    }

    /// <summary>U2: a higher candidate becomes the head immediately, and one on another branch after a delay.</summary>
    public UnsafeHeadChoice SelectHead()
    {
        BlockId? lead = FindSignedTip();
        BlockId[] candidates = FindCandidates(lead);
        (BlockId? head, List<BlockId> unresolved) = _filter.Choose([.. FindEarlierHeads(), .. candidates]);
        BlockId? best = _filter.Choose(candidates.OrderBy(c => _ancestry.Diverge(c, head))).Head;
        Instant? opposedSince = _ancestry.Diverge(best, head) ? context.Previous.OpposedSince ?? context.Now : null;
        UnsafeHeadChoice choice =
            new(head ?? context.Finalized, _ancestry.Descends(head, lead) ? lead : null, unresolved, opposedSince);
        if (opposedSince is not { } since) return choice;

        BlockId other = best!.Value;
        bool hasHaltedOnOther = lead is null && HasSequencerLeft(head, other);
        if (!hasHaltedOnOther && !IsReorgDue(since, head)) return choice;

        // The reorg rewinds the clients, so it waits until the other branch is known to fit the finalized head.
        if (!context.ExtendsFinalized(other))
            return choice with { BlockToFetch = _ancestry.AncestorAt(other, context.FinalizedHeight) };
        return choice with { Head = other, Signed = lead, Abandoned = _ancestry.AncestorAt(head!.Value, other.Number) };
    }

    /// <summary>U1: the signed tip and the sources' tips that extend it, or else those that are not outvoted.</summary>
    private BlockId[] FindCandidates(BlockId? lead)
    {
        // At equal height, the latest report wins, but not one that is known to require a reorg.
        IEnumerable<BlockId> tips = responding.Reports.Reverse()
            .OrderBy(r => _ancestry.Diverge(r.Safe?.Id, context.CanonicalHead)).SelectMany(TipsOf);
        return lead is { } signed ? [signed, .. tips.Where(t => _ancestry.Descends(t, signed))] : [.. tips];
    }

    private IEnumerable<BlockId> TipsOf(SourceHeads report)
    {
        // A new tip is not linked yet, so the report's safe block shows its branch.
        BlockId? safe = report.Safe?.Id;
        bool isSafeOutvoted = voting.Outvote(safe, _ancestry);
        if (report.Tip is { } tip && !voting.Outvote(tip, _ancestry) && (!isSafeOutvoted || _ancestry.Diverge(tip, safe)))
            yield return tip;

        // The tip may be rejected, or wait for its ancestry.
        if (rejected.Count > 0 && safe is { } derived && !isSafeOutvoted) yield return derived;
    }

    private BlockId? FindSignedTip() => context.Inputs.Signed.Where(context.IsSigning).Select(static s => s.Tip.Id)
        .Where(_filter.IsEligible).Cast<BlockId?>().MaxBy(b => (b!.Value.Number, b == context.CanonicalHead));

    /// <summary>Returns the canonical head, and the blocks that were selected earlier and may still be backfilled.</summary>
    private IEnumerable<BlockId> FindEarlierHeads()
    {
        ForkChoiceStore inputs = context.Inputs;
        BlockId? reported = context.Sources.Reports.Any() ? null : inputs.Unsafe?.Id;
        BlockId?[] heads = [context.CanonicalHead, .. inputs.SignedTips, inputs.AdminTarget?.Id, reported];
        return heads.OfType<BlockId>();
    }

    /// <summary>A source that is on the branch of the latest signature has not diverged from the sequencer.</summary>
    private bool HasSequencerLeft(BlockId? head, BlockId other) => context.Inputs.Signed is [.., { Tip.Id: var latest }]
        && _ancestry.Descends(other, latest) && _ancestry.Diverge(head, latest);

    private bool IsReorgDue(Instant since, BlockId? head)
    {
        if (context.Options.FollowsSourcesInConflict || context.Now - since >= ForkChoiceTimeouts.Default.ReorgDelay) return true;

        // A static chain never outgrows its old branch, so it does not wait once that branch is outvoted. After a restart, the
        // faulty node behind a load balancer may be the only one that has responded.
        bool lacksReports = context.IsRestarted && context.Uptime < ForkChoiceTimeouts.Default.ReportLifetime;
        return !context.NeedsProof && !lacksReports && voting.Outvote(head, _ancestry);
    }
}

/// <param name="Signed">The signed tip, if the sequencer is signing the head's chain.</param>
/// <param name="Unresolved">Higher candidates whose ancestry must be fetched first, the best one first.</param>
/// <param name="OpposedSince">Since when the best candidate is on another branch, and not higher; otherwise null.</param>
/// <param name="Abandoned">If that candidate has just become the head, the old branch's block at its height.</param>
/// <param name="BlockToFetch">That candidate's highest missing ancestor, if the reorg waits only for it.</param>
internal sealed record UnsafeHeadChoice(
    BlockId? Head, BlockId? Signed, IReadOnlyList<BlockId> Unresolved, Instant? OpposedSince, BlockId? Abandoned = null,
    BlockId? BlockToFetch = null);
