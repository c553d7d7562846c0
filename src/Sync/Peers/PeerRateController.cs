namespace OpSync.Sync.Peers;

/// <summary>Adapts one peer's request rate, concurrency and timeout to its responses.</summary>
/// <remarks>
/// <code>
/// tokens    requests per second    <see cref="TokenBucket"/>, at the rate found by <see cref="RateLearner"/>
/// window    in-flight requests     <see cref="InFlightWindow"/>, widened for small blocks by <see cref="ByteWindow"/>
/// timer     response timeout       <see cref="ReplyTimeoutEstimator"/>
/// </code>
/// </remarks>
internal sealed class PeerRateController
{
    /// <summary>Maximum retry delay when the peer has no free slot. The actual delay is about one round trip.</summary>
    private static readonly TimeSpan InFlightRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// With a learned rate, concurrency is limited to what the rate can use at this response time. More requests would only queue
    /// at the server and delay its other clients.
    /// </summary>
    private static readonly TimeSpan InFlightReach = TimeSpan.FromMilliseconds(500);

    /// <summary>Half-life of a learned rate, because the server's other clients change over time.</summary>
    private static readonly TimeSpan RateHalfLife = TimeSpan.FromHours(1);

    private readonly PeerPolicyOptions _options;
    private readonly TokenBucket _bucket;
    private readonly RateLearner? _learner;
    private readonly InFlightWindow _window;
    private readonly ByteWindow _byteWindow;
    private readonly ReplyTimeoutEstimator _timer = new();

    public PeerRateController(PeerPolicyOptions options, PeerState? restored, DateTimeOffset wall, TimeSpan now)
    {
        _options = options;
        double? known = options.LearnsRate ? KnownRate(restored, options.Rate, wall) : null;
        _learner = options.LearnsRate ? new RateLearner(options.Rate, options.Rate, now, known) : null;
        double rate = _learner?.Rate ?? options.Rate;
        _bucket = new TokenBucket(rate, options.Burst, now, KnownTokens(restored, rate, wall));
        _window = new InFlightWindow(options.InFlightStart, options.InFlightMax);
        _byteWindow = new ByteWindow(options.InFlightMax, options.InFlightBytesMax);
    }

    /// <summary>Requests per second.</summary>
    public double Rate => _bucket.Rate;

    /// <summary>The learned rate; null if rate learning is disabled.</summary>
    public double? LearnedRate => _learner?.Rate;

    /// <summary>Tokens left, below 0 in debt.</summary>
    public double Tokens => _bucket.Level;

    /// <summary>Maximum number of in-flight requests.</summary>
    public int InFlightMax => InFlightCeiling > _options.InFlightMax ? InFlightCeiling : _window.Limit;

    /// <summary>Maximum number of in-flight requests of a peer that responds without faults.</summary>
    public int InFlightCeiling => _options.InFlightMax * (ServesRuns ? _byteWindow.Factor : 1);

    /// <summary>True if one response can carry many blocks. Otherwise each block in flight needs its own stream.</summary>
    public bool ServesRuns { get; set; }

    /// <summary>Timeout for the next response.</summary>
    public ReplyTimeout Timeout => _timer.Current;

    /// <summary>Retry delay when the peer has no free slot: about one round trip.</summary>
    public TimeSpan RoundTrip => _timer.Smoothed is { } known && known < InFlightRetry ? known : InFlightRetry;

    /// <summary>Sets whether the peer is another OpSync instance, which may allow a higher rate than op-node.</summary>
    public void SetMayGrantMore(bool on) => _learner?.SetMax(on ? PeerPolicyOptions.LearnedRateMax : _options.Rate);

    /// <summary>Applies the rate limit that the transport detected.</summary>
    /// <param name="limit">Requests per second; null for none.</param>
    public void SetLimit(double? limit, TimeSpan now)
    {
        double rate = limit < _options.Rate ? limit.Value : _options.Rate;
        _bucket.SetRate(rate, now, (int)Math.Clamp(rate, 1, _options.Burst));
    }

    /// <summary>Requests that the rate allows now.</summary>
    public int Available(TimeSpan now) => _bucket.Available(now);

    /// <summary>
    /// Returns the time until the rate allows the next request, or the next few for a server that accepts batches.
    /// </summary>
    public TimeSpan WaitForNext(TimeSpan now)
    {
        double some = _options.ReportsLimits ? _bucket.Rate / EndpointRateController.RequestsPerSecond : 1;
        return _bucket.WaitFor((int)Math.Clamp(some, 1, (_bucket.Burst + 1) / 2), now);
    }

