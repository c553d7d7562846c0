using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Selects the finalized head: rules F1 to F5 of ADR 10. A client cannot recover from a wrong one.</summary>
/// <remarks>
/// <code>
/// ====F====S====H              the sources claim F, and parent hashes link it to the head
/// ====F====S====|==H'==H''     the chain has grown twice since, which the branch of a diverged op-node cannot do
/// </code>
/// </remarks>
internal sealed class FinalityRule(ForkChoiceContext context, SelectedChain chain, SourceBallots voters, OutdatedBranch? outdated)
{
    /// <summary>The claim, a block that an overlapping span batch may explain, and one more.</summary>
    private const int GrowthSteps = 3;

    /// <summary>Depth of the proof below a signed head: a week of 2 s blocks, less than two windows of Base.</summary>
    public const ulong SignedProofBlocks = 302_400;

    private readonly AncestryIndex _ancestry = context.Ancestry;
    private readonly InteropDelay _interop = new(context, chain, voters);
    private readonly IFinalityEvidence[] _evidence = [new InferredEvidence(context), new SafeHeadProof(context, chain)];

    /// <summary>The latest of our clock, the sources' L1 heads and our head, because our clock may be behind.</summary>
    private readonly ulong _now = context.Sources.Reports.Select(static r => r.L1Time)
        .Append((ulong)context.WallClock.ToUnixTimeSeconds()).Append(context.TimestampOf(chain.Head)).Max();

    private SafeBlockAge Age => field ??= new SafeBlockAge(context, chain, _now);

    /// <summary>The responding sources that are not known to skip the parent check.</summary>
    /// <remarks>An execution client is none of them, because the kona-node that it would confirm may be driving it.</remarks>
    private SourceBallots CheckingSources => field ??= FindResponding()
        .WithSources(
            static b => !b.SkipsParentCheck && !Array.Exists(b.Reports, static r => r.SkipsParentCheck || r.MayMixNodes));

    public FinalityChoice SelectFinalized()
    {
        Instant? disagreedAt = FindLastDisagreement();
        SourceBallots electorate = SelectElectorate(disagreedAt);
        BlockId? claimed = FindClaim(electorate);
        FinalityChoice unchanged = new(
            context.Finalized, FinalityWait.None, RetainGrowth(), FindHold(), disagreedAt,
            _interop.Track(claimed, _now));
        if (claimed is not { } claim)
        {
            bool hasSlowSource = electorate.All.Any(static b => b is { IsSlow: true, Reports.Length: > 0 });
            FinalityWait wait = hasSlowSource && IsHeldBack(electorate) ? FinalityWait.SlowSource : ExplainMissingClaim();
            return unchanged with { Wait = wait };
        }

        if (claim.Number <= context.Finalized?.Number)
            return IsHeldBack(electorate) ? unchanged with { Wait = FinalityWait.SlowSource } : unchanged;

        if (claim == context.Chain.Genesis) return unchanged with { Finalized = claim };
        if (!context.NeedsProof) return Advance(unchanged, claim);

        BlockId tip = chain.FindLinkedTip(claim)!.Value;
        ObservedClaim[] steps = ObserveGrowth(unchanged.Growth.Steps, claim, tip);
        unchanged = unchanged with { Growth = unchanged.Growth with { Steps = steps } };
        if (steps.Length < GrowthSteps) return unchanged with { Wait = FinalityWait.Growth };
        if (!steps.All(s => _ancestry.Descends(tip, s.Claim))) return unchanged with { Wait = FinalityWait.Link };
        return Advance(unchanged, steps[0].Claim.Number < claim.Number ? steps[0].Claim : claim);
    }

    /// <summary>Returns a report's finalized block if it is derived from L1, even if unconfirmed; otherwise its claim.</summary>
    public BlockId? OfferOf(SourceHeads report) =>
        report.Finalized?.Id.Number < report.Safe?.Id.Number ? report.Finalized?.Id : ClaimOf(report);

    /// <summary>Returns the lowest height that must be linked to the head for the sources' heads to count; or null.</summary>
    public ulong? FindProofHeight(FinalityWait wait)
    {
        IEnumerable<ulong?> heights = voters.Reports.Where(NeedsLinks)
            .SelectMany(r => (BlockId?[])[r.Safe?.Id, OfferOf(r), ClaimOf(r)])
            .Append(context.NeedsProof ? outdated?.Block : null).OfType<BlockId>()
            .Where(IsWithinProofDepth).Select(static b => (ulong?)b.Number);

        // The limit of F3 is below the claim. Its backfill need not wait until that claim is confirmed.
        if (wait is FinalityWait.Supernode or FinalityWait.Confirmation && _interop.FindLimit() is < ulong.MaxValue and var limit)
            heights = heights.Append(limit);
        return heights.Where(h => h > context.FinalizedHeight).Min();
    }

