namespace OpSync.Sync.Peers;

/// <summary>Adapts one libp2p peer's request rate, concurrency and timeout to its responses.</summary>
/// <remarks>
/// <code>
/// tokens    requests per second    <see cref="TokenBucket"/>, at the rate found by <see cref="RateLearner"/>
/// window    in-flight requests     <see cref="InFlightWindow"/>, widened for small blocks by <see cref="ByteWindow"/>
/// timer     response timeout       <see cref="ReplyTimeoutEstimator"/>
/// </code>
/// </remarks>
internal sealed class PeerRateController : RateController
{
    /// <summary>
    /// With a learned rate, concurrency is limited to what the rate can use at this response time. More requests would only queue
    /// at the server and delay its other clients.
    /// </summary>
    private static readonly TimeSpan InFlightReach = TimeSpan.FromMilliseconds(500);

    /// <summary>Half-life of a learned rate, because the server's other clients change over time.</summary>
    private static readonly TimeSpan RateHalfLife = TimeSpan.FromHours(1);

    private readonly PeerPolicyOptions _options;
    private readonly RateLearner? _learner;
    private readonly InFlightWindow _window;
    private readonly ByteWindow _byteWindow;

    public PeerRateController(PeerPolicyOptions options, PeerState? restored, DateTimeOffset wall, TimeSpan now)
        : this(options, CreateLearner(options, restored, wall, now), restored, wall, now)
    {
    }

    private PeerRateController(
        PeerPolicyOptions options, RateLearner? learner, PeerState? restored, DateTimeOffset wall, TimeSpan now)
        : base(learner?.Rate ?? options.Rate, options.Burst, restored, wall, now)
    {
        _options = options;
        _learner = learner;
        _window = new InFlightWindow(options.InFlightStart, options.InFlightMax);
        _byteWindow = new ByteWindow(options.InFlightMax, options.InFlightBytesMax);
    }

    /// <summary>The learned rate; null if rate learning is disabled.</summary>
    public double? LearnedRate => _learner?.Rate;

    public override int InFlightMax => InFlightCeiling > _options.InFlightMax ? InFlightCeiling : _window.Limit;

    /// <summary>Maximum number of in-flight requests of a peer that responds without faults.</summary>
    public override int InFlightCeiling => _options.InFlightMax * (ServesRuns ? _byteWindow.Factor : 1);

    /// <summary>True if one response can carry many blocks. Otherwise each block in flight needs its own stream.</summary>
    public bool ServesRuns { get; set; }

    /// <summary>Sets whether the peer is another OpSync instance, which may allow a higher rate than op-node.</summary>
    public void SetMayGrantMore(bool on) => _learner?.SetMax(on ? PeerPolicyOptions.LearnedRateMax : _options.Rate);

    public override int CountFreeSlots(SourceLoad load, int? responseBytes, TimeSpan now) =>
        Math.Max(0, InFlightMax - load.Blocks);

    public override TimeSpan WaitForNext(int wanted, TimeSpan now) => Bucket.WaitFor(1, now);

    public override void Take(int count, SourceLoad load, int? responseBytes, TimeSpan now)
    {
        base.Take(count, load, responseBytes, now);
        _window.OnAdmitted(load.Blocks + count);
        _byteWindow.OnAdmitted(load.Blocks + count);
    }

    public override void Refund(TimeSpan now) => Bucket.Refund(1, now);

    /// <summary>Records that the rate limit delayed a request, so a higher rate would be useful.</summary>
    public void OnLimited() => _learner?.OnLimited();

    public override void OnResponse(TimeSpan firstByte, TimeSpan elapsed, int bytes, TimeSpan now)
    {
        base.OnResponse(firstByte, elapsed, bytes, now);
        int ceiling = _options.InFlightMax;
        if (_learner is not null)
        {
            int owed = _learner.OnResponse(firstByte, now);
            if (owed > 0) Bucket.Owe(owed, now);
            FollowRate(now);
            ceiling = Useful(InFlightReach);
        }

        _window.OnResponse(ceiling, now, Useful(TimeSpan.Zero));
    }

    public override void OnBlock(int bytes, TimeSpan elapsed, TimeSpan now) => _byteWindow.OnBlock(bytes, elapsed, now);

    public void OnVerified(int blocks) => _byteWindow.OnVerified(blocks);

    public override void OnMisbehavior(TimeSpan now) => _byteWindow.Reset(now);

    public override void OnRefused(TimeSpan now)
    {
        _window.OnRefused(now);
        _byteWindow.Reset(now);
        _learner?.OnRefused(now);
        FollowRate(now);
    }

    /// <summary>A peer that responds to other requests keeps the concurrency that its rate can use.</summary>
    public override void OnTimeout(TimeSpan elapsed, TimeSpan now, bool respondsToOthers)
    {
        Timeouts.OnTimeout();
        _byteWindow.Reset(now);
        _window.OnTimeout(now, respondsToOthers ? Useful(TimeSpan.Zero) : 0);
    }

    private static RateLearner? CreateLearner(PeerPolicyOptions options, PeerState? state, DateTimeOffset wall, TimeSpan now) =>
        options.LearnsRate ? new RateLearner(options.Rate, options.Rate, now, KnownRate(state, options.Rate, wall)) : null;

    /// <summary>
    /// Returns the previously learned rate, decayed toward the default with a half-life of <see cref="RateHalfLife"/>.
    /// </summary>
    private static double? KnownRate(PeerState? state, double start, DateTimeOffset wall) =>
        state is { Version: PeerState.CurrentVersion, Rate: { } rate } && rate > 0 && double.IsFinite(rate)
            ? start + ((rate - start) * Math.Pow(0.5, Since(state, wall) / RateHalfLife))
            : null;

    /// <summary>
    /// Returns the concurrency that the rate can use at the minimum known response time, or at <paramref name="least"/> if that
    /// is longer.
    /// </summary>
    private int Useful(TimeSpan least)
    {
        TimeSpan latency = _learner is not null && _learner.Base > least ? _learner.Base : least;
        return _options.InFlightStart + (int)Math.Min(_options.InFlightMax, Math.Ceiling(Bucket.Rate * latency.TotalSeconds));
    }

    private void FollowRate(TimeSpan now)
    {
        if (_learner is not null && _learner.Rate != Bucket.Rate) Bucket.SetRate(_learner.Rate, now);
    }
}
