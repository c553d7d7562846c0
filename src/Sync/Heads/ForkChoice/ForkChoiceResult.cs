using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>The heads that follow from the inputs. <see cref="Compute"/> is a pure function; ADR 10 has its rules.</summary>
/// <remarks>
/// <code>
/// ====F====|====|====|==S==|====|====|==H       The head is the highest trusted block that descends from the safe block and
///                   \                           from no rejected one. Rejected are blocks that clients found invalid, and
///                    \==R==|====|====|====|     signed blocks that the sources' branch has replaced.
/// </code>
/// </remarks>
public sealed record ForkChoiceResult
{
    /// <summary>The unsafe head; null if no block is known.</summary>
    public BlockId? Head { get; private init; }

    public BlockId? Safe { get; private init; }

    public BlockId? Finalized { get; private init; }

    /// <summary>The highest valid signed block. Null after hours without a signature, unless there is a conflict.</summary>
    public BlockId? Signed { get; private init; }

    public SourceDivergence Divergence { get; private init; }

    /// <summary>The block below which the finalized head is held, or null.</summary>
    public FinalityHold? Hold { get; private init; }

    /// <summary>The sources' safe block if it contradicts the finalized head; otherwise null.</summary>
    public BlockId? ConflictingSafe { get; private init; }

    /// <summary>The lowest rejected blocks. Their descendants are rejected too.</summary>
    public IReadOnlyList<BlockId> Rejected { get; private init; } = [];

    /// <summary>The rejected blocks that the sources' branch has replaced.</summary>
    public IReadOnlyList<BlockId> Replaced { get; private init; } = [];

    /// <summary>Candidates for the head whose ancestry must be fetched first, the best one first.</summary>
    public IReadOnlyList<BlockId> Unresolved { get; private init; } = [];

    /// <summary>True while a block is rejected, or a signed branch does not descend from the safe block.</summary>
    public bool RequiresAncestryCheck { get; private init; }

    /// <summary>Height at which to query the sources for their block, or null.</summary>
    public ulong? QueryHeight { get; private init; }

    public static ForkChoiceResult Compute(ForkChoiceContext context)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        BlockId? final = inputs.Finalized?.Id;
        bool isContradicted = ancestry.Relate(inputs.Safe?.Id, final) == Ancestry.Diverged;
        BlockId? source = isContradicted ? null : inputs.Safe?.Id;
        List<BlockId> rejected = InvalidBlockQuorum.Find(inputs, ancestry, Higher(final, source), context.Now);

        // Replaced blocks still count here: only they can show that the sequencer continues on its own branch.
        (BlockId Tip, Instant At)[] signed =
        [
            .. from branch in inputs.Signed
               let tip = HighestValidAncestor(branch.Tip.Id, rejected, ancestry)
               where tip is not null
               orderby tip.Value.Number descending, branch.ReceivedAt
               select (tip.Value, branch.ReceivedAt),
        ];
        SourceDivergence divergence = SourceDivergence.Find(context, source, signed);
        bool isConflict = divergence.State == SourceRelation.Conflict;

        // Silence does not end a confirmed conflict, or the sources' branch would be finalized.
        if (context.IsSequencerAbsent && !isConflict)
        {
            signed = [];
            divergence = default(SourceDivergence) with { Confirmed = divergence.Confirmed };
        }

        BlockId? lead = signed is [var (highest, _), ..] ? highest : null;

        // An unverified safe block waits for the backfill, unless it is below the stored blocks and can never be verified.
        bool isWaiting = divergence.State == SourceRelation.Unverified && context.IsSequencerSigning
            && source is { } reported && reported.Number >= context.From;
        BlockId? safe = isConflict || isWaiting || isContradicted
            ? Higher(divergence.CommonAncestor, RetainedSafe(context, isConflict, lead))
            : source;
        List<BlockId> replaced = isConflict ? [] : FindReplaced(context, isWaiting ? null : source, divergence.State);
        rejected.AddRange(replaced);

        FinalityHold? hold = FinalityRule.FindHold(context);
        final = FinalityRule.Compute(context, lead, divergence, hold);
        safe = Higher(final, safe);
        bool requiresAncestryCheck = rejected.Count > 0 || (!isConflict && safe is { } s
            && signed.Any(b => b.Tip.Number > s.Number && ancestry.Relate(b.Tip, s) == Ancestry.Diverged));

