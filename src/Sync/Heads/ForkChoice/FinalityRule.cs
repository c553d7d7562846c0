using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Which block clients are told as final. Who once heard of a dead block as final never comes back, so the sources' word
/// is not enough: a witness has to build on it.</summary>
/// <remarks>
/// <code>
/// the sources call F final    ====F====|====S
/// the sequencer still signs   ====F====|====|====L    L descends from F, link by link: F is final
/// nobody signs, or is heard   ====F====|====S         S is safe above F, so L1 has what builds on F: F is final
/// </code>
/// </remarks>
internal static class FinalityRule
{
    /// <summary>After so long a silence the sequencer counts for nothing: probably somebody else signs now.</summary>
    public static readonly TimeSpan SequencerTimeout = TimeSpan.FromHours(3);

    /// <summary>A first signature is waited for so long.</summary>
    private static readonly TimeSpan FirstSignatureTimeout = TimeSpan.FromMinutes(10);

    /// <summary>An older block of the sequencer proves nothing, whenever it was heard: it may have left that since.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(30);

    /// <param name="lead">The sequencer's newest block, or null.</param>
    /// <param name="from">Blocks below this height are not kept. Nobody gets them, so there the word of the sources will
    /// do.</param>
    public static BlockId? Compute(
        ForkChoiceStore inputs, AncestryIndex ancestry, ChainSpec chain, FollowOptions following, Instant now, BlockId? lead,
        SourceDivergence divergence, bool isGossipUnavailable, ulong from)
    {
        BlockId? before = inputs.Finalized?.Id, safe = inputs.Quorum.Safe?.Id;
        if (inputs.Quorum.Finalized?.Id is not { } final) return before;
        if (divergence.IsDispute)
        {
            if (divergence.CommonAncestor is not { } shared || !ancestry.Descends(final, shared)) return before;
            final = shared;
        }

        // It never goes back, and never leaves its branch. Where the blocks between both are kept, they have to prove that.
        if (before is { } b && (final.Number <= b.Number || !(ancestry.AreOnSameBranch(final, b) ?? b.Number < from)))
            return before;
        if (divergence.IsDispute || final == chain.Genesis) return final;
        if (divergence.IsDiverged || (lead is { } l && ancestry.AreOnSameBranch(l, final) == false)) return before;

        bool isAwaited = following is not { Signer: null, L1: null };
        bool sourcesOnly = isGossipUnavailable
            || now - inputs.LastSignedAt >= (inputs.HasSeenSignature ? SequencerTimeout
                : isAwaited ? FirstSignatureTimeout
                : TimeSpan.Zero);
        if (!sourcesOnly
            && (lead is not { } signed || now.TimeOfDay(inputs.ClockAdjustment) - chain.TimeOf(signed.Number) > Fresh))
            return before;
        BlockId? descendant = sourcesOnly ? safe : lead;
        if (descendant is not { } confirming || confirming.Number < final.Number + (sourcesOnly ? 1UL : 0)) return before;
        bool isProven = ancestry.AreOnSameBranch(confirming, final)
            ?? (final.Number < from && safe is { } s && s.Number >= final.Number && ancestry.Descends(confirming, s));
        return isProven ? final : before;
    }
}
