using OpSync.Contracts.Monitoring;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Monitoring;

/// <summary>What the history of a chain persists: a <see cref="CompactTimeSeries"/> for each figure.</summary>
internal sealed class HistoryDocument : IDocument
{
    private const int StepSeconds = 300;

    /// <summary>Steps of an answer: what a picture can show.</summary>
    private const int StepsShown = 288;

    public static int CurrentVersion => 1;

    /// <summary>The latest step, in lengths of a step since 1970.</summary>
    public long Step { get; set; }

    /// <summary>Blocks stored per second.</summary>
    public byte[] Speed { get; set; } = [];

    /// <summary>Age of the newest stored block.</summary>
    public byte[] Lag { get; set; } = [];

    /// <summary>Age of the newest block of each node.</summary>
    public Dictionary<string, byte[]> Nodes { get; set; } = [];

    /// <summary>Goes on to the step of a time. Without effect within a step. After the clock was set back, what was noted last
    /// counts as of now.</summary>
    /// <returns>True if a step is over.</returns>
    public bool MoveTo(DateTimeOffset now)
    {
        long steps = (now.ToUnixTimeSeconds() / StepSeconds) - Step;
        if (steps < -1) Step += steps;   // by one, it may have been set by a second
        if (steps <= 0) return false;
        Step += steps;
        (Speed, Lag) = (CompactTimeSeries.Move(Speed, steps), CompactTimeSeries.Move(Lag, steps));
        foreach ((string name, byte[] series) in Nodes.ToArray())
        {
            Nodes[name] = CompactTimeSeries.Move(series, steps);
            if (!Nodes[name].AsSpan().ContainsAnyExcept((byte)0)) Nodes.Remove(name);   // removed a week ago
        }

        return true;
    }

    /// <summary>Notes the figures of the latest step: the mean speed, and the greatest lags.</summary>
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

    /// <summary>The last hours, with several steps in one where there are more than a picture can show.</summary>
    public HistoryReport Report(ulong chain, int hours)
    {
        int steps = Math.Min(CompactTimeSeries.StepsMax, hours * 3_600 / StepSeconds), group = (steps + StepsShown - 1) / StepsShown;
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
