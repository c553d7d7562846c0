namespace OpSync.Sync.Peers;

/// <summary>How fast one peer is asked, how much at once, and how long its answers may take. All three follow what it
/// answers.</summary>
/// <remarks>
/// <code>
/// tokens    requests per second    <see cref="TokenBucket"/>, at the rate found by <see cref="RateLearner"/>
/// window    requests open          <see cref="InFlightWindow"/>
/// timer     time for one answer    <see cref="ReplyTimeoutEstimator"/>
/// </code>
/// </remarks>
internal sealed class PeerRateController
{
    /// <summary>Advice to a caller who met a full peer: about a round trip, at most this.</summary>
    private static readonly TimeSpan InFlightRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>With a rate that is learned, no more is open than the rate can use while an answer takes this long. More would
    /// only wait at the server, and hold up its other askers there.</summary>
    private static readonly TimeSpan InFlightReach = TimeSpan.FromMilliseconds(500);

    /// <summary>Half of what was learned of a server's rate is forgotten after this time: its other askers come and go.</summary>
    private static readonly TimeSpan RateHalfLife = TimeSpan.FromHours(1);

    private readonly PeerPolicyOptions _options;
    private readonly TokenBucket _bucket;
    private readonly RateLearner? _learner;
    private readonly InFlightWindow _window;
    private readonly ReplyTimeoutEstimator _timer = new();

    public PeerRateController(PeerPolicyOptions options, PeerState? restored, DateTimeOffset wall, TimeSpan now)
    {
        _options = options;
        double? known = options.LearnsRate ? KnownRate(restored, options.Rate, wall) : null;
        _learner = options.LearnsRate ? new RateLearner(options.Rate, options.Rate, now, known) : null;
        double rate = _learner?.Rate ?? options.Rate;
        _bucket = new TokenBucket(rate, options.Burst, now, KnownTokens(restored, rate, wall));
        _window = new InFlightWindow(options.InFlightStart, options.InFlightMax);
    }

    /// <summary>Requests per second.</summary>
    public double Rate => _bucket.Rate;

    /// <summary>The rate that was found; null if none is learned.</summary>
    public double? LearnedRate => _learner?.Rate;

    /// <summary>Tokens left, below 0 in debt.</summary>
    public double Tokens => _bucket.Level;

    /// <summary>Requests that may be open.</summary>
    public int InFlightMax => _window.Limit;

    /// <summary>What the next answer may take.</summary>
    public ReplyTimeout Timeout => _timer.Current;

    /// <summary>When to ask a full peer again: after about a round trip.</summary>
    public TimeSpan RoundTrip => _timer.Smoothed is { } known && known < InFlightRetry ? known : InFlightRetry;

    /// <summary>The peer turned out to be another OpSync, which may grant more than op-node does, or not.</summary>
    public void SetMayGrantMore(bool on) => _learner?.SetMax(on ? PeerPolicyOptions.LearnedRateMax : _options.Rate);

    /// <summary>Takes over the limit that was found where the server is called.</summary>
    /// <param name="limit">Requests per second; null for none.</param>
    public void SetLimit(double? limit, TimeSpan now)
    {
        double rate = limit < _options.Rate ? limit.Value : _options.Rate;
        _bucket.SetRate(rate, now, (int)Math.Clamp(rate, 1, _options.Burst));
    }

    /// <summary>Requests that the rate allows now.</summary>
    public int Available(TimeSpan now) => _bucket.Available(now);

    /// <summary>Time until the rate allows the next request; of a server that takes several at once, the next few.</summary>
    public TimeSpan WaitForNext(TimeSpan now)
    {
        double some = _options.SaysLimits ? _bucket.Rate / EndpointRateController.RequestsPerSecond : 1;
        return _bucket.WaitFor((int)Math.Clamp(some, 1, (_bucket.Burst + 1) / 2), now);
    }

    /// <summary>Requests are made.</summary>
    /// <param name="count">How many. What exceeds <see cref="Available"/> is owed.</param>
    public void Take(int count, int open, TimeSpan now)
    {
        if (!_bucket.TryTake(count, now)) _bucket.Owe(count, now);
        _window.OnAdmitted(open);
    }

    /// <summary>A request was not made after all.</summary>
    public void Refund(TimeSpan now) => _bucket.Refund(1, now);

    /// <summary>Leaves the peer alone for as long as some tokens take.</summary>
    public void Owe(int tokens, TimeSpan now) => _bucket.Owe(tokens, now);

    /// <summary>The rate held a request back: there is a use for a higher one.</summary>
    public void OnLimited() => _learner?.OnLimited();

    /// <summary>The peer answered.</summary>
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

    /// <summary>The peer is asked too fast.</summary>
    public void OnRefused(TimeSpan now)
    {
        _window.OnRefused(now);
        _learner?.OnRefused(now);
        FollowRate(now);
    }

    /// <summary>A request took too long.</summary>
    /// <param name="respondsToOthers">Whether the peer answered other requests meanwhile: then it keeps as many as its rate can
    /// use.</param>
    public void OnTimeout(TimeSpan now, bool respondsToOthers)
    {
        _timer.OnTimeout();
        _window.OnTimeout(now, respondsToOthers ? Useful(TimeSpan.Zero) : 0);
    }

    /// <summary>The rate found before, as far as it may still hold: half of its difference from the usual one is forgotten in
    /// each <see cref="RateHalfLife"/>.</summary>
    private static double? KnownRate(PeerState? state, double start, DateTimeOffset wall) =>
        state is { Version: PeerState.CurrentVersion, Rate: { } rate } && rate > 0 && double.IsFinite(rate)
            ? start + ((rate - start) * Math.Pow(0.5, Since(state, wall) / RateHalfLife))
            : null;

    /// <summary>The tokens of before the restart, and those that came back since: the server remembers what it was
    /// asked.</summary>
    private static double? KnownTokens(PeerState? state, double rate, DateTimeOffset wall) =>
        state is { Version: PeerState.CurrentVersion } ? state.Tokens + (rate * Since(state, wall).TotalSeconds) : null;

    private static TimeSpan Since(PeerState state, DateTimeOffset wall) =>
        wall > state.UpdatedAt ? wall - state.UpdatedAt : TimeSpan.Zero;

    /// <summary>Requests that the rate can use while the quickest answer takes so long, or <paramref name="least"/>.</summary>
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