    /// <summary>False if a report can replace the links to its blocks, which only the mode <c>source</c> allows.</summary>
    private bool NeedsLinks(SourceHeads report) =>
        context.NeedsProof || report.MayMixNodes || !chain.Contains(report.Safe?.Id, report);

    /// <summary>False for a block of a source that is resyncing, which must not start a backfill of the whole chain.</summary>
    private bool IsWithinProofDepth(BlockId block)
    {
        if (chain.IsSigned && block.Number + SignedProofBlocks > chain.Head.Number) return true;

        // With alt-DA, finality takes up to a window.
        double ageMax = 2 * context.Chain.SequencingWindow * SequencingWindows.EthereumBlockSeconds;
        return context.TimestampOf(block) + ageMax > context.TimestampOf(chain.Head);
    }

    /// <summary>True if the sources that are not slow have a new claim, which the votes that F5 keeps do not support.</summary>
    private bool IsHeldBack(SourceBallots electorate) =>
        electorate != voters && voters.FindMajorityBlock(CountedClaimOf, _ancestry)?.Number > context.FinalizedHeight;

    /// <summary>F1: returns the highest block that a majority claims; or null.</summary>
    private BlockId? FindClaim(SourceBallots ballots) => ballots.FindMajorityBlock(VoteOf, _ancestry);

    /// <summary>F5: without a signature, kona-node's claim counts only as far as another kind of source agrees.</summary>
    private BlockId? VoteOf(SourceHeads report)
    {
        if (CountedClaimOf(report) is not { } claim) return null;
        bool isSettled = claim == context.Chain.Genesis || claim == context.Finalized;
        if (!context.NeedsProof || !report.SkipsParentCheck || isSettled || chain.IsSignedAbove(claim)) return claim;

        // Parent hashes link both claims to the head, so the lower one is an ancestor of the higher one.
        BlockId? other = CheckingSources.Reports.Select(CountedClaimOf).MaxBy(static b => b?.Number);
        return other?.Number >= claim.Number ? claim : other;
    }

    private BlockId? CountedClaimOf(SourceHeads report) => CheckClaim(report) == FinalityWait.None ? ClaimOf(report) : null;

    /// <summary>F1: returns the block that a report claims as finalized; or null.</summary>
    private BlockId? ClaimOf(SourceHeads report)
    {
        BlockId? final = report.Finalized?.Id;
        bool hasBatchAbove = final?.Number < report.Safe?.Id.Number;
        if (final == context.Chain.Genesis) return final;

        // The mode `source` needs no evidence, but also accepts it, so that it is never later than `proven`.
        BlockId? highest = null;
        if (!context.NeedsProof) highest = hasBatchAbove ? final : report.EarlierFinalized.Last;
        foreach (IFinalityEvidence evidence in _evidence)
        {
            BlockId? confirmed = evidence.FindConfirmed(report);
            if (highest is null || confirmed?.Number > highest.Value.Number) highest = confirmed;
        }

        return highest;
    }

    /// <summary>F1: returns the condition that a report lacks to claim a block.</summary>
    private FinalityWait CheckClaim(SourceHeads report)
    {
        if (ClaimOf(report) is { } claim) return CheckBlock(report, claim);
        if (OfferOf(report) is not { } offer) return report.Finalized is null ? FinalityWait.L1Finality : FinalityWait.LaterBatch;
        if (report.IsFinalizedAheadOfL1(context.Chain)) return FinalityWait.L1Finality;

        // The other conditions come first, because they may need the operator.
        FinalityWait wait = CheckBlock(report, offer);
        return wait == FinalityWait.None ? FinalityWait.Confirmation : wait;
    }

    private FinalityWait CheckBlock(SourceHeads report, BlockId claim)
    {
        if (claim == context.Chain.Genesis || claim == context.Finalized) return FinalityWait.None;
        L2BlockRef safe = report.Safe!.Value;
        if (chain.Excludes(safe.Id) || chain.Excludes(claim)) return FinalityWait.Majority;
        if (context.NeedsProof && report.SkipsParentCheck && !chain.IsSigned && !CheckingSources.Reports.Any())
            return FinalityWait.ParentCheck;
        bool? mayBeForced = context.NeedsProof ? Age.MayBeForced(safe) : false;
        if (mayBeForced is null) return FinalityWait.Link;
        if (mayBeForced.Value)
            return chain.IsSigned && IsWithinProofDepth(safe.Id) ? FinalityWait.Link : FinalityWait.RecentBatch;

        // After a resync, the source's recent safe block may be linked to the new head, and its earlier claim only to the stored
        // one. Forced blocks on that dead branch would then count as growth.
        if (context.NeedsProof && chain.FindLinkedTip(safe.Id) != chain.FindLinkedTip(claim)) return FinalityWait.Link;
        return chain.Contains(safe.Id, report) && IsLinked(claim, report)
            ? CheckImplementation(report, claim) : FinalityWait.Link;
    }

