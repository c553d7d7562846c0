using System.Text.Json.Serialization.Metadata;
using OpSync.Contracts.Monitoring;
using OpSync.Grains.Documents;

namespace OpSync.Modules.Health.History;

/// <summary>Persisted history of a chain: one <see cref="CompactTimeSeries"/> per metric.</summary>
internal sealed class HistoryDocument : IDocument
{
    private const int StepSeconds = 300;

    /// <summary>Maximum number of steps in a response: as many as a chart can show.</summary>
    private const int StepsShown = 288;

    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => HealthDocumentJson.Default.HistoryDocument;

    /// <summary>Index of the latest step, counted from the Unix epoch.</summary>
    public long Step { get; set; }

    /// <summary>Blocks stored per second.</summary>
    public byte[] Speed { get; set; } = [];

    /// <summary>Age of the newest stored block.</summary>
    public byte[] Lag { get; set; } = [];

    /// <summary>Age of the newest block of each node.</summary>
    public Dictionary<string, byte[]> Nodes { get; set; } = [];

    /// <summary>
    /// Advances to the step that contains a time; no effect within the same step. If the clock was set back, the latest step is
    /// moved to the current time.
    /// </summary>
    /// <returns>True if a step has ended.</returns>
    public bool MoveTo(DateTimeOffset now)
    {
        long steps = (now.ToUnixTimeSeconds() / StepSeconds) - Step;
        if (steps < -1) Step += steps;   // a one-second clock adjustment can go back one step
        if (steps <= 0) return false;
        Step += steps;
        Speed = CompactTimeSeries.Move(Speed, steps);
        Lag = CompactTimeSeries.Move(Lag, steps);
        foreach ((string name, byte[] series) in Nodes.ToArray())
        {
            Nodes[name] = CompactTimeSeries.Move(series, steps);
            if (!Nodes[name].AsSpan().ContainsAnyExcept((byte)0)) Nodes.Remove(name);   // removed a week ago
        }

        return true;
    }

    /// <summary>Records the metrics of the latest step: the mean speed and the maximum lags.</summary>
    public void Record(double speed, HistorySample sample)
    {
        Speed[^1] = CompactTimeSeries.Encode(speed);
        Lag[^1] = Math.Max(Lag[^1], CompactTimeSeries.Encode(sample.Lag));
        foreach ((string name, double? lag) in sample.Nodes)
        {
            if (!Nodes.TryGetValue(name, out byte[]? series)) Nodes.Add(name, series = new byte[1]);
            series[^1] = Math.Max(series[^1], CompactTimeSeries.Encode(lag));
        }
    }

    /// <summary>Returns the last hours, merging steps if there are more than a chart can show.</summary>
    public HistoryReport Report(ulong chain, int hours)
    {
        int steps = Math.Min(CompactTimeSeries.StepsMax, hours * 3_600 / StepSeconds);
        int group = (steps + StepsShown - 1) / StepsShown;
        int shown = steps / group;
        return new HistoryReport
        {
            ChainId = chain,
            Start = DateTimeOffset.FromUnixTimeSeconds((Step + 1 - (shown * group)) * StepSeconds),
            StepSeconds = group * StepSeconds,
            BlocksPerSecond = Show(Speed, static g => g.Average()),
            Lag = Show(Lag, static g => g.Max()),
            Nodes = [.. Nodes.OrderBy(static n => n.Key, StringComparer.Ordinal)
                .Select(n => new NodeHistory(n.Key, Show(n.Value, static g => g.Max())))],
        };

        double?[] Show(byte[] series, Func<IEnumerable<double?>, double?> join)
        {
            double?[] values = new double?[shown];
            for (int i = 0; i < shown; i++)
            {
                int end = series.Length - ((shown - 1 - i) * group);
                values[i] = end <= 0 ? null : join(series[Math.Max(0, end - group)..end].Select(CompactTimeSeries.Decode));
            }

            return values;
        }
    }
}
