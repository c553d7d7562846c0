using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Which block clients are told as final. Who once heard of a dead block as final never comes back, so the sources' word
/// is not enough: a witness has to build on it.</summary>
/// <remarks>
/// <code>
/// the sources call F final    ====F====|====S
/// the sequencer still signs   ====F====|====|====L    L descends from F, link by link: F is final
/// nobody signs, or is heard   ====F====|====S         S is safe above F, so L1 has what builds on F: F is final
/// </code>
/// </remarks>
internal static class Finality
{
    /// <summary>After so long a silence the sequencer counts for nothing: probably somebody else signs now.</summary>
    public static readonly TimeSpan Ceased = TimeSpan.FromHours(3);

    /// <summary>A first signature is waited for so long.</summary>
    private static readonly TimeSpan NeverHeard = TimeSpan.FromMinutes(10);

    /// <summary>An older block of the sequencer proves nothing, whenever it was heard: it may have left that since.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(30);

    /// <param name="lead">The sequencer's newest block, or null.</param>
    /// <param name="from">Blocks below this height are not kept. Nobody gets them, so there the word of the sources will
    /// do.</param>
    public static BlockId? Of(
        Evidence evidence, Ancestry tree, ChainSpec chain, ChainFollowing following, Instant now, BlockId? lead,
        Parting parting, bool isUnheard, ulong from)
    {
        BlockId? before = evidence.Final?.Id, safe = evidence.Word.Safe?.Id;
        if (evidence.Word.Finalized?.Id is not { } final) return before;
        if (parting.IsDispute)
        {
            if (parting.Shared is not { } shared || !tree.Descends(final, shared)) return before;
            final = shared;
        }

        // It never goes back, and never leaves its branch. Where the blocks between both are kept, they have to prove that.
        if (before is { } b && (final.Number <= b.Number || !(tree.AreKin(final, b) ?? b.Number < from))) return before;
        if (parting.IsDispute || final == chain.Genesis) return final;
        if (parting.IsApart || (lead is { } l && tree.AreKin(l, final) == false)) return before;

        bool isAwaited = following is not { Signer: null, L1: null };
        bool areAlone = isUnheard
            || now - evidence.SpokeAt >= (evidence.HasSpoken ? Ceased : isAwaited ? NeverHeard : TimeSpan.Zero);
        if (!areAlone && (lead is not { } signed || now.TimeOfDay(evidence.ClockSet) - chain.TimeOf(signed.Number) > Fresh))
            return before;
        BlockId? witness = areAlone ? safe : lead;
        if (witness is not { } builds || builds.Number < final.Number + (areAlone ? 1UL : 0)) return before;
        bool isProven = tree.AreKin(builds, final)
            ?? (final.Number < from && safe is { } s && s.Number >= final.Number && tree.Descends(builds, s));
        return isProven ? final : before;
    }
}