        HeadCandidates candidates = new(ancestry, safe, rejected, requiresAncestryCheck, context.From);
        foreach (SignedBranch branch in inputs.Signed.OrderBy(static s => s.ReceivedAt)) candidates.Add(branch.Tip.Id);
        if (!isConflict && divergence.Confirmed is null) candidates.Add(inputs.Unsafe?.Id);
        candidates.Add(inputs.AdminTarget?.Id);
        candidates.Add(safe);
        (BlockId? head, List<BlockId> unresolved) = candidates.Choose(context.CanonicalHead);
        return new ForkChoiceResult
        {
            Head = head,
            Safe = safe,
            Finalized = final,
            Signed = lead,
            Divergence = divergence,
            Hold = hold,
            ConflictingSafe = isContradicted ? inputs.Safe?.Id : null,
            Rejected = rejected,
            Replaced = replaced,
            Unresolved = unresolved,
            RequiresAncestryCheck = requiresAncestryCheck,
            QueryHeight = divergence.QueryHeight(safe, source, inputs.HighestSigned),
        };
    }

    /// <summary>Returns the higher block; the first one if both have the same height.</summary>
    private static BlockId? Higher(BlockId? first, BlockId? second) =>
        first is { } a && second is { } b ? (b.Number > a.Number ? b : a) : first ?? second;

    /// <summary>
    /// Returns the previous safe head, unless the sequencer has left it or it may be on the sources' side of a conflict. One that
    /// a signature covers always stays: a report that contradicts it may come from an outdated node behind a load balancer.
    /// </summary>
    private static BlockId? RetainedSafe(ForkChoiceContext context, bool isConflict, BlockId? lead)
    {
        if (context.PreviousSafe is not { } previous || context.Ancestry.Relate(lead, previous) == Ancestry.Diverged) return null;
        bool mayBeUnsigned = previous.Number > lead?.Number || context.Inputs.Replaced.Count > 0;
        return isConflict && mayBeUnsigned && !context.Ancestry.Descends(lead, previous) ? null : previous;
    }

    /// <summary>Returns the highest ancestor of a block that descends from no rejected one; null if it is not known.</summary>
    private static BlockId? HighestValidAncestor(BlockId block, List<BlockId> rejected, AncestryIndex ancestry)
    {
        foreach (BlockId root in rejected.OrderByDescending(static w => w.Number))
        {
            if (!ancestry.Descends(block, root)) continue;
            block = ancestry.AncestorAt(root, root.Number - Math.Min(1, root.Number));
            if (block == root) return null;
        }

        return block;
    }

    /// <summary>
    /// Returns the signed blocks at the height of the sources' safe block that differ from it. They stay rejected when the safe
    /// head decreases, as it does after each restart of op-node, until the sources build on them.
    /// </summary>
    private static List<BlockId> FindReplaced(ForkChoiceContext context, BlockId? source, SourceRelation state)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        List<BlockId> replaced =
            [.. inputs.Replaced.Where(r => !ancestry.Descends(source, r) && !ancestry.Descends(inputs.Quorum.Witness, r))];

        // A safe block that may contradict the finalized head rejects nothing.
        if (source is not { } safe
            || (inputs.Finalized?.Id is { } final && final.Number >= context.From && !ancestry.Descends(safe, final)))
        {
            return replaced;
        }

        // During an L1 reorg the sequencer rebuilds its chain before the sources report it. Rejecting that branch would stall the
        // head until the next batch, so only branches that the sequencer has left are rejected without further evidence.
        Instant? agreedAt = inputs.Signed.Where(s => ancestry.Descends(s.Tip.Id, safe))
            .Select(static s => (Instant?)s.ReceivedAt).Max();
        foreach ((BlockId tip, Instant at) in inputs.Signed.Select(static s => (s.Tip.Id, s.ReceivedAt)))
        {
            bool isLeft = state == SourceRelation.FollowingSources || at < agreedAt;
            if (!isLeft || tip.Number < safe.Number || ancestry.Relate(tip, safe) != Ancestry.Diverged) continue;
            BlockId lowest = ancestry.AncestorAt(tip, safe.Number);
            if (!replaced.Exists(r => ancestry.Descends(lowest, r))) replaced.Add(lowest);
        }

        return replaced;
    }
}
