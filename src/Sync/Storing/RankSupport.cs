namespace OpSync.Sync.Storing;

/// <summary>Evidence that the linked blocks up to a height have a rank without the anchor that is being withdrawn.</summary>
internal sealed record RankSupport(ulong Number, TrustRank Rank)
{
    /// <summary>Returns the parts of a linked run that lose a rank, highest first, each with the rank that it keeps.</summary>
    /// <remarks>Trust flows from child to parent, so each block keeps the highest rank of the supports at or above it.</remarks>
    public static IEnumerable<(BlockRange Heights, TrustRank Rank)> FindLowered(
        BlockRange run, TrustRank withdrawn, IEnumerable<RankSupport> supports)
    {
        ulong top = run.Last;
        TrustRank kept = TrustRank.Caller;
        foreach (RankSupport support in supports.Where(s => s.Number >= run.First).OrderByDescending(static s => s.Number))
        {
            if (support.Rank <= kept) continue;
            if (support.Number < top) yield return (new BlockRange(support.Number + 1, top), kept);
            if (support.Rank >= withdrawn) yield break;
            top = Math.Min(top, support.Number);
            kept = support.Rank;
        }

        yield return (new BlockRange(run.First, top), kept);
    }
}
