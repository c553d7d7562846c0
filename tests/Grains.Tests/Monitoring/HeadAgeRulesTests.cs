using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains.Monitoring;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

/// <summary>The age of the safe and finalized heads, on a chain with a sequencing window of 3,600 L1 blocks.</summary>
public sealed class HeadAgeRulesTests
{
    private const ulong Tip = 140_000_000, BlocksPerHour = 1_800;

    private static readonly ChainSpec s_chain = Networks.OpMainnet;

    private static readonly DateTimeOffset s_now = s_chain.TimeOf(Tip);

    [Theory]
    [InlineData(1, 2, 12, null)]
    [InlineData(4, 8, 12, null)]
    [InlineData(5, 5, 12, "safeHeadStalled Warning")]
    [InlineData(10, 20, 12, "safeHeadStalled Critical")]
    [InlineData(0, 5, 12, "finalityStalled Warning")]
    [InlineData(0, 10, 12, "finalityStalled Critical")]
    [InlineData(1, 1, 2, "safeHeadStalled Warning")]   // L1 is a rollup, so the window is only 2 h
    public void Severity_depends_on_safe_or_finalized_head_age_relative_to_the_sequencing_window(
        int safeHours, int finalHours, int l1Seconds, string? expected)
    {
        HealthFinding? found = Evaluate(Heads(safeHours, finalHours, l1Seconds));
        Assert.Equal(expected, found is null ? null : $"{found.Code} {found.Level}");
    }

    [Fact]
    public void Stalled_safe_head_is_reported_immediately_and_an_advancing_one_opens_no_incident()
    {
        HeadsReport heads = Heads(5, 5);
        HealthFinding stalled = Evaluate(heads)!;
        Assert.Equal("The safe head, block 139,991,000, is 5 h behind the tip. The sequencing window is 12 h.", stalled.Text);
        Assert.Equal(TimeSpan.Zero, stalled.GracePeriod);
        Assert.Equal(TimeSpan.MaxValue, Evaluate(heads with { Safe = heads.Safe!.Value with { Since = s_now } })!.GracePeriod);
    }

    [Fact]
    public void Failed_trusted_source_neither_opens_nor_resolves_an_incident()
    {
        HeadsReport stalled = Heads(10, 10);
        HeadsReport failed = stalled with { Source = new SourceReport(SourceKind.OpNode, "n", "down", null) };
        IncidentTracker tracker = new(new HealthMonitorDocument());

        Assert.Equal((0, 0, 1, 0, 0), (Changes(failed, 0), Changes(failed, 1), Changes(stalled, 2), Changes(failed, 3),
            Changes(failed, 4)));

        int Changes(HeadsReport heads, int hours) => tracker.Update(
            HeadAgeRules.Evaluate(new ChainSnapshot(s_chain) { Heads = heads }, s_now), s_now.AddHours(hours),
            TimeSpan.FromHours(hours)).Count;
    }

    [Fact]
    public void Missing_trusted_source_is_not_reported_as_a_stalled_head()
    {
        Assert.Null(Evaluate(Heads(5, 5) with { Safe = null, Finalized = null }));
    }

    private static HealthFinding? Evaluate(HeadsReport heads) =>
        HeadAgeRules.Evaluate(new ChainSnapshot(s_chain) { Heads = heads }, s_now).SingleOrDefault();

    private static HeadsReport Heads(int safeHours, int finalHours, int l1Seconds = 12)
    {
        return HeadsReport.Of(10, 1, FollowState.Live) with { Unsafe = At(0), Safe = At(safeHours), Finalized = At(finalHours) };

        Head At(int hours)
        {
            ulong number = Tip - (ulong)hours * BlocksPerHour, time = s_chain.TimestampOf(number);
            BlockId origin = new(s_chain.L1Genesis.Number + (time - s_chain.GenesisTime) / (ulong)l1Seconds, default);
            return new Head(new L2BlockRef(new(number, default), default, time, origin, 0), default, s_chain.TimeOf(number));
        }
    }
}
