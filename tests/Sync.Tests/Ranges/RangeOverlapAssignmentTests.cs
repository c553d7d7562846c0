using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Tests which range fetches shared heights, based on the order in which the ranges were opened.</summary>
public sealed class RangeOverlapAssignmentTests
{
    private const string Chain = "chain", Caller = "caller";

    /// <summary>
    /// Arguments: the ranges, earliest first (ID, heights, anchor origin, priority); the heights each range leaves to others; and
    /// each range's priority, including what it inherits from waiting ranges.
    /// </summary>
    [Theory]
    [InlineData("a 1-100 chain 0, b 50-150 chain 0", "b 50-100", "a0 b0")]
    [InlineData("b 50-150 chain 0, a 1-100 chain 0", "a 50-100", "b0 a0")]
    [InlineData("a 1-10 chain 0, b 5-20 chain 1, c 15-30 chain 9", "b 5-10, c 15-20", "a9 b9 c9")]   // c waits for b, and b for a
    [InlineData("a 1-10 chain 0, b 11-20 chain 1", "", "a0 b1")]
    [InlineData("a 1-10 paused 0, b 5-20 chain 1", "", "a0 b1")]
    [InlineData("a 1-10 chain 0, b 5-20 paused 1", "", "a0 b1")]
    [InlineData("a 1-100 caller 5, b 11-100 chain 0", "a 11-100", "a5 b5")]   // a caller's range waits, however old
    [InlineData("a 1-101 chain 0, b 1-100 caller 5", "", "a0 b5")]            // another anchor
    [InlineData("a 1-100 caller 0, b 50-100 caller 5", "b 50-100", "a5 b5")]
    [InlineData("a 1-100 caller 0, b 50-100 other 5", "", "a0 b5")]           // another block of the same height
    public void Range_leaves_overlapping_heights_to_an_earlier_range(string ranges, string left, string priorities)
    {
        RangeDemand[] wants = [.. ranges.Split(", ").Select(Read)];
        RangeOverlapAssignment shared = new(wants);
        IEnumerable<string> withheld = wants.SelectMany(w => shared.WithheldFrom(w).Select(s => $"{w.Id} {s.First}-{s.Last}"));
        Assert.Equal(left, string.Join(", ", withheld));
        Assert.Equal(priorities, string.Join(' ', wants.Select(w => $"{w.Id}{shared.PriorityOf(w)}")));
        foreach (RangeDemand want in wants)
            Assert.Equal(shared.Before(want.Id), wants.Where(w => shared.Behind(w.Id).Contains(want)));
    }

    [Fact]
    public void Each_height_of_overlapping_unpaused_ranges_is_assigned_to_exactly_one_of_them()
    {
        Random random = new(1);
        for (int round = 0; round < 500; round++)
        {
            RangeDemand[] wants = [.. Enumerable.Range(0, random.Next(1, 12)).Select(i =>
            {
                int first = random.Next(60);
                return Read($"r{i} {first}-{first + random.Next(30)} {(random.Next(4) == 0 ? "paused" : Chain)} 0");
            })];
            RangeOverlapAssignment shared = new(wants);
            for (ulong height = 0; height < 90; height++)
            {
                RangeDemand[] wanting = [.. wants.Where(w => !w.IsPaused && w.Heights.Contains(height))];
                int fetching = wanting.Count(w => !shared.WithheldFrom(w).Any(s => s.Contains(height)));
                Assert.Equal(wanting.Length == 0 ? 0 : 1, fetching);
            }
        }
    }

    private static RangeDemand Read(string text)
    {
        string[] parts = text.Split(' ');
        ulong[] heights = [.. parts[1].Split('-').Select(ulong.Parse)];
        ulong fork = parts[2] == "other" ? 1UL : 0;
        TrustRank rank = parts[2] is Caller or "other" ? TrustRank.Caller : TrustRank.Safe;
        Anchor anchor = new(heights[1], TestChain.Hash(heights[1], fork), rank);
        RangeTarget target = new(new BlockRange(heights[0], heights[1]), anchor);
        return new RangeDemand(parts[0], target, int.Parse(parts[3]), parts[2] == "paused");
    }
}
