using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>A chain's runs, with the logic for merging in a rescanned window.</summary>
/// <remarks>
/// <code>
/// known    [10 .......... 50]          [70 ... 90]
/// window                 [49 .. 71]                    heights 50 to 70 have changed
/// present                [49]  [60 ... 71]             the current rows
/// after    [10 .......... 49]  [60 ......... 90]
/// </code>
/// A window includes one unchanged height on each side of the change. Where it cuts a known run, the blocks on both sides of the
/// cut therefore still link, and the row inside the window provides the hash at the boundary.
/// </remarks>
/// <param name="runs">Ascending and non-overlapping.</param>
internal sealed class RunMap(List<StoredRun> runs)
{
    /// <summary>The runs, ascending and non-overlapping.</summary>
    public IReadOnlyList<StoredRun> Runs => runs;

    /// <summary>Replaces the known runs in a window with the current ones.</summary>
    /// <param name="window">Heights outside it are unchanged, or will be rescanned.</param>
    /// <param name="present">The window's runs, ascending.</param>
    public void Replace(BlockRange window, IReadOnlyList<StoredRun> present)
    {
        int start = runs.FindIndex(r => r.Range.Last >= window.First);
        if (start < 0) start = runs.Count;
        int end = start;
        while (end < runs.Count && runs[end].Range.First <= window.Last) end++;

        List<StoredRun> parts = [];
        if (start < end && runs[start] is var lowest && lowest.Range.First < window.First)
        {
            Hash32 hash = present.Count > 0 ? present[0].FirstParent : default;
            parts.Add(lowest with { Range = new BlockRange(lowest.Range.First, window.First - 1), LastHash = hash });
        }

        foreach (StoredRun run in present) Add(run);
        if (start < end && runs[end - 1] is var highest && highest.Range.Last > window.Last)
        {
            Hash32 parent = present.Count > 0 ? present[^1].LastHash : default;
            Add(highest with { Range = new BlockRange(window.Last + 1, highest.Range.Last), FirstParent = parent });
        }

        runs.RemoveRange(start, end - start);
        runs.InsertRange(start, parts);

        void Add(StoredRun run)
        {
            if (parts is [.., var below] && below.LinksTo(run) && (below.Rank, below.Blocks) == (run.Rank, run.Blocks))
                parts[^1] = below with { Range = new BlockRange(below.Range.First, run.Range.Last), LastHash = run.LastHash };
            else
                parts.Add(run);
        }
    }

    /// <summary>Returns the runs in a range, clipped to it.</summary>
    /// <param name="ends">Hash and parent hash of the blocks at both ends, if they exist.</param>
    public List<StoredRun> Clip(BlockRange part, IReadOnlyDictionary<ulong, (Hash32 Hash, Hash32 Parent)> ends)
    {
        List<StoredRun> clipped = [];
        foreach (StoredRun run in runs.Where(r => r.Range.Overlaps(part)))
        {
            Hash32 lastHash = run.LastHash;
            Hash32 firstParent = run.FirstParent;
            // A partition that was just dropped has no rows, even in an older snapshot.
            if (run.Range.Contains(part.First))
            {
                if (!ends.TryGetValue(part.First, out (Hash32 Hash, Hash32 Parent) first)) continue;
                firstParent = first.Parent;
            }

            if (run.Range.Contains(part.Last))
            {
                if (!ends.TryGetValue(part.Last, out (Hash32 Hash, Hash32 Parent) last)) continue;
                lastHash = last.Hash;
            }

            BlockRange range = new(Math.Max(run.Range.First, part.First), Math.Min(run.Range.Last, part.Last));
            clipped.Add(run with { Range = range, LastHash = lastHash, FirstParent = firstParent });
        }

        return clipped;
    }
}
