using System.Collections.Immutable;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The heads that follow from the inputs. <see cref="Compute"/> is a pure function; ADR 10 has its rules.</summary>
/// <remarks>
/// <code>
/// ====F====|====|====|==S==|====|====|==H       The unsafe head H is selected first, and descends from no rejected block R.
///                   \                           The safe and finalized heads are heights on its chain.
///                    \==R==|====|====|====|
/// </code>
/// </remarks>
internal sealed record ForkChoiceResult
{
    /// <summary>The unsafe head; null if no block is known.</summary>
    public BlockId? Head { get; private init; }

    public BlockId? Safe { get; private init; }

    public BlockId? Finalized { get; private init; }

    /// <summary>The signed tip, if the sequencer is signing the head's chain.</summary>
    public BlockId? Signed { get; private init; }

    /// <summary>True if the sources currently support <see cref="Safe"/>.</summary>
    public bool HasSafeMajority { get; private init; }

    /// <summary>True if the safe head is held above the majority's, while the sources derive it again.</summary>
    public bool IsSafeHeld { get; private init; }

    /// <summary>How far the sources have derived. It decides whether a client's higher safe head may fall.</summary>
    public IReadOnlyList<SourceProgress> SourceProgress { get; private init; } = [];

    /// <inheritdoc cref="ForkChoiceContext.NeedsProof"/>
    public bool NeedsProof { get; private init; }

    /// <summary>The heads of the sources' majority, whether or not they are linked and proven.</summary>
    public (BlockId? Safe, BlockId? Finalized) Claimed { get; private init; }

    public FinalityWait FinalityWait { get; private init; }

    /// <summary>True if the sources have a safe head, and finality waits only for their next batch. That is no fault.</summary>
    public bool IsAwaitingBatch => FinalityWait == FinalityWait.LaterBatch && Claimed.Safe is not null;

    /// <summary>The lowest height that must be linked to the head for the sources' heads to count, or null.</summary>
    public ulong? ProofHeight { get; private init; }

    /// <summary>The block below which the finalized head is held, or null.</summary>
    public FinalityHold? Hold { get; private init; }

    public SourceDivergence Divergence { get; private init; } = new();

    /// <summary>The lowest rejected blocks. Their descendants are rejected too.</summary>
    public IReadOnlyList<BlockId> Rejected { get; private init; } = [];

    /// <summary>The rejected blocks for which clients returned INVALID.</summary>
    public IReadOnlyList<BlockId> Invalid { get; private init; } = [];

    /// <summary>The rejected blocks that interop has replaced.</summary>
    public IReadOnlyList<BlockId> Replaced { get; private init; } = [];

    /// <summary>The rejected block that keeps the head from advancing, because no other branch is being built; or null.</summary>
    public BlockId? Blocking { get; private init; }

    /// <summary>True while a block can be the head only if its ancestry is known.</summary>
    public bool RequiresAncestryCheck => Rejected.Count > 0;

    /// <summary>Candidates for the head whose ancestry must be fetched first, the best one first.</summary>
    internal IReadOnlyList<BlockId> Unresolved { get; private init; } = [];

    /// <summary>A block of another branch that is needed, with its ancestors, to decide about a reorg; or null.</summary>
    internal BlockId? BlockToFetch { get; private init; }

    /// <summary>The highest safe height that any source reports on the head's chain, or null.</summary>
    internal ulong? HighestReportedSafe { get; private init; }

    /// <summary>The faults of the sources' latest proofs, by source; null without a head.</summary>
    internal IReadOnlyDictionary<string, ProofFault>? ProofFaults { get; private init; }

    /// <summary>True while <see cref="Safe"/> follows the backfill of a reorg down to its fork point.</summary>
    internal bool IsSafeProvisional { get; private init; }

    internal SafeHeadHold? SafeHold { get; private init; }

    internal Instant? OpposedSince { get; private init; }

    internal Instant? DisagreedAt { get; private init; }

    internal BlockId? Abandoned { get; private init; }

    internal ObservedGrowth Growth { get; private init; } = new([], 0);

    internal ImmutableList<ObservedClaim> DelayedClaims { get; private init; } = [];

    internal OutdatedBranch? Outdated { get; private init; }

