namespace OpSync.Sync.Peers;

/// <summary>Estimates a server's rate limit from its response latency and its rejections. Not thread-safe.</summary>
/// <remarks>
/// An op-node server throttles by delay: a request above the rate waits up to 20 s for its token (op-node p2p/sync.go). Queueing
/// at the server gains nothing and eventually causes rejections, so the rate settles just below the point where a queue forms. It
/// is evaluated in rounds:
/// <code>
/// even the fastest response of the round was late    the server is throttling: cut to just below the delivered rate
/// the local rate limit delayed requests              increase the rate
/// otherwise                                          no change
/// </code>
/// A response is late if it takes half a token interval longer than the fastest known response. Late responses in a round that
/// also has a fast one are noise.
/// </remarks>
internal sealed class RateLearner
{
    /// <summary>Minimum rate in requests per second. A server with 40 clients still allows this (20/s in total).</summary>
    public const double RateMin = 0.5;

    /// <summary>A cut sets the rate to this fraction of the delivered rate.</summary>
    public const double SettleAt = 0.97;

    /// <summary>A rejection cuts the rate to this fraction.</summary>
    public const double RefusedCut = 0.7;

    /// <summary>Growth per round after a cut, or while the rate is below the initial rate.</summary>
    public const double GrowthGentle = 0.02;

    /// <summary>Growth per round while there has been no sign of throttling.</summary>
    public const double GrowthFirst = 0.25;

    /// <summary>Queueing at the server that counts as throttling, in tokens.</summary>
    private const double DelayTokens = 0.5;

    /// <summary>
    /// If the queue is short, the rate is cut to no less than this fraction, however little was delivered, because responses may
    /// be slow for other reasons.
    /// </summary>
    private const double ShallowCut = 0.9;

    /// <summary>
    /// A queue of more than this many tokens counts as throttling after one round. A shorter one needs two consecutive rounds, to
    /// rule out noise.
    /// </summary>
    private const double SureTokens = 2;

    /// <summary>Minimum number of responses per round.</summary>
    private const int RoundResponsesMin = 8;

    /// <summary>
    /// Tokens skipped once per <see cref="BaseWindow"/> to drain any queue, which could otherwise be mistaken for the base
    /// latency.
    /// </summary>
    private const int DrainTokens = 2;

    /// <summary>Smaller differences in latency are network jitter.</summary>
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(20);

    /// <summary>A round takes at least this long.</summary>
    private static readonly TimeSpan RoundMin = TimeSpan.FromSeconds(1);

    /// <summary>Rejections within this interval count as one.</summary>
    private static readonly TimeSpan RefusedMerge = TimeSpan.FromSeconds(2);

    /// <summary>The rate does not grow for this long after a rejection.</summary>
    private static readonly TimeSpan RefusedHold = TimeSpan.FromSeconds(20);

    /// <summary>The minimum latency expires after one to two of these periods, because routes change.</summary>
    private static readonly TimeSpan BaseWindow = TimeSpan.FromMinutes(5);

    private readonly double _start;
    private double _known;
    private double _max;
    private TimeSpan _roundStart;
    private TimeSpan _roundQuickest = TimeSpan.MaxValue;
    private TimeSpan _roundSum;
    private int _roundResponses;
    private bool _roundLimited;
    private bool _roundBeforeLate;
    private bool _wasCut;
    private TimeSpan _baseSince;
    private TimeSpan _baseNow = TimeSpan.MaxValue;
    private TimeSpan _baseBefore = TimeSpan.MaxValue;
    private TimeSpan _mergeUntil = TimeSpan.MinValue;
    private TimeSpan _holdUntil = TimeSpan.MinValue;

    /// <param name="start">The initial rate, which any server is assumed to allow.</param>
    /// <param name="max">The highest rate to try.</param>
    /// <param name="known">
    /// A previously learned rate, or null. A lower one applies until responses justify more. A higher one is only a hint: see
    /// <see cref="SetMax"/>.
    /// </param>
    public RateLearner(double start, double max, TimeSpan now, double? known = null)
    {
        _start = start;
        _max = Math.Max(start, max);
        Rate = start;
        if (known < start) Cut(known.Value);
        else _known = known ?? 0;
        _roundStart = _baseSince = now;
    }

