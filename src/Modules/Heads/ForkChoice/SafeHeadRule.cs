using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Selects the safe head on the unsafe head's chain: rules S1 to S4 of ADR 10.</summary>
internal sealed class SafeHeadRule(ForkChoiceContext context, SelectedChain chain)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;
    private readonly BlockId? _previous = context.Inputs.Safe?.Id;

    /// <summary>S2: a report that contradicts the finalized head counts for no head.</summary>
    public static bool ContradictsFinalized(ForkChoiceContext context, SourceHeads report) =>
        context.Ancestry.Diverge(report.Safe?.Id, context.Finalized)
        || (!report.MayMixNodes && context.Ancestry.Diverge(report.Finalized?.Id, context.Finalized));

    /// <summary>S2: only an op-supernode knows which blocks interop has replaced, so no other source votes beside one.</summary>
    public static SourceBallots PreferSupernodes(ForkChoiceContext context, SourceBallots responding)
    {
        bool isRestricted = context.HasInterop && responding.Reports.Any(static r => r.IsSupernode);
        return responding.WithReports(r => r.Safe is not null && (r.IsSupernode || !isRestricted));
    }

    /// <summary>S2: removes the slow sources, and a minority or tie that contradicts a signing sequencer.</summary>
    public SourceBallots SelectVoters(SourceBallots voting)
    {
        SourceBallots voters = voting.WithReports(Counts);
        if (chain.IsSigned && !voting.Outvote(chain.Head, _ancestry))
            voters = voters.WithReports(r => !chain.Excludes(r.Safe?.Id)).WithSources(static b => !(b.IsAwaited && b.IsPolled));

        // A slow source on another branch may be right.
        bool hasPromptSource = voters.All.Any(b => !b.IsSlow && b.Reports.Any(r => VoteOf(r) is not null));
        return voters.WithSources(b => !hasPromptSource || !b.IsSlow || b.Reports.All(r => chain.Excludes(r.Safe?.Id)));
    }

    /// <summary>S1: the highest block of the chain that a majority has reached. Without a majority, the previous one.</summary>
    public (BlockId? Safe, bool HasMajority, bool IsHeld) SelectSafe(SourceBallots voters)
    {
        BlockId? retained = RetainPrevious();
        if (voters.FindMajorityBlock(VoteOf, _ancestry) is not { } voted) return (retained, false, false);
        if (retained is not { } kept || kept != _previous || voted.Number >= kept.Number) return (voted, true, false);

        // A source that rejoins the vote does not lower the safe head while another one still reports it.
        if (FindHighestVote(voters) >= kept.Number) return (kept, true, false);

        // Reports are not persisted, so after a start a lower safe head waits as it would behind a recent higher report.
        bool isHeld = context.Uptime < ForkChoiceTimeouts.Default.ReportLifetime || !IsReleased(kept);
        return isHeld ? (kept, false, true) : (voted, true, false);
    }

    /// <summary>S1: true if a reorg has lowered the safe head, and its fork point may be lower still.</summary>
    public bool IsProvisional(BlockId? safe) => safe?.Number > context.FinalizedHeight && safe == RetainPrevious()
        && (safe != _previous || context.Previous.IsSafeProvisional) && !chain.Contains(safe);

    /// <summary>S4: returns the hold of the selected safe head, for the next computation.</summary>
    public SafeHeadHold? TrackHold(SourceBallots voters, BlockId? safe)
    {
        SafeHeadHold? hold = context.Inputs.SafeHold;
        if (!voters.Reports.Any()) return hold;
        ulong? reportedAt = voters.Reports.Where(HasReached).Max(r => (ulong?)TimeOf(r));

        // No batch precedes its block, so such a time is from a source that did not know its L1 head yet, or from a mock.
        bool isTimeKnown = safe is { } block && block == _previous && hold?.L1Time >= context.TimestampOf(block);

        // Any later time will do if the right one is unknown, as in the documents of 0.4.0.
        ulong seenAt = isTimeKnown ? hold!.L1Time : reportedAt ?? hold?.L1Time ?? voters.Reports.Max(TimeOf);
        if (!voters.Latest.Any(HasReached)) return new SafeHeadHold(seenAt, hold?.Since ?? context.Now);

        // If the sources had lost this head, an L1 reorg may have moved its batch to a later block.
        return new SafeHeadHold(hold?.Since is null ? seenAt : Math.Max(seenAt, reportedAt!.Value));

        bool HasReached(SourceHeads report) => report.Safe?.Id.Number >= safe?.Number && !chain.Excludes(report.Safe?.Id);

        // Without gossip, the latest block of an execution client is its safe head, and so precedes the batch.
        ulong TimeOf(SourceHeads report) =>
            report.HasL1Position ? report.L1Time : Math.Max(report.Time, (ulong)context.WallClock.ToUnixTimeSeconds());
    }

    /// <summary>S4: returns how far the sources have derived the chain, for the safe heads of clients.</summary>
    public SourceProgress[] MeasureProgress() => context.Sources.MeasureProgress(r => chain.Excludes(r.Safe?.Id));

    /// <summary>Returns the highest safe height that any voter reports on the chain, or null.</summary>
    public ulong? FindHighestVote(SourceBallots voters) => voters.Reports.Max(r => VoteOf(r)?.Number);

    /// <summary>S4: true if a majority has passed the batch of the safe head without deriving it, or contradicts it.</summary>
    private bool IsReleased(BlockId safe) => context.Inputs.SafeHold is { } hold
        && hold.IsReleased(safe.Number, context.Sources.MeasureProgress(r => _ancestry.Diverge(r.Tip, safe)), context.Now);

    /// <summary>S3: false after execution-layer sync, and past a mismatched hardfork unless the sequencer is signing.</summary>
    private bool Counts(SourceHeads report)
    {
        bool isElSynced = context.NeedsProof && report.IsElSynced(context.Chain);
        return !isElSynced && (!report.IsPastMismatch(context.Chain) || chain.IsSignedAbove(report.Safe?.Id));
    }

    /// <summary>The current safe head was linked before, so a gap above it does not cancel a vote for it.</summary>
    private BlockId? VoteOf(SourceHeads report)
    {
        BlockId safe = report.Safe!.Value.Id;

        // Below a signing sequencer, the vote need not wait for the backfill down to the finalized head.
        bool isLinked = chain.Contains(safe, report)
            && (!context.NeedsProof || chain.IsSignedAbove(safe) || context.ExtendsFinalized(safe));
        return isLinked || (safe == _previous && safe == RetainPrevious()) ? safe : null;
    }

    private BlockId? RetainPrevious()
    {
        if (_previous is not { } previous) return null;
        return previous.Number <= chain.Head.Number && !chain.Excludes(previous) ? previous : chain.FindForkPointBound(previous);
    }
}
