namespace OpSync.Cli.Blocks;

/// <summary>Finds what is missing between stored blocks.</summary>
internal static class Gaps
{
    public const string EmptyStoreNote = "No blocks are stored, so no gap can be found. 'opsync sync' fetches a range.";

    /// <summary>
    /// Returns the gaps between runs of stored blocks, in ascending order. Heights above the highest run are unknown and not
    /// reported.
    /// </summary>
    /// <param name="first">Lowest height of interest; null for the lowest stored height.</param>
    /// <param name="genesis">
    /// Height of the genesis block, if known. It is fetched on demand, so an isolated genesis block does not start a gap.
    /// </param>
    public static IReadOnlyList<BlockRange> Between(IEnumerable<BlockRange> stored, ulong? first, ulong? genesis = null)
    {
        List<BlockRange> gaps = [];
        ulong? next = first;
        foreach (BlockRange run in stored)
        {
            if (next is null && run.Count == 1 && run.First == genesis) continue;
            if (next < run.First) gaps.Add(new BlockRange(next.Value, run.First - 1));
            next = Math.Max(next ?? 0, run.Last + 1);
        }

        return gaps;
    }
}
