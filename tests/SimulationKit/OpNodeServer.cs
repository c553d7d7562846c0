using OpSync.Sync.Peers;

namespace OpSync.SimulationKit;

/// <summary>A server-side rate limiter that follows op-node's order of operations (op-node p2p/sync.go).</summary>
/// <remarks>
/// A request waits for a global token, then for the lock on the peer table, and then, holding the lock, for a per-peer token. One
/// throttled peer therefore delays all others. A wait that would exceed the deadline fails immediately. Both buckets serve in
/// order, so the outcome is computed when the request arrives.
/// </remarks>
/// <param name="limits">The rate limits.</param>
/// <param name="background">
/// Requests per second from other well-behaved peers, which use global tokens and never wait for their own.
/// </param>
/// <param name="random">Randomizes the arrival times of background requests.</param>
internal sealed class OpNodeServer(ServerLimits limits, double background, Random random)
{
    private readonly TokenBucket _total = new(limits.TotalRate, limits.TotalBurst, TimeSpan.Zero);
    private readonly Dictionary<string, TokenBucket> _askers = [];
    private TimeSpan _lockFree = TimeSpan.MinValue;
    private TimeSpan _nextOther = TimeSpan.Zero;

    /// <summary>Number of rejected requests.</summary>
    public int Refused { get; private set; }

    /// <summary>Number of requests delayed by 100 ms or more.</summary>
    public int Delayed { get; private set; }

    /// <summary>Handles an incoming request.</summary>
    /// <returns>When it is served or rejected, and which of the two.</returns>
    public (TimeSpan At, bool IsServed) Admit(string asker, TimeSpan now)
    {
        LetOthersAsk(now);
        TimeSpan deadline = now + limits.ThrottleMax;
        if (!_total.TryReserve(1, now, limits.ThrottleMax, out TimeSpan wait)) return Refuse(now);
        TimeSpan at = Max(now + wait, _lockFree);
        if (!_askers.TryGetValue(asker, out TokenBucket? own))
            _askers.Add(asker, own = new TokenBucket(limits.PeerRate, limits.PeerBurst, at));
        if (at > deadline || !own.TryReserve(1, at, deadline - at, out TimeSpan ownWait)) return Refuse(at);
        _lockFree = at + ownWait;
        if (_lockFree - now >= TimeSpan.FromMilliseconds(100)) Delayed++;
        return (_lockFree, true);
    }

    private (TimeSpan At, bool IsServed) Refuse(TimeSpan at)
    {
        Refused++;
        return (at, false);
    }

    private void LetOthersAsk(TimeSpan now)
    {
        if (background <= 0) return;
        for (; _nextOther <= now; _nextOther += TimeSpan.FromSeconds(-Math.Log(1 - random.NextDouble()) / background))
            _total.TryReserve(1, _nextOther, limits.ThrottleMax, out _);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
