using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Consecutive heights whose canonical blocks are linked and share a rank, with the same number of blocks at each height.
/// </summary>
/// <param name="Blocks">Blocks stored at each height, canonical or not.</param>
/// <param name="LastHash">Hash of the highest block.</param>
/// <param name="FirstParent">Parent hash of the lowest block.</param>
internal readonly record struct StoredRun(BlockRange Range, TrustRank Rank, int Blocks, Hash32 LastHash, Hash32 FirstParent)
{
    /// <summary>True if another run starts directly above this one and links to it.</summary>
    public bool LinksTo(StoredRun next) => Range.Last + 1 == next.Range.First && LastHash == next.FirstParent;

    /// <summary>Maximal linked spans of runs that have a rank, ascending.</summary>
    /// <param name="runs">Ascending.</param>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    public static List<BlockRun> Join(IEnumerable<StoredRun> runs, TrustRank rankMin)
    {
        List<BlockRun> joined = [];
        StoredRun? last = null;
        foreach (StoredRun run in runs.Where(r => r.Rank >= rankMin))
        {
            ulong first = run.Range.First;
            Hash32 firstParent = run.FirstParent;
            if (last is { } below && below.LinksTo(run))
            {
                first = joined[^1].Range.First;
                firstParent = joined[^1].FirstParentHash;
                joined.RemoveAt(joined.Count - 1);
            }

            joined.Add(new BlockRun(new BlockRange(first, run.Range.Last), run.LastHash, firstParent));
            last = run;
        }

        return joined;
    }
}