    public static ForkChoiceResult Compute(ForkChoiceContext context)
    {
        SourceBallots responding = context.Sources.WithReports(r => !SafeHeadRule.ContradictsFinalized(context, r));
        SourceBallots voting = SafeHeadRule.PreferSupernodes(context, responding);
        ReplacementRule replacements = new(context, responding);
        List<BlockId> replaced = replacements.FindReplaced();
        List<BlockId> invalid = InvalidBlockQuorum.FindInvalid(context, voting);
        BlockId[] rejected = [.. invalid.Union(replaced).Union(UnsafeHeadRule.FindOverruled(context, voting))];
        UnsafeHeadChoice choice = new UnsafeHeadRule(context, responding, voting, rejected).SelectHead();
        ForkChoiceResult result = new()
        {
            Head = choice.Head,
            Signed = choice.Signed,
            NeedsProof = context.NeedsProof,
            Rejected = choice.Abandoned is { } abandoned ? [.. rejected, abandoned] : rejected,
            Invalid = invalid,
            Replaced = replaced,
            Blocking = FindBlocking(context, rejected, choice.Head),
            Unresolved = choice.Unresolved,
            BlockToFetch = replacements.BlockToFetch ?? choice.BlockToFetch,
            OpposedSince = choice.OpposedSince,
            DisagreedAt = context.Previous.DisagreedAt,
            Abandoned = choice.Abandoned,
            SafeHold = context.Inputs.SafeHold,
            Outdated = context.Inputs.Outdated,
            DelayedClaims = context.Inputs.DelayedClaims,
        };
        if (choice.Head is not { } head) return result;
        SelectedChain chain = new(context, head, choice.Signed);
        result = result with { Outdated = OutdatedBranch.Track(context, responding, chain) };
        return result.WithSafeAndFinalized(context, chain, voting);
    }

    private ForkChoiceResult WithSafeAndFinalized(ForkChoiceContext context, SelectedChain chain, SourceBallots voting)
    {
        SafeHeadRule safeRule = new(context, chain);
        SourceBallots voters = safeRule.SelectVoters(voting);
        (BlockId? safe, bool hasMajority, bool isHeld) = safeRule.SelectSafe(voters);
        FinalityRule finalityRule = new(context, chain, voters, Outdated);
        FinalityChoice finality = finalityRule.SelectFinalized();
        return this with
        {
            Safe = safe is null || safe.Value.Number <= finality.Finalized?.Number ? finality.Finalized : safe,
            HasSafeMajority = hasMajority,
            IsSafeHeld = isHeld,
            IsSafeProvisional = safeRule.IsProvisional(safe),
            SafeHold = safeRule.TrackHold(voters, safe),
            SourceProgress = safeRule.MeasureProgress(),
            HighestReportedSafe = safeRule.FindHighestVote(voters),
            Finalized = finality.Finalized,
            FinalityWait = finality.Wait,
            Hold = finality.Hold,
            Growth = finality.Growth,
            DelayedClaims = finality.DelayedClaims,
            DisagreedAt = finality.DisagreedAt,
            Claimed = (FindClaimed(static r => r.Safe?.Id), FindClaimed(finalityRule.OfferOf)),
            ProofHeight = finalityRule.FindProofHeight(finality.Wait),
            ProofFaults = new SafeHeadProof(context, chain).FindFaults(),
            Divergence = SourceDivergence.Find(context, chain, voting, hasMajority ? safe : null),
        };

        BlockId? FindClaimed(Func<SourceHeads, BlockId?> blockOf) =>
            voters.FindMajorityBlock(r => chain.Excludes(blockOf(r)) ? null : blockOf(r), context.Ancestry);
    }

    private static BlockId? FindBlocking(ForkChoiceContext context, BlockId[] rejected, BlockId? head)
    {
        if (rejected.Length == 0) return null;
        BlockId? latest = context.Inputs.Signed.LastOrDefault()?.Tip.Id;
        AncestryIndex ancestry = context.Ancestry;
        BlockId? linked = rejected.Cast<BlockId?>().LastOrDefault(
            root => ancestry.Descends(root, head) || (latest?.Number >= head?.Number && ancestry.Descends(latest, root)));
        bool isTipUnlinked = latest?.Number > head?.Number && !ancestry.Descends(latest, head);
        if (linked is not null || !isTipUnlinked) return linked;

        // No peer fills a gap in a rejected branch, so one missed block would otherwise hide the cause of the wait.
        return rejected.Cast<BlockId?>().LastOrDefault(root => !ancestry.Diverge(latest, root) && !HasSequencerLeft(root));

        bool HasSequencerLeft(BlockId? root) =>
            context.Inputs.SignedTips.Any(tip => tip.Number >= root?.Number && ancestry.Descends(head, tip));
    }
}
