using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Keeps unfinalized blocks from being pruned, because fork choice would fetch them again for a proof.</summary>
internal static class ProofRetentionHold
{
    /// <summary>Limit in sequencing windows, so that stalled finality cannot fill the disk.</summary>
    private const int WindowsMax = 2;

    /// <summary>Returns the lowest height that a current or later proof needs; null if none needs blocks.</summary>
    public static ulong? FindHeight(ChainSpec chain, ChainHeads heads, bool hasSources) =>
        new[] { hasSources ? FindFinalityHeight(chain, heads) : null, heads.DemandedHeight }.Min();

    private static ulong? FindFinalityHeight(ChainSpec chain, ChainHeads heads)
    {
        if (heads.ForkChoice is { NeedsProof: false } choice) return choice.ProofHeight;
        if (heads.Unsafe?.Id.Number is not { } tip) return null;
        TimeSpan ageMax = TimeSpan.FromSeconds(WindowsMax * chain.SequencingWindow * SequencingWindows.EthereumBlockSeconds);
        ulong oldest = tip - Math.Min(tip, chain.BlocksIn(ageMax, tip));
        ulong unfinalized = Math.Max(oldest, heads.Finalized?.Id.Number ?? 0);

        // The proof for a source that is catching up may reach deeper. It has its own limit.
        return Math.Min(unfinalized, heads.ForkChoice?.ProofHeight ?? ulong.MaxValue);
    }
}
