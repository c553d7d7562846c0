using OpSync.Codec.Primitives;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Tests which headers are requested next, for a range that starts at 100 with an anchor at 20,000.</summary>
public sealed class HeaderSyncCursorTests
{
    private const ulong Top = 20_000, First = 100;

    /// <summary>Headers are known down to the tail height, and the range needs the block at the cursor height.</summary>
    [Theory]
    [InlineData(20_000, 20_000, 20_000, 1_024)]   // starting at the anchor
    [InlineData(18_976, 20_000, 18_976, 1_024)]
    [InlineData(3_617, 20_000, 3_617, 1_024)]
    [InlineData(3_616, 20_000, 0, 0)]             // far enough ahead
    [InlineData(3_616, 19_999, 3_616, 1_024)]
    [InlineData(18_976, 5_000, 5_000, 1_024)]     // the range overtook the headers
    [InlineData(600, 700, 600, 500)]              // the last batch; each header has its parent's hash
    [InlineData(101, 700, 101, 1)]
    [InlineData(100, 700, 0, 0)]
    [InlineData(5_000, 100, 0, 0)]
    public void Next_headers_are_requested_by_their_known_hash(ulong tail, ulong cursor, ulong from, int count)
    {
        HeaderSyncCursor headers = new(IdAt(Top), First, []);
        Take(headers, Top, tail);
        (BlockId, int)? expected = count == 0 ? null : (IdAt(from), count);
        Assert.Equal(expected, headers.Next(IdAt(cursor)));
    }

    /// <summary>
    /// The store has a contiguous run from this chain or another one. Headers are known down to the tail height.
    /// </summary>
    [Theory]
    [InlineData(10_000, 19_500, 0, 19_000, 9_999)]    // the headers verify the top of the run
    [InlineData(10_000, 19_500, 0, 19_500, 9_999)]
    [InlineData(10_000, 19_500, 0, 19_501, 19_501)]   // not yet
    [InlineData(10_000, 19_500, 0, 9_000, 9_000)]     // the headers already extend below the run
    [InlineData(10_000, 19_500, 1, 19_000, 19_000)]   // another chain
    [InlineData(50, 19_500, 0, 19_000, 0)]            // the run extends below the range
    public void Header_requests_skip_a_stored_run_once_fetched_headers_verify_its_highest_block(
        ulong low, ulong high, ulong fork, ulong tail, ulong from)
    {
        HeaderSyncCursor headers = new(IdAt(Top), First, [TestChain.Island(low, high, fork)]);
        Take(headers, Top, tail);
        BlockId? expected = from == 0 ? null : IdAt(from);
        Assert.Equal(expected, headers.Next(IdAt(Math.Max(from, First) + 1))?.From);
    }

    [Fact]
    public void Adjacent_stored_runs_are_skipped_together()
    {
        HeaderSyncCursor headers = new(IdAt(Top), First, [TestChain.Island(10_000, 11_999), TestChain.Island(12_000, 19_500)]);
        Take(headers, Top, 19_400);
        Assert.Equal<(BlockId, int)?>((IdAt(9_999), HeaderSyncCursor.CountMax), headers.Next(IdAt(10_500)));
    }

    private static BlockId IdAt(ulong number) => new(number, TestChain.Hash(number));

    private static void Take(HeaderSyncCursor headers, ulong top, ulong tail)
    {
        if (tail == top) return;
        headers.MoveTo(top, [.. Enumerable.Range(0, (int)(top - tail) + 1).Select(i => TestChain.Hash(top - (ulong)i))]);
    }
}