    /// <summary>The current rate limit in requests per second.</summary>
    public double Rate { get; private set; }

    /// <summary>The minimum known latency; zero before the first response.</summary>
    public TimeSpan Base => Quickest is { } known && known < TimeSpan.MaxValue ? known : TimeSpan.Zero;

    private TimeSpan Quickest => _baseNow < _baseBefore ? _baseNow : _baseBefore;

    /// <summary>
    /// Sets the maximum rate once the kind of peer is known. If the peer previously allowed more than the initial rate, half of
    /// the difference is applied immediately and the remainder gradually, because its limits or its load may have changed.
    /// </summary>
    public void SetMax(double max)
    {
        _max = Math.Max(_start, max);
        if (_max > _start && _known > 0)
        {
            Rate = Math.Max(Rate, _start + ((_known - _start) / 2));
            _known = 0;
        }

        Rate = Math.Min(Rate, _max);
    }

    /// <summary>Records that the rate limit delayed a request, so a higher rate would be useful.</summary>
    public void OnLimited() => _roundLimited = true;

    /// <summary>Handles a response.</summary>
    /// <param name="latency">Time to the first byte.</param>
    /// <returns>Tokens to skip so that the server's queue drains; usually 0.</returns>
    public int OnResponse(TimeSpan latency, TimeSpan now)
    {
        int owed = 0;
        if (now - _baseSince >= BaseWindow)
        {
            _baseSince = now;
            _baseBefore = _baseNow;
            _baseNow = TimeSpan.MaxValue;
            owed = DrainTokens;
        }

        if (latency < _baseNow) _baseNow = latency;
        if (latency < _roundQuickest) _roundQuickest = latency;
        _roundSum += latency;
        _roundResponses++;
        TimeSpan taken = now - _roundStart;
        return _roundResponses < RoundResponsesMin || taken < RoundMin ? owed : owed + EndRound(taken, now);
    }

    /// <summary>Handles a rate limit rejection, or a failure that may be one.</summary>
    public void OnRefused(TimeSpan now)
    {
        if (now < _mergeUntil) return;
        _mergeUntil = now + RefusedMerge;
        _holdUntil = now + RefusedHold;
        Cut(Rate * RefusedCut);
        BeginRound(now);
    }

    private int EndRound(TimeSpan taken, TimeSpan now)
    {
        TimeSpan delay = _roundQuickest - Quickest;
        double tokens = delay.TotalSeconds * Rate;
        int owed = 0;

        // If the latencies in the round vary by as much as the delay, the delay may be noise.
        TimeSpan spread = (_roundSum / _roundResponses) - _roundQuickest;
        bool late = tokens > DelayTokens && delay > DelayMin && delay > spread;
        bool throttled = late && (_roundBeforeLate || tokens > SureTokens);
        _roundBeforeLate = late;
        if (throttled)
        {
            // If demand was below the rate, the delivered rate does not reflect the server's limit, so the cut is bounded.
            double delivered = _roundResponses / taken.TotalSeconds;
            double deepCut = _roundLimited ? 0 : Rate / 2;
            double least = tokens <= SureTokens ? Rate * ShallowCut : deepCut;
            Cut(Math.Max(least, Math.Min(Rate, delivered)) * SettleAt);
            owed = (int)Math.Ceiling(Math.Min(tokens, RoundResponsesMin));
        }
        else if (!late && _roundLimited && now >= _holdUntil)
        {
            double growth = _wasCut || Rate < _start ? GrowthGentle : GrowthFirst;
            Rate = Math.Min(_max, Rate * (1 + growth));
        }

        BeginRound(now);
        return owed;
    }

    private void Cut(double rate)
    {
        _wasCut = true;
        Rate = Math.Max(Math.Min(RateMin, _start), rate);
    }

    private void BeginRound(TimeSpan now)
    {
        _roundStart = now;
        _roundResponses = 0;
        _roundSum = TimeSpan.Zero;
        _roundQuickest = TimeSpan.MaxValue;
        _roundLimited = false;
    }
}