    /// <summary>Even without a proof, only one node's own report can replace links, and only where none are fetched.</summary>
    private bool IsLinked(BlockId claim, SourceHeads report) =>
        claim.Number < context.From && !report.MayMixNodes ? chain.Contains(claim, report) : chain.Contains(claim);

    /// <summary>F2: returns the previous steps, or none if the chain has grown by a block that may be forced.</summary>
    /// <remarks>A safe block that was recent, and has only aged while the next batch is due, is no such growth.</remarks>
    private ObservedGrowth RetainGrowth()
    {
        ObservedGrowth previous = context.Previous.Growth;

        // While the sequencer is signing, the chain grows by signed blocks.
        if (!context.NeedsProof || chain.IsSigned) return previous;
        ILookup<bool?, ulong?> heights = voters.Reports.Select(static r => r.Safe!.Value).Where(s => !chain.Excludes(s.Id))
            .ToLookup(Age.MayBeForced, static s => (ulong?)s.Id.Number);
        ulong recent = heights[false].Max() ?? previous.RecentSafeHeight;
        return new ObservedGrowth(heights[true].Max() > recent ? [] : previous.Steps, recent);
    }

    /// <summary>F2: adds a step if the chain has a block that was produced after the previous step.</summary>
    private ObservedClaim[] ObserveGrowth(ObservedClaim[] previous, BlockId claim, BlockId tip)
    {
        // A step in the future was taken before the clock was corrected.
        ObservedClaim[] steps =
        [
            .. previous.Where(s => s.Claim.Number > context.FinalizedHeight && s.SeenAt <= _now && MayBeAncestor(s.Claim)),
        ];
        if (steps is [.., var last] && FindGrowthTime(tip) <= last.SeenAt) return steps;
        return [.. steps.TakeLast(GrowthSteps - 1), new ObservedClaim(claim, _now)];

        // If blocks come only from L1, a batch can be claimed before it is backfilled. That gap must not restart the proof.
        bool MayBeAncestor(BlockId earlier) =>
            earlier.Number < claim.Number ? !_ancestry.Diverge(tip, earlier) : _ancestry.Descends(tip, earlier);
    }

    /// <summary>F5: returns the timestamp up to which the chain has grown. Unsigned blocks of a kona-node do not count.</summary>
    private ulong FindGrowthTime(BlockId tip)
    {
        if (chain.IsSigned || !context.Sources.All.Any(static b => b.SkipsParentCheck)) return context.TimestampOf(tip);
        return CheckingSources.Reports.SelectMany(static r => (BlockId?[])[r.Tip, r.Safe?.Id])
            .Where(b => _ancestry.Descends(tip, b)).Select(b => context.TimestampOf(b!.Value)).DefaultIfEmpty().Max();
    }

    /// <summary>F4: finds the lowest safe block that a client rejects, unless the sequencer is signing on top of it.</summary>
    private FinalityHold? FindHold()
    {
        ulong? safe = voters.Reports.Max(static r => r.Safe?.Id.Number);
        IEnumerable<FinalityHold?> holds =
            from client in context.Inputs.Clients.Values
            where client.Status is not { IsKept: true, Executed: null }   // from an older release: it could never be cleared
            from block in client.Invalid.Select(static i => i.Block).Concat(client.Retracted ?? [])
            where block.Number > context.FinalizedHeight && block.Number <= safe && !chain.IsSigned && !chain.Excludes(block)
                && !HasPassed(client, block)
            orderby block.Number, client.Status.Node
            select (FinalityHold?)new FinalityHold(block, client.Status.Node);
        return holds.FirstOrDefault();
    }

    /// <summary>A client that is higher on our chain has passed a block, even one below the stored links.</summary>
    private bool HasPassed(ClientObservation client, BlockId block) => client.HasExecuted(block, _ancestry)
        || (client.Status.Executed is { } executed && executed.Number >= block.Number && chain.Contains(executed));

