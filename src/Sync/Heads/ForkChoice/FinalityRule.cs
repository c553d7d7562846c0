using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>
/// Decides which block is finalized. A client cannot recover from a wrong finalized block, so the sources' report is not enough.
/// </summary>
/// <remarks>
/// <code>
/// the sources report F   ====F====|====S
/// with gossip            ====F====|====|====L    the recent signed tip L descends from F
/// without gossip         ====F====|====S         the safe block S is above F, and no client rejects F or an ancestor
/// </code>
/// </remarks>
internal static class FinalityRule
{
    /// <param name="lead">The signed tip, or null.</param>
    /// <param name="hold">The lowest unsigned block that a client rejects, or null.</param>
    public static BlockId? Compute(ForkChoiceContext context, BlockId? lead, SourceDivergence divergence, FinalityHold? hold)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        BlockId? previous = inputs.Finalized?.Id;
        if (inputs.Quorum.Finalized?.Id is not { } final || divergence.State == SourceRelation.FollowingSources) return previous;
        if (divergence.State == SourceRelation.Conflict)
        {
            if (divergence.CommonAncestor is not { } common || ancestry.Relate(final, common) != Ancestry.SameBranch)
                return previous;
            if (common.Number < final.Number) final = common;
        }
        else if (divergence.Since is not null)
        {
            return previous;
        }

        if (hold is { Block.Number: var rejected } && rejected <= final.Number)
        {
            final = ancestry.AncestorAt(final, rejected - 1);
            if (final.Number >= rejected) return previous;
        }

        return Extends(context, final, previous) && IsConfirmed(context, final, lead, divergence) ? final : previous;
    }

    /// <summary>Finds the lowest block of the sources' chain that a client rejects and that no signature covers.</summary>
    public static FinalityHold? FindHold(ForkChoiceContext context)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        if (inputs.Safe?.Id is not { } safe) return null;
        ulong finalized = inputs.Finalized?.Id.Number ?? 0;
        IEnumerable<FinalityHold?> holds =
            from client in inputs.Clients.Values
            where client.Status is not { IsKept: true, Executed: null }   // from an older release: it could never be cleared
            from block in client.Invalid.Select(static i => i.Block).Concat(client.Retracted ?? [])
            where block.Number > finalized && block.Number <= safe.Number && ancestry.Relate(safe, block) != Ancestry.Diverged
                && !client.HasExecuted(block, ancestry) && !inputs.Signed.Exists(s => Covers(s.Tip.Id, block))
            orderby block.Number, client.Status.Node
            select (FinalityHold?)new FinalityHold(block, client.Status.Node);
        return holds.FirstOrDefault();

        // Unknown ancestry is enough while finality requires a signed descendant anyway.
        bool Covers(BlockId tip, BlockId block) => tip.Number >= block.Number && ancestry.Relate(tip, block) switch
        {
            Ancestry.SameBranch => true,
            Ancestry.Unknown => context.IsSignatureExpected,
            _ => false,
        };
    }

    /// <summary>The finalized head never decreases or leaves its branch. Stored blocks must prove that.</summary>
    private static bool Extends(ForkChoiceContext context, BlockId final, BlockId? previous) =>
        previous is not { } before || (final.Number > before.Number && context.Ancestry.Relate(final, before) switch
        {
            Ancestry.SameBranch => true,
            Ancestry.Unknown => before.Number < context.From,
            _ => false,
        });

    private static bool IsConfirmed(ForkChoiceContext context, BlockId final, BlockId? lead, SourceDivergence divergence)
    {
        ForkChoiceStore inputs = context.Inputs;
        AncestryIndex ancestry = context.Ancestry;
        if (final == context.Chain.Genesis) return true;
        if (ancestry.Relate(lead, final) == Ancestry.Diverged) return false;
        if (!context.IsSignatureExpected)
        {
            return divergence.State == SourceRelation.Conflict
                || (inputs.Quorum.Safe?.Id is { } safe && safe.Number > final.Number && IsAncestorOf(safe));
        }

        return lead is { } tip && tip.Number >= final.Number && inputs.IsRecent(context.Chain.TimeOf(tip.Number), context.Now)
            && IsAncestorOf(tip);

        // Below the stored blocks there are no links. There, a higher block of the same report stands in.
        bool IsAncestorOf(BlockId top) => ancestry.Descends(top, final) || (final.Number < context.From
            && (ancestry.Relate(top, final, inputs.Quorum.Safe?.Id) == Ancestry.SameBranch
                || ancestry.Relate(top, final, inputs.Quorum.Witness) == Ancestry.SameBranch));
    }
}