    /// <summary>Consumes tokens for requests that are being sent.</summary>
    /// <param name="count">Number of requests. Any excess over <see cref="Available"/> becomes token debt.</param>
    public void Take(int count, int open, TimeSpan now)
    {
        if (!_bucket.TryTake(count, now)) _bucket.Owe(count, now);
        _window.OnAdmitted(open);
        _byteWindow.OnAdmitted(open);
    }

    /// <summary>Reverts the accounting for a request that was never sent.</summary>
    public void Refund(TimeSpan now) => _bucket.Refund(1, now);

    /// <summary>Adds token debt, which delays further requests to the peer.</summary>
    public void Owe(int tokens, TimeSpan now) => _bucket.Owe(tokens, now);

    /// <summary>Records that the rate limit delayed a request, so a higher rate would be useful.</summary>
    public void OnLimited() => _learner?.OnLimited();

    /// <summary>Handles a response.</summary>
    /// <param name="firstByte">Time to the first byte.</param>
    /// <param name="elapsed">Time to the last byte.</param>
    public void OnResponse(TimeSpan firstByte, TimeSpan elapsed, int bytes, TimeSpan now)
    {
        _timer.OnResponse(firstByte, elapsed, bytes);
        int ceiling = _options.InFlightMax;
        if (_learner is not null)
        {
            int owed = _learner.OnResponse(firstByte, now);
            if (owed > 0) _bucket.Owe(owed, now);
            FollowRate(now);
            ceiling = Useful(InFlightReach);
        }

        _window.OnResponse(ceiling, now, Useful(TimeSpan.Zero));
    }

    /// <summary>Handles a response that contained a block, in addition to <see cref="OnResponse"/>.</summary>
    public void OnBlock(int bytes, TimeSpan elapsed, TimeSpan now) => _byteWindow.OnBlock(bytes, elapsed, now);

    public void OnVerified(int blocks) => _byteWindow.OnVerified(blocks);

    public void OnMisbehavior(TimeSpan now) => _byteWindow.Reset(now);

    /// <summary>Handles a sign that the request rate is too high for the peer.</summary>
    public void OnRefused(TimeSpan now)
    {
        _window.OnRefused(now);
        _byteWindow.Reset(now);
        _learner?.OnRefused(now);
        FollowRate(now);
    }

    /// <summary>Handles a timeout.</summary>
    /// <param name="respondsToOthers">
    /// True if the peer responded to other requests in the meantime. It then keeps the concurrency that its rate can use.
    /// </param>
    public void OnTimeout(TimeSpan now, bool respondsToOthers)
    {
        _timer.OnTimeout();
        _byteWindow.Reset(now);
        _window.OnTimeout(now, respondsToOthers ? Useful(TimeSpan.Zero) : 0);
    }

    /// <summary>
    /// Returns the previously learned rate, decayed toward the default with a half-life of <see cref="RateHalfLife"/>.
    /// </summary>
    private static double? KnownRate(PeerState? state, double start, DateTimeOffset wall) =>
        state is { Version: PeerState.CurrentVersion, Rate: { } rate } && rate > 0 && double.IsFinite(rate)
            ? start + ((rate - start) * Math.Pow(0.5, Since(state, wall) / RateHalfLife))
            : null;

    /// <summary>
    /// Returns the tokens from before the restart plus the refill since, because the server's own bucket was not reset.
    /// </summary>
    private static double? KnownTokens(PeerState? state, double rate, DateTimeOffset wall) =>
        state is { Version: PeerState.CurrentVersion } ? state.Tokens + (rate * Since(state, wall).TotalSeconds) : null;

    private static TimeSpan Since(PeerState state, DateTimeOffset wall) =>
        wall > state.UpdatedAt ? wall - state.UpdatedAt : TimeSpan.Zero;

    /// <summary>
    /// Returns the concurrency that the rate can use at the minimum known response time, or at <paramref name="least"/> if that
    /// is longer.
    /// </summary>
    private int Useful(TimeSpan least)
    {
        TimeSpan latency = _learner is not null && _learner.Base > least ? _learner.Base : least;
        return _options.InFlightStart + (int)Math.Min(_options.InFlightMax, Math.Ceiling(_bucket.Rate * latency.TotalSeconds));
    }

    private void FollowRate(TimeSpan now)
    {
        if (_learner is not null && _learner.Rate != _bucket.Rate) _bucket.SetRate(_learner.Rate, now);
    }
}
