using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>The members that a report derives.</summary>
public sealed class RangeReportTests
{
    private static readonly RangeReport Running = new()
    {
        ChainId = 10,
        First = 1,
        Last = 100,
        State = RangeState.Running,
        Stored = 60,
        BlocksPerSecond = 100,
        BytesPerSecond = 5_000,
        TimeLeftLow = TimeSpan.FromSeconds(12),
        TimeLeftHigh = TimeSpan.FromSeconds(13),
    };

    [Theory]
    [InlineData(RangeState.Paused, StallReason.Paused)]
    [InlineData(RangeState.Running, StallReason.StoreStalled)]
    public void Paused_or_stalled_range_has_no_speed_and_no_estimate(RangeState state, StallReason stall)
    {
        RangeReport halted = Running with { State = state, Stall = stall, StallText = "The reason." };

        Assert.Equal((100.0, (double?)13), (Running.BlocksPerSecond, Running.TimeLeft.HighSeconds));
        Assert.Equal((0.0, 0.0), (halted.BlocksPerSecond, halted.BytesPerSecond));
        Assert.Equal(100, halted.SmoothedBlocksPerSecond);
        Assert.Equal(new TimeLeftReport { LowSeconds = null, HighSeconds = null, Unknown = "The reason." }, halted.TimeLeft);
    }

    [Fact]
    public void Speed_is_the_recent_rate_instead_of_the_smoothed_one() =>
        Assert.Equal(0, (Running with { RecentBlocksPerSecond = 0 }).BlocksPerSecond);

    [Theory]
    [InlineData(RangeState.Running, 10, 5, "60 10 5 25")]
    [InlineData(RangeState.Running, 30, 30, "60 30 10 0")]   // another range has stored some of them
    [InlineData(RangeState.Cancelled, 10, 5, "60 0 0 40")]
    public void Stages_add_up_to_the_total(RangeState state, ulong quarantined, ulong requested, string expected)
    {
        RangeStagesReport stages =
            (Running with { State = state, QuarantinedHeights = quarantined, RequestedHeights = requested }).Stages!;

        Assert.Equal(expected, $"{stages.Stored} {stages.Quarantined} {stages.Requested} {stages.Missing}");
    }

    [Fact]
    public void Stages_of_an_open_range_without_counts_are_unknown() => Assert.Null(Running.Stages);
}
