using OpSync.Silo.Fetching;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Which heights a stopping silo still requests.</summary>
public sealed class LowestRequestedHeightsTests
{
    private static readonly RangeKey Range = new(10, "a", 1), s_next = new(10, "a", 2);

    [Fact]
    public void IsAbove_is_true_only_above_the_lowest_height_requested_for_the_same_range_generation()
    {
        LowestRequestedHeights asked = new();
        foreach (ulong number in (ulong[])[90, 70, 80]) asked.Add(Range, number);

        Assert.True(asked.IsAbove(Range, 71));
        Assert.False(asked.IsAbove(Range, 70));
        Assert.False(asked.IsAbove(s_next, 71));

        asked.Remove(Range);
        Assert.False(asked.IsAbove(Range, 71));
    }

    [Fact]
    public void Number_of_tracked_ranges_is_bounded()
    {
        LowestRequestedHeights asked = new();
        for (int i = 0; i <= LowestRequestedHeights.RangesMax; i++) asked.Add(new RangeKey(10, $"{i}", 1), 5);

        Assert.True(asked.IsAbove(new RangeKey(10, "0", 1), 6));
        Assert.False(asked.IsAbove(new RangeKey(10, $"{LowestRequestedHeights.RangesMax}", 1), 6));
    }
}
