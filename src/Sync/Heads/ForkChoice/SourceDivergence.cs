using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Relates the sources' safe block to the signed tip. ADR 10 draws the state machine.</summary>
/// <remarks>
/// <code>
/// ====|====C====|====|====|====L      L: the signed tip
///           \==D====|====S            S: the sources' safe block
/// </code>
/// </remarks>
/// <param name="CommonAncestor">C: the highest block that both are known to have.</param>
/// <param name="FirstDivergent">D: the lowest block of the sources that the sequencer is known not to have.</param>
/// <param name="Since">Height of the signed tip when the divergence was first seen; null while there is none.</param>
/// <param name="Confirmed">
/// Height of D once the sequencer has continued on its own branch. It is kept until both have the same block there, because a
/// restarted op-node reports a lower safe head and then derives the same branch again.
/// </param>
/// <param name="BlockToFetch">D, if its content is needed.</param>
public readonly record struct SourceDivergence(
    SourceRelation State, BlockId? CommonAncestor, BlockId? FirstDivergent, ulong? Since, ulong? Confirmed,
    BlockId? BlockToFetch = null)
{
    /// <summary>
    /// The lowest height known to differ, once a conflict has lasted long enough to be reported; otherwise null.
    /// </summary>
    public ulong? DisputedFrom => State == SourceRelation.Conflict && Confirmed is not null
        ? FirstDivergent?.Number ?? (CommonAncestor?.Number ?? 0) + 1 : null;

    /// <param name="source">The sources' safe block, or null.</param>
    /// <param name="signed">The signed branches without their invalid blocks, the highest first.</param>
    internal static SourceDivergence Find(ForkChoiceContext context, BlockId? source, (BlockId Tip, Instant At)[] signed)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        ChainSpec chain = context.Chain;
        if (signed is not [var (lead, leadAt), ..]) return default;
        (BlockId? common, BlockId? divergent) = FindForkPoint(inputs, ancestry, source, lead);
        SourceDivergence found = new(SourceRelation.Unverified, common, divergent, inputs.DivergedAt, inputs.Disputed);
        if (source is not { } safe) return found.Since is null ? found with { State = SourceRelation.Agreed } : found;

        // A lower signed branch counts unless the sequencer has left it.
        bool isSigning = context.IsSequencerSigning;
        Ancestry relation = signed.Any(s => (!isSigning || s.At >= leadAt) && ancestry.Descends(s.Tip, safe))
            ? Ancestry.SameBranch
            : ancestry.Relate(lead, safe, inputs.Quorum.Safe?.Id == safe ? inputs.Quorum.Witness : null);
        bool isResolved = found.Confirmed is { } height
            && (relation == Ancestry.SameBranch ? safe : common) is { } agreed && agreed.Number >= height;
        if (isResolved && relation != Ancestry.Unknown) found = found with { Confirmed = null };
        if (relation == Ancestry.SameBranch) return found with { State = SourceRelation.Agreed, Since = null };
        if (relation == Ancestry.Unknown && (isResolved || found is { Since: null, Confirmed: null }))
            return found with { Since = null };

        BlockId theirs = divergent ?? safe;
        ulong since = Math.Min(found.Since ?? lead.Number, lead.Number);
        BlockId? toFetch = null;
        if (context.Options.FollowsSourcesInConflict || IsReplacement(context, theirs, lead, out toFetch))
            return found with { State = SourceRelation.FollowingSources, Since = lead.Number, Confirmed = null };

        // Measured in signed blocks, so that neither silence nor a clock change confirms a conflict.
        bool isConfirmed = found.Confirmed is not null || (relation == Ancestry.Diverged
            && chain.TimeOf(lead.Number) - chain.TimeOf(since) >= ForkChoiceTimeouts.Default.SequencerSilence);
        bool wasFollowing = found.Since is null
            ? inputs.Replaced.Exists(r => ancestry.Descends(lead, r))
            : inputs.Replaced.Count > 0;   // a conflict would have cleared them
        return found with
        {
            State = !isConfirmed && (!isSigning || wasFollowing) ? SourceRelation.FollowingSources : SourceRelation.Conflict,
            Since = since,
            Confirmed = isConfirmed ? Math.Min(found.Confirmed ?? lead.Number, theirs.Number) : null,
            BlockToFetch = toFetch,
        };
    }

    /// <summary>
    /// Returns the height at which to query the sources: a bisection between C and D. Once the sources are above a silent
    /// sequencer, only the confirmed height can show that they were repaired.
    /// </summary>
    internal ulong? QueryHeight(BlockId? safe, BlockId? source, BlockId? lead)
    {
        bool isPast = source?.Number > lead?.Number;
        ulong high = (FirstDivergent ?? (isPast ? null : source))?.Number ?? 0;
        ulong low = (safe?.Number < high ? safe : CommonAncestor)?.Number ?? 0;
        return State == SourceRelation.Conflict && high > low + 1 ? low + ((high - low) / 2) : isPast ? Confirmed : null;
    }

    private static (BlockId? Common, BlockId? Divergent) FindForkPoint(
        ForkChoiceStore inputs, AncestryIndex ancestry, BlockId? source, BlockId lead)
    {
        BlockId? common = null;
        BlockId? divergent = null;
        foreach (BlockId block in inputs.SourceBlocks.Select(static b => b.Id).TakeWhile(b => b.Number <= lead.Number))
        {
            if (ancestry.Relate(source, block) == Ancestry.Diverged) continue;   // the sources have left it
            Ancestry relation = ancestry.Relate(lead, block);
            if (relation == Ancestry.SameBranch)
            {
                common = block;
                divergent = null;
            }
            else if (relation == Ancestry.Diverged)
            {
                divergent ??= block;
            }
        }

        return (common, divergent);
    }

    /// <summary>
    /// True if an op-supernode has replaced a signed block that has an executing message with a deposit-only block. Deposits
    /// alone prove nothing: since Holocene, op-node builds such a block whenever its client rejects a transaction.
    /// </summary>
    private static bool IsReplacement(ForkChoiceContext context, BlockId source, BlockId lead, out BlockId? toFetch)
    {
        AncestryIndex ancestry = context.Ancestry;
        ChainSpec chain = context.Chain;
        toFetch = null;
        if (!context.Inputs.IsSupernode || chain.ForkAt(chain.TimestampOf(source.Number)) < Fork.Lagoon
            || chain.TimeOf(lead.Number) - chain.TimeOf(source.Number) >= ForkChoiceTimeouts.Default.SequencerAbsence)
        {
            return false;
        }

        // Gaps above a replaced block are not backfilled, so the links from the tip may be incomplete.
        if (ancestry.Relate(lead, source) == Ancestry.Unknown && context.Inputs.Replaced is [.., var replaced]) lead = replaced;
        return IsReplacementBelow(context, source, lead, out toFetch);
    }

    private static bool IsReplacementBelow(ForkChoiceContext context, BlockId source, BlockId lead, out BlockId? toFetch)
    {
        AncestryIndex ancestry = context.Ancestry;
        toFetch = null;
        ulong height = Math.Min(source.Number, lead.Number);
        BlockId theirs = ancestry.AncestorAt(source, height);
        BlockId signed = ancestry.AncestorAt(lead, height);
        for (; height > 0 && theirs.Number == height && signed.Number == height && theirs != signed; height--)
        {
            BlockId below = ancestry.AncestorAt(theirs, height - 1);
            BlockId other = ancestry.AncestorAt(signed, height - 1);
            if (below == other)
            {
                if (ancestry.ContentOf(signed) != BlockContent.ExecutingMessage) return false;
                BlockContent content = ancestry.ContentOf(theirs);
                if (content == BlockContent.Unknown) toFetch = theirs;
                return content == BlockContent.Deposits;
            }

            theirs = below;
            signed = other;
        }

        // The fork point is not known yet: continue down the sources' branch, or below a gap in the signed one. Peers that
        // have applied the replacement cannot fill that gap.
        if (theirs.Number > height) toFetch = theirs;
        return toFetch is null && signed.Number > height
            && context.Inputs.Signed.Where(s => s.Tip.Id.Number <= height).MaxBy(static s => s.Tip.Id.Number) is { } lower
            && IsReplacementBelow(context, theirs, lower.Tip.Id, out toFetch);
    }
}

/// <summary>The relation between the trusted sources and the sequencer.</summary>
public enum SourceRelation
{
    /// <summary>Both are on one branch, or one of them is absent.</summary>
    Agreed,

    /// <summary>The blocks between the signed tip and the sources' safe block are missing.</summary>
    Unverified,

    /// <summary>They have diverged. The unsafe head follows the sequencer; safe and finalized stay at the ancestor.</summary>
    Conflict,

    /// <summary>They have diverged, and there is a second piece of evidence for the sources' branch.</summary>
    FollowingSources,
}
