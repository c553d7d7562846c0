namespace OpSync.Sync.Fetching;

/// <summary>The rule for second copies of requests, the same for blocks and states: when a request is late, and how many
/// copies there may be.</summary>
/// <remarks>
/// <code>
/// late     after the time in which 95 % of the answers come, and no later than after two median answers
/// urgent   everything waits for it: sooner, as long as copies are left
/// copies   a share of first requests; while nothing else can be sent, a few more, since they take nobody's turn
/// </code>
/// No answers are kept. Each one moves a percentile a little: up if it took longer, down if not, in the proportion in which
/// either should happen. A time is divided by the weight of its answer (<see cref="ResponseTimeModel.Weight"/>), so that large ones do
/// not look slow.
/// </remarks>
/// <param name="share">Copies as a share of first requests; 0 allows none.</param>
/// <param name="minDelay">No request is late before this time.</param>
/// <param name="maxDelay">Every request is late after this time, and none before it while little is known.</param>
internal sealed class HedgingPolicy(double share, TimeSpan minDelay, TimeSpan maxDelay)
{
    /// <summary>Copies beyond that share while nothing else can be sent.</summary>
    public const int IdleMax = 24;

    /// <summary>Answers before anything may be concluded.</summary>
    private const int SamplesMin = 16;

    /// <summary>How far one answer moves a percentile.</summary>
    private const double Step = 1.0 / 64;

    /// <summary>Where one answer in ten is slow, the percentile itself is slow. So this many median answers are enough.</summary>
    private const double MediansMax = 2;

    /// <summary>An urgent request is late after this part of a median answer. The copy takes about one more, so that everything
    /// waits for less than two,</summary>
    private const double UrgentMedians = 0.7;

    /// <summary>as long as so many copies are left. A short range has better uses for them.</summary>
    private const int SpareMin = 16;

    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

    private TimeSpan _p95;
    private int _samples;

    /// <summary>Requests made, copies included.</summary>
    public long Sent { get; private set; }

    /// <summary>Copies among them.</summary>
    public long Hedges { get; private set; }

    /// <summary>True once enough answers came.</summary>
    public bool IsKnown => _samples >= SamplesMin;

    /// <summary>Half of the answers take no longer, per weight.</summary>
    public TimeSpan Median { get; private set; }

    /// <summary>Takes an answer into account.</summary>
    /// <param name="perWeight">From asking to the answer, divided by its weight.</param>
    public void AddSample(TimeSpan perWeight)
    {
        if (perWeight < Shortest) perWeight = Shortest;
        if (_samples++ == 0) Median = _p95 = perWeight;
        double step = Math.Max(Step, 1.0 / _samples);
        Median *= 1 + (step * (perWeight > Median ? 0.5 : -0.5));
        _p95 *= 1 + (step * (perWeight > _p95 ? 0.95 : -0.05));
    }

    /// <summary>How long a request may take before it is late.</summary>
    /// <param name="weight">Weight of the answer that is expected.</param>
    /// <param name="isUrgent">Everything waits for it.</param>
    public TimeSpan HedgeDelay(double weight, bool isUrgent = false)
    {
        if (!IsKnown) return maxDelay;
        double medians = isUrgent && Allows(SpareMin, isIdle: false) ? UrgentMedians : MediansMax;
        TimeSpan time = weight * Monotonic.Min(_p95, medians * Median);
        return time < minDelay ? minDelay : time > maxDelay ? maxDelay : time;
    }

    /// <summary>True if so many more copies are allowed.</summary>
    /// <param name="isIdle">Nothing else can be sent.</param>
    /// <param name="part">Part of what is allowed that may be used, 0 to 1.</param>
    public bool Allows(int count, bool isIdle, double part = 1) =>
        share > 0 && Hedges + count <= 1 + (part * ((share * (Sent - Hedges)) + (isIdle ? IdleMax : 0)));

    /// <summary>Counts requests made, or taken back since they were refused.</summary>
    public void Count(int count, bool isHedge)
    {
        Sent += count;
        if (isHedge) Hedges += count;
    }
}
