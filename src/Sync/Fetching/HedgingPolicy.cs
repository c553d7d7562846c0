namespace OpSync.Sync.Fetching;

/// <summary>
/// The hedging policy for block and state requests: when a request is late, and how many hedged requests are allowed.
/// </summary>
/// <remarks>
/// <code>
/// late     after the 95th percentile of response times, and at most twice the median
/// urgent   blocks all progress: hedged sooner, while enough budget remains
/// budget   a fraction of first requests, plus a few while nothing else can be sent, since they displace nothing
/// </code>
/// No samples are stored. Each one nudges a percentile estimate up if it was slower and down otherwise, weighted by the target
/// probability. Times are divided by the response's weight (<see cref="ResponseTimeModel.Weight"/>), so that large responses do
/// not appear slow.
/// </remarks>
/// <param name="share">Hedged requests as a fraction of first requests; 0 disables hedging.</param>
/// <param name="minDelay">Minimum hedge delay.</param>
/// <param name="maxDelay">Maximum hedge delay, which also applies until there are enough samples.</param>
internal sealed class HedgingPolicy(double share, TimeSpan minDelay, TimeSpan maxDelay)
{
    /// <summary>Additional hedged requests allowed while nothing else can be sent.</summary>
    public const int IdleMax = 24;

    /// <summary>Minimum number of samples before the estimates are used.</summary>
    private const int SamplesMin = 16;

    /// <summary>Step size by which one sample moves a percentile estimate.</summary>
    private const double Step = 1.0 / 64;

    /// <summary>
    /// Caps the hedge delay at this multiple of the median, because the 95th percentile is itself slow if 1 in 10 responses is.
    /// </summary>
    private const double MediansMax = 2;

    /// <summary>
    /// Hedge delay for an urgent request, as a fraction of the median. The hedge takes about one more median, so the total wait
    /// stays below two.
    /// </summary>
    private const double UrgentMedians = 0.7;

    /// <summary>
    /// The urgent delay applies only while this many hedges remain in the budget. A short range has better uses for them.
    /// </summary>
    private const int SpareMin = 16;

    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

    private TimeSpan _p95;
    private int _samples;

    /// <summary>Number of requests sent, including hedged requests.</summary>
    public long Sent { get; private set; }

    /// <summary>Number of hedged requests sent.</summary>
    public long Hedges { get; private set; }

    /// <summary>True once there are enough samples.</summary>
    public bool IsKnown => _samples >= SamplesMin;

    /// <summary>Median response time per unit of weight.</summary>
    public TimeSpan Median { get; private set; }

    /// <summary>Adds a response time sample.</summary>
    /// <param name="perWeight">The response time divided by the response's weight.</param>
    public void AddSample(TimeSpan perWeight)
    {
        if (perWeight < Shortest) perWeight = Shortest;
        if (_samples++ == 0) Median = _p95 = perWeight;
        double step = Math.Max(Step, 1.0 / _samples);
        Median *= 1 + (step * (perWeight > Median ? 0.5 : -0.5));
        _p95 *= 1 + (step * (perWeight > _p95 ? 0.95 : -0.05));
    }

    /// <summary>Returns the time after which a request is late.</summary>
    /// <param name="weight">Weight of the expected response.</param>
    /// <param name="isUrgent">True if the request blocks all progress.</param>
    public TimeSpan HedgeDelay(double weight, bool isUrgent = false)
    {
        if (!IsKnown) return maxDelay;
        double medians = isUrgent && Allows(SpareMin, isIdle: false) ? UrgentMedians : MediansMax;
        TimeSpan time = weight * Monotonic.Min(_p95, medians * Median);
        return time < minDelay ? minDelay : Monotonic.Min(time, maxDelay);
    }

    /// <summary>Returns true if the budget allows this many more hedged requests.</summary>
    /// <param name="isIdle">True if nothing else can be sent.</param>
    /// <param name="part">Fraction of the budget that may be used, 0 to 1.</param>
    public bool Allows(int count, bool isIdle, double part = 1) =>
        share > 0 && Hedges + count <= 1 + (part * ((share * (Sent - Hedges)) + (isIdle ? IdleMax : 0)));

    /// <summary>Counts sent requests. A negative count removes requests that were rejected.</summary>
    public void Count(int count, bool isHedge)
    {
        Sent += count;
        if (isHedge) Hedges += count;
    }
}
