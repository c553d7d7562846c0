namespace OpSync.Sync.Peers;

/// <summary>How fast one RPC endpoint is called, and how many calls go in one request. Both follow what it grants.</summary>
/// <remarks>
/// A provider grants so many calls a second, and often a second's worth at once. It refuses the rest, call by call or the whole
/// request, and rarely says when to come back. So the limit is counted:
/// <code>
/// nothing refused yet     as fast as the options allow
/// first refusal           what was granted by then was a full bucket and what it was filled with
/// later refusals          what was granted since the last one
/// no refusal              a little more each second, while it is used
/// nothing granted at all  smaller requests, after pauses that double
/// </code>
/// Not thread-safe.
/// </remarks>
public sealed class EndpointRateController
{
    /// <summary>Calls in the first request. A provider with a small allowance loses no more than that on headers.</summary>
    public const int CallsFirst = 32;

    /// <summary>A limited endpoint gets requests of this part of a second's calls: whoever counts requests counts few.</summary>
    public const int RequestsPerSecond = 4;

    /// <summary>Growth in a second after the first refusal: the bucket may have been smaller than a second's worth.</summary>
    private const double GrowthFirst = 0.5;

    /// <summary>Growth in a second once the limit was confirmed.</summary>
    private const double GrowthGentle = 0.03;

    /// <summary>A refusal takes at least this part off the limit.</summary>
    private const double RefusedCut = 0.04;

    /// <summary>A limit is in use if this part of it was granted.</summary>
    private const double UsedMin = 0.8;

    /// <summary>Calls without a problem after which larger requests are tried again, if one was refused for its size.</summary>
    private const int AcceptedBeforeGrowth = 100;

    /// <summary>What was granted in less time says nothing.</summary>
    private static readonly TimeSpan CountMin = TimeSpan.FromMilliseconds(500);

    /// <summary>After so long without a call the provider's bucket is taken to be full.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(10);

    private readonly double _rateMax;
    private readonly bool _isConfigured;
    private readonly int _callsLargest;
    private readonly TokenBucket _bucket;
    private int _callsMax;
    private int _accepted;
    private bool _wasTooMany;
    private double _growth = GrowthFirst;

    // What was granted since a moment when the provider's bucket was full, or empty.
    private long _granted;
    private TimeSpan _countedFrom;
    private bool _wasFull = true;

    private TimeSpan _growAt;
    private long _grantedBefore;
    private TimeSpan _calledAt;
    private TimeSpan _refusedAt = TimeSpan.MinValue;
    private TimeSpan _backoffUntil = TimeSpan.MinValue;
    private int _emptyInRow;

    public EndpointRateController(RpcEndpointLimits options, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        _rateMax = options.Rate ?? options.RateMax;
        _isConfigured = options.Rate is not null;

        // A configured rate counts for each call: no request has more than a second's worth.
        _callsLargest = (int)Math.Clamp(_rateMax, 1, RpcEndpointLimits.CallsMax);
        _callsMax = Math.Min(CallsFirst, _callsLargest);
        _bucket = new TokenBucket(_rateMax, _callsLargest, now);
        _countedFrom = _growAt = _calledAt = now;
        Limit = options.Rate;
    }

    /// <summary>Calls per second that are configured, or that the endpoint was found to grant; null while it has refused
    /// none.</summary>
    public double? Limit { get; private set; }

    /// <summary>How long the endpoint is left alone.</summary>
    public TimeSpan BackoffLeft(TimeSpan now) => _backoffUntil > now ? _backoffUntil - now : TimeSpan.Zero;

    /// <summary>Most calls in one request.</summary>
    public int CallsMax => Limit is { } limit ? (int)Math.Clamp(limit / RequestsPerSecond, 1, _callsMax) : _callsMax;