    /// <summary>F5: a source that skips the parent check keeps growing on a dead branch, so growth proves nothing.</summary>
    private FinalityWait CheckImplementation(SourceHeads report, BlockId claim)
    {
        bool maySkipCheck = report.SkipsParentCheck || report.HasUnknownImplementation;
        if (!context.NeedsProof || !maySkipCheck || chain.IsSignedAbove(claim)) return FinalityWait.None;

        // Most unidentified sources are op-nodes, so they need no signatures where gossip has never worked.
        if (!report.SkipsParentCheck && context.HasGossip && context.Inputs.HasSeenSignature) return FinalityWait.Signature;
        if (context.ExpectsFirstSignature) return FinalityWait.FirstSignature;

        // Of two such nodes behind one URL, either may be the healthy one.
        SourceBallot ballot = voters.All.Concat(context.Sources.All)
            .First(b => b.Reports.Contains(report, ReferenceEqualityComparer.Instance));
        if (ballot.Reports.Any(r => chain.Excludes(r.Safe?.Id))) return FinalityWait.Majority;
        return outdated?.MayContain(claim, _ancestry) == true ? FinalityWait.Resync : FinalityWait.None;
    }

    /// <summary>F5: without signatures, an absent or slow source may be the only one that can contradict a dead branch.</summary>
    private SourceBallots SelectElectorate(Instant? disagreedAt)
    {
        bool hasDisagreed = context.Now - disagreedAt < ForkChoiceTimeouts.Default.MissingVote;
        bool maySkipCheck = voters.Reports.Any(r => r.SkipsParentCheck || (r.HasUnknownImplementation && hasDisagreed));
        if (!context.NeedsProof || chain.IsSigned || !maySkipCheck) return voters;
        return FindResponding().WithAbstentions(context.Sources.All.Where(static b => b.IsAbsent));
    }

    /// <summary>Returns the sources that may vote, including the slow ones.</summary>
    private SourceBallots FindResponding()
    {
        SourceBallots responding = context.Sources.WithReports(r => !SafeHeadRule.ContradictsFinalized(context, r));
        return SafeHeadRule.PreferSupernodes(context, responding).WithReports(r => !r.IsPastMismatch(context.Chain));
    }

    /// <summary>Returns when a source or our safe head was last on another branch. A restart erases that, so it counts.</summary>
    private Instant? FindLastDisagreement()
    {
        bool hasOtherBranch = context.Sources.Reports.Any(
            r => (chain.Excludes(r.Tip) || chain.Excludes(r.Safe?.Id)) && !SafeHeadRule.ContradictsFinalized(context, r));
        if (hasOtherBranch || chain.Excludes(context.Inputs.Safe?.Id)) return context.Now;
        return context.Previous.DisagreedAt ?? (context.IsRestarted ? context.Now : null);
    }

    /// <summary>Finalizes a block, or its highest ancestor that F3 and F4 allow.</summary>
    private FinalityChoice Advance(FinalityChoice choice, BlockId block)
    {
        ulong interopLimit = _interop.FindLimit();
        ulong limit = Math.Min(interopLimit, choice.Hold?.Block.Number - 1 ?? ulong.MaxValue);
        if (limit < block.Number)
        {
            choice = choice with { Wait = limit == interopLimit ? FinalityWait.Supernode : FinalityWait.RejectedBlock };
            if (limit <= context.FinalizedHeight) return choice;
            block = _ancestry.AncestorAt(block, limit);
            if (block.Number > limit) return choice;
        }

        return context.ExtendsFinalized(block) ? choice with { Finalized = block } : choice with { Wait = FinalityWait.Link };
    }

    private FinalityWait ExplainMissingClaim()
    {
        FinalityWait wait = voters.Latest.Select(CheckClaim).FirstOrDefault(static w => w != FinalityWait.None);
        if (wait != FinalityWait.None) return wait;
        SourceHeads[] latest = [.. context.Sources.Latest];
        if (latest.Any(r => r.IsPastMismatch(context.Chain))) return FinalityWait.HardforkMismatch;

        bool isNothingDerived = latest.Length > 0 && latest.All(r => r.Safe is null || r.IsElSynced(context.Chain));
        return isNothingDerived ? FinalityWait.LaterBatch : FinalityWait.Majority;
    }
}

/// <param name="DisagreedAt">When a source was last on another branch (F5), or null.</param>
internal sealed record FinalityChoice(
    BlockId? Finalized, FinalityWait Wait, ObservedGrowth Growth, FinalityHold? Hold, Instant? DisagreedAt,
    ImmutableList<ObservedClaim> DelayedClaims);
