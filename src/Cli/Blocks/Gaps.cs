namespace OpSync.Cli.Blocks;

/// <summary>Finds what is missing between stored blocks.</summary>
internal static class Gaps
{
    /// <summary>The heights between runs of stored blocks, ascending. Above the highest run nobody knows what there is.</summary>
    /// <param name="first">Lowest height that is wanted; null for the lowest that is stored.</param>
    /// <param name="genesis">Height of the genesis block, if it is known. It is fetched for whoever asks for it. So where it
    /// stands alone, nobody wants the chain above it.</param>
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