    /// <summary>Takes the right to make calls, ahead of time if need be.</summary>
    /// <param name="calls">1 or more. What is beyond a second's worth is not waited for.</param>
    /// <param name="waitMax">A longer wait fails.</param>
    /// <param name="wait">Time to wait before the calls are made, or after which to ask again.</param>
    public bool TryReserve(int calls, TimeSpan waitMax, TimeSpan now, out TimeSpan wait)
    {
        wait = BackoffLeft(now);
        if (wait > TimeSpan.Zero) return false;
        if (!_bucket.TryReserve(Math.Min(calls, _bucket.Burst), now, waitMax, out wait)) return false;
        if (now - _calledAt > Idle) CountFrom(now, isFull: true);
        _calledAt = now + wait;
        return true;
    }

    /// <summary>A request was answered.</summary>
    /// <param name="refused">Those that were refused for the endpoint's rate.</param>
    /// <param name="retryAfter">When to come back, if the endpoint says so; else zero.</param>
    /// <param name="sentAt">When the request was sent.</param>
    public void OnResponse(int calls, int refused, TimeSpan retryAfter, TimeSpan sentAt, TimeSpan now)
    {
        _granted += calls - refused;
        if (refused < calls) _emptyInRow = 0;
        if (retryAfter > TimeSpan.Zero) _backoffUntil = now + retryAfter;
        if (refused == 0) OnGranted(calls, now);
        else if (sentAt > _refusedAt) OnRefused(calls, refused, now);   // what was sent before that met the same limit
    }

    /// <summary>A request was refused since it had too many calls, or since the answer would be too large.</summary>
    public void OnTooMany(int calls)
    {
        _wasTooMany = true;
        if (calls > 1 && calls <= _callsMax) _callsMax = calls / 2;
    }

    private void OnGranted(int calls, TimeSpan now)
    {
        // What was refused once may have been a bad moment: now and then a larger request is tried.
        _accepted++;
        bool mayGrow = _wasTooMany ? _accepted % AcceptedBeforeGrowth == 0 : calls >= _callsMax;
        if (mayGrow) _callsMax = Math.Min(_callsLargest, _callsMax * 2);
        if (Limit is not { } limit || now - _growAt < TimeSpan.FromSeconds(1)) return;
        double used = (_granted - _grantedBefore) / (now - _growAt).TotalSeconds;
        (_growAt, _grantedBefore) = (now, _granted);
        if (used >= limit * UsedMin) SetLimit(limit * (1 + _growth), now);
    }

    private void OnRefused(int calls, int refused, TimeSpan now)
    {
        _refusedAt = now;
        double seconds = (now - _countedFrom).TotalSeconds;
        if (refused == calls && _granted == 0)
        {
            // Perhaps the request was larger than all that is ever granted at once, or the allowance of the day is used up.
            _wasTooMany = true;
            _callsMax = Math.Max(1, Math.Min(_callsMax, calls / 4));
            TimeSpan backoff = InitialBackoff * (1 << Math.Min(_emptyInRow++, 10));
            TimeSpan until = now + (backoff < BackoffMax ? backoff : BackoffMax);
            if (until > _backoffUntil) _backoffUntil = until;
            return;
        }

        // Nothing is left there now. What was saved up here would be refused.
        _bucket.TryTake(_bucket.Available(now), now);
        if (!_wasFull && seconds < CountMin.TotalSeconds) return;
        double counted = _granted / (_wasFull ? 1 + seconds : seconds);
        if (Limit is not null) _growth = GrowthGentle;
        SetLimit(Math.Min(counted, (Limit ?? double.MaxValue) * (1 - RefusedCut)), now);
        CountFrom(now, isFull: false);
    }

    private void SetLimit(double limit, TimeSpan now)
    {
        limit = Math.Clamp(limit, Math.Min(1, _rateMax), _rateMax);
        Limit = limit < _rateMax || _isConfigured ? limit : null;   // what it refused was a bad moment
        _bucket.SetRate(limit, now, (int)Math.Min(limit, _callsLargest));
    }

    private void CountFrom(TimeSpan now, bool isFull)
    {
        (_countedFrom, _wasFull) = (now, isFull);
        (_growAt, _granted, _grantedBefore) = (now, 0, 0);
    }
}
