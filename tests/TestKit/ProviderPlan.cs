namespace OpSync.TestKit;

/// <summary>How a provider rejects calls over its rate limit.</summary>
public enum PlanRefusal
{
    /// <summary>Rejects individual calls in a batch and serves the others.</summary>
    EachCall,

    /// <summary>Rejects the whole request with HTTP 429 and no Retry-After.</summary>
    WholeRequest,
}

/// <summary>A provider's rate limit for one customer, as a token bucket of credits. Rejected calls are free.</summary>
/// <param name="perSecond">Credits per second.</param>
/// <param name="refusal">How calls over the limit are rejected.</param>
/// <param name="time">The clock; null for the system clock.</param>
public sealed class ProviderPlan(double perSecond, PlanRefusal refusal, TimeProvider? time = null)
{
    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly Lock _lock = new();
    private double _used;
    private long _lookedAt;

    public PlanRefusal Refusal => refusal;

    /// <summary>Bucket capacity, in seconds of credits.</summary>
    public double BurstSeconds { get; init; } = 1;

    /// <summary>Credits that a method costs.</summary>
    public Func<string, double> Price { get; init; } = static _ => 1;

    /// <summary>A request costs one credit, however many calls it has.</summary>
    public bool CountsRequests { get; init; }

    /// <summary>Returns whether each call in a request is allowed.</summary>
    public bool[] Take(IReadOnlyList<string> methods)
    {
        lock (_lock)
        {
            long now = _time.GetTimestamp();
            _used = Math.Max(0, _used - (_time.GetElapsedTime(_lookedAt, now).TotalSeconds * perSecond));
            _lookedAt = now;
            if (refusal == PlanRefusal.EachCall) return [.. methods.Select(m => TryTake(Price(m)))];
            bool isGranted = TryTake(CountsRequests ? 1 : methods.Sum(Price));
            return [.. methods.Select(_ => isGranted)];
        }
    }

    private bool TryTake(double price)
    {
        if (_used + price > perSecond * BurstSeconds) return false;
        _used += price;
        return true;
    }
}
