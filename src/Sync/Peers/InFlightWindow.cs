namespace OpSync.Sync.Peers;

/// <summary>Adapts the limit on in-flight requests to one peer. Not thread-safe.</summary>
/// <remarks>
/// <code>
/// response while all slots were in use    +1
/// timeout                                 -2, and no growth for a while
/// rejection                               -25%, and no growth for a while
/// response after being unresponsive       back to at least the initial limit
/// </code>
/// </remarks>
/// <param name="start">The initial limit, at least 1.</param>
internal sealed class InFlightWindow(int start, int max)
{
    /// <summary>Reduction of the limit after a timeout.</summary>
    public const int ShrinkBy = 2;

    /// <summary>
    /// For this long, the limit does not grow after a timeout or rejection, and does not shrink again after a timeout, because
    /// concurrent requests time out together.
    /// </summary>
    public static readonly TimeSpan Freeze = TimeSpan.FromSeconds(5);

    /// <summary>Rejections within this interval count as one.</summary>
    public static readonly TimeSpan RefusedMerge = TimeSpan.FromSeconds(1);

    private readonly int _start = Math.Clamp(start, 1, max);
    private TimeSpan _frozenUntil = TimeSpan.MinValue;
    private TimeSpan _mergeUntil = TimeSpan.MinValue;
    private TimeSpan _refusedUntil = TimeSpan.MinValue;
    private bool _full;
    private bool _silent;

    /// <summary>Maximum number of in-flight requests, at least 1.</summary>
    public int Limit { get; private set; } = Math.Clamp(start, 1, max);

    /// <summary>Records the number of in-flight requests after a grant.</summary>
    public void OnAdmitted(int open) => _full = open >= Limit;

    /// <summary>Handles a response.</summary>
    /// <param name="ceiling">Current upper bound for growth.</param>
    /// <param name="floor">
    /// Concurrency that the peer can certainly use. The limit grows to this value even after a timeout.
    /// </param>
    public void OnResponse(int ceiling, TimeSpan now, int floor = 0)
    {
        if (_silent && Limit < _start) Limit = _start;
        _silent = false;
        bool mayGrow = now >= _refusedUntil && (now >= _frozenUntil || Limit < floor);
        if (_full && mayGrow && Limit < Math.Min(max, ceiling)) Limit++;
    }

    /// <summary>Handles a timeout.</summary>
    /// <param name="floor">
    /// Lower bound for the limit: 0 for an unresponsive peer, otherwise what its rate can use. Without it, 1 slow response in 10
    /// would throttle all the others.
    /// </param>
    public void OnTimeout(TimeSpan now, int floor)
    {
        _silent |= floor == 0;
        if (now < _frozenUntil) return;
        _frozenUntil = now + Freeze;
        Limit = Math.Max(Math.Max(1, Math.Min(floor, Limit)), Limit - ShrinkBy);
    }

    /// <summary>Handles a request that the peer rejected or aborted, which may mean that it has too many in flight.</summary>
    public void OnRefused(TimeSpan now)
    {
        _refusedUntil = now + Freeze;
        if (now < _mergeUntil) return;
        _mergeUntil = now + RefusedMerge;
        Limit = Math.Max(1, Limit - ((Limit + 3) / 4));
    }
}
