using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.History;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.History;

/// <summary>A week of metrics history, stored as 1 byte per sample.</summary>
public sealed class HistoryTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Encoding_is_accurate_to_about_5_percent()
    {
        Assert.Null(CompactTimeSeries.Decode(CompactTimeSeries.Encode(null)));
        Assert.Equal(0, CompactTimeSeries.Decode(CompactTimeSeries.Encode(0)));
        for (double value = 0.01; value < 1e8; value *= 1.037)
            Assert.InRange(CompactTimeSeries.Decode(CompactTimeSeries.Encode(value))!.Value, value * 0.94, value * 1.06);
        Assert.Equal(byte.MaxValue, CompactTimeSeries.Encode(double.MaxValue));
    }

    [Fact]
    public void Steps_without_a_sample_are_null_and_old_steps_expire()
    {
        HistoryDocument history = new();
        Note(history, 0, 10, "a");
        Note(history, 3, 20, "b");
        HistoryReport day = history.Report(7, 24);
        Assert.Equal((288, 300, Start.AddMinutes(20).AddDays(-1)), (day.Lag.Length, day.StepSeconds, day.Start));
        Assert.Equal([10, null, null, 20], day.Lag[^4..].Select(Rounded));
        Assert.Equal(["a", "b"], day.Nodes.Select(static n => n.Name));
        Assert.Equal([null, null, null, 20], day.Nodes[1].Lag[^4..].Select(Rounded));

        HistoryReport week = history.Report(7, 168);
        Assert.Equal((288, 2_100), (week.Lag.Length, week.StepSeconds));
        Assert.Equal(20, Rounded(week.Lag[^1]));   // the maximum of the aggregated steps

        Note(history, CompactTimeSeries.StepsMax + 1, 30, "b");
        Assert.Equal("b", Assert.Single(history.Nodes).Key);
        Assert.Equal(CompactTimeSeries.StepsMax, history.Lag.Length);
    }

    [Fact]
    public void History_keeps_recording_after_the_clock_is_set_back()
    {
        HistoryDocument history = new();
        Note(history, 10, 10, "a");
        Note(history, 2, 20, "a");
        Assert.Equal([null, 20], history.Report(7, 1).Lag[^2..].Select(Rounded));
        Note(history, 3, 30, "a");
        Assert.Equal([null, 20, 30], history.Report(7, 1).Lag[^3..].Select(Rounded));
    }

    private static double? Rounded(double? value) => value is { } v ? Math.Round(v / 10) * 10 : null;

    private static void Note(HistoryDocument history, int step, double lag, string node)
    {
        history.MoveTo(Start.AddMinutes(5 * step));
        history.Record(1, new HistorySample(1, lag, new Dictionary<string, double?> { [node] = lag }));
    }
}
