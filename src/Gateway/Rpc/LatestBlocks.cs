using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Rpc;

/// <summary>The newest block of each chain, as callers see it.</summary>
/// <remarks>
/// <code>
/// stored:   1 2 3 4 5 . . 8      latest: 5, and 8 once 6 and 7 are there and link
/// </code>
/// New blocks can be stored from above to below. Whoever follows a chain by polling asks for each one up to the latest, and does
/// not get over one that is missing. Thread-safe.
/// </remarks>
internal sealed class LatestBlocks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>A gap that lasts longer is no matter of moments, and the newest block counts again.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<ulong, Told> _reported = [];

    /// <summary>The newest block of a chain; null if none is stored.</summary>
    public async Task<BlockId?> FindAsync(ulong chain)
    {
        IBlockReaderGrain reader = grains.GetReader(chain);
        if (await reader.GetHead() is not { } head) return null;
        if (_reported.TryGetValue(chain, out Told? reported) && head.Number > reported.Number)
        {
            BlockRun[] above = (await reader.GetRuns(new BlockRange(reported.Number, head.Number))).Runs;
            bool hasGap = above.Length > 1 && above[0].Range.First <= reported.Number;
            if (hasGap && (reported.GapSince is not { } since || time.GetElapsedTime(since) < GapMax))
            {
                _reported[chain] = new Told(reported.Number, reported.GapSince ?? time.GetTimestamp());
                return new BlockId(above[0].Range.Last, above[0].LastHash);
            }
        }

        _reported[chain] = new Told(head.Number, null);
        return head;
    }

    /// <param name="Number">Height up to which callers may have read.</param>
    /// <param name="GapSince">When a gap above it was first seen; null if there is none.</param>
    private sealed record Told(ulong Number, long? GapSince);
}
