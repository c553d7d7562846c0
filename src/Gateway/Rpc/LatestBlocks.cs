using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Rpc;

/// <summary>Determines the latest block of each chain as reported to callers.</summary>
/// <remarks>
/// <code>
/// stored:   1 2 3 4 5 . . 8      latest: 5, then 8 once 6 and 7 are stored and linked
/// </code>
/// New blocks can be stored in descending order. Polling clients request every block up to the latest and get stuck on a missing
/// one. Thread-safe.
/// </remarks>
internal sealed class LatestBlocks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>If a gap lasts longer than this, the highest stored block is reported regardless.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<ulong, ReportedHeight> _reported = [];

    /// <summary>The newest block of a chain; null if none is stored.</summary>
    public async Task<BlockId?> FindAsync(ulong chain)
    {
        IBlockReaderGrain reader = grains.GetReader(chain);
        if (await reader.GetHead() is not { } head) return null;
        if (_reported.TryGetValue(chain, out ReportedHeight? reported) && head.Number > reported.Number)
        {
            BlockRun[] above = (await reader.GetRuns(new BlockRange(reported.Number, head.Number))).Runs;
            bool hasGap = above.Length > 1 && above[0].Range.First <= reported.Number;
            if (hasGap && (reported.GapSince is not { } since || time.GetElapsedTime(since) < GapMax))
            {
                _reported[chain] = new ReportedHeight(reported.Number, reported.GapSince ?? time.GetTimestamp());
                return new BlockId(above[0].Range.Last, above[0].LastHash);
            }
        }

        _reported[chain] = new ReportedHeight(head.Number, null);
        return head;
    }

    /// <param name="Number">Height up to which callers may have read.</param>
    /// <param name="GapSince">When a gap above it was first seen; null if there is none.</param>
    private sealed record ReportedHeight(ulong Number, long? GapSince);
}
