using OpSync.Silo.Fetching;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Which heights of a grant are grouped into one request.</summary>
public sealed class SpanPlanTests
{
    private static readonly PeerLinkOptions Options = new() { SpanBlocksMax = 4, SpanBytesMax = 1_000 };

    [Fact]
    public void Consecutive_heights_are_grouped_regardless_of_order_and_returned_highest_first() =>
        Assert.Equal(["90-91", "80", "70-72"], Cut([71, 90, 80, 72, 91, 70]));

    [Fact]
    public void Run_is_split_at_the_block_and_byte_limits()
    {
        Assert.Equal(["7-10", "3-6", "1-2"], Cut([10, 9, 8, 7, 6, 5, 4, 3, 2, 1]));
        Assert.Equal(["9-10", "7-8"], Cut([10, 9, 8, 7], size: 500));
        Assert.Equal(["10", "9"], Cut([10, 9], size: 5_000));
    }

    [Fact]
    public void Urgent_height_is_requested_first_and_alone() =>
        Assert.Equal(["10", "11-12", "8-9"], Cut([12, 11, 10, 9, 8], urgent: 10));

    [Fact]
    public void Consecutive_heights_starting_at_zero_form_one_span() => Assert.Equal(["0-1"], Cut([0, 1]));

    private static string[] Cut(ulong[] numbers, int size = 10, ulong? urgent = null) =>
    [
        .. SpanPlan.Cut([.. numbers.Select((n, i) => new BlockRequest((ulong)i, n, n == urgent, size))], Options)
            .Select(static s => s.Count == 1 ? $"{s[0].Number}" : $"{s[0].Number}-{s[^1].Number}"),
    ];
}
