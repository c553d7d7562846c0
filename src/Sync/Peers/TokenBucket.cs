namespace OpSync.Sync.Peers;

/// <summary>
/// A token bucket that receives the time as a parameter. It starts full, refills continuously, and may go into debt.
/// </summary>
/// <remarks>
/// Follows the semantics of golang.org/x/time/rate, which op-node uses as both client and server. A reservation takes its tokens
/// immediately and returns the time to wait. More tokens than the burst are never granted. A reservation that would wait too long
/// fails immediately and takes nothing. If time goes backwards, no time passes. Not thread-safe.
/// </remarks>
public sealed class TokenBucket
{
    /// <summary>Tolerance for a full token, so that rounding errors do not cause an extra wait.</summary>
    private const double Epsilon = 1e-6;

    private double _tokens;
    private TimeSpan _last;

    /// <param name="rate">Tokens per second, above 0 and finite.</param>
    /// <param name="burst">Tokens it holds when full, 1 or more.</param>
    /// <param name="tokens">What is in it, up to one burst above or below 0; null if it is full.</param>
    public TokenBucket(double rate, int burst, TimeSpan now, double? tokens = null)
    {
        if (rate <= 0 || !double.IsFinite(rate))
            throw new ArgumentOutOfRangeException(nameof(rate), rate, "Must be positive and finite.");
        ArgumentOutOfRangeException.ThrowIfLessThan(burst, 1);
        Rate = rate;
        Burst = burst;
        _tokens = tokens is { } left && double.IsFinite(left) ? Math.Clamp(left, -burst, burst) : burst;
        _last = now;
    }

    /// <summary>Tokens per second.</summary>
    public double Rate { get; private set; }

    /// <summary>Tokens it holds when full.</summary>
    public int Burst { get; private set; }

    /// <summary>Tokens at the last update; negative in debt.</summary>
    public double Level => _tokens;

    /// <summary>Returns the number of full tokens available; 0 in debt.</summary>
    public int Available(TimeSpan now)
    {
        Advance(now);
        return Math.Max(0, (int)Math.Floor(_tokens + Epsilon));
    }

    /// <summary>Takes tokens if they are there.</summary>
    /// <param name="count">0 or more.</param>
    public bool TryTake(int count, TimeSpan now) => TryReserve(count, now, TimeSpan.Zero, out _);

    /// <summary>Reserves tokens, in advance if necessary, and returns how long to wait before acting.</summary>
    /// <param name="count">0 or more.</param>
    /// <param name="waitMax">The reservation fails if the wait would be longer.</param>
    /// <param name="wait">
    /// Time to wait. On failure, the time after which the same call would succeed, or <see cref="TimeSpan.MaxValue"/> if it never
    /// will.
    /// </param>
    /// <returns>
    /// False, with nothing reserved, if the wait would be too long or <paramref name="count"/> exceeds the burst.
    /// </returns>
    public bool TryReserve(int count, TimeSpan now, TimeSpan waitMax, out TimeSpan wait)
    {
        wait = WaitFor(count, now);
        if (wait > waitMax)
        {
            if (wait < TimeSpan.MaxValue && waitMax > TimeSpan.Zero) wait -= waitMax;
            return false;
        }

        _tokens -= count;
        return true;
    }

    /// <summary>How long until <paramref name="count"/> tokens are there; <see cref="TimeSpan.MaxValue"/> if never.</summary>
    public TimeSpan WaitFor(int count, TimeSpan now)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        Advance(now);
        if (count > Burst) return TimeSpan.MaxValue;
        double lacking = count - _tokens;
        return lacking <= Epsilon ? TimeSpan.Zero : Ticks(Math.Ceiling(lacking / Rate * TimeSpan.TicksPerSecond));
    }

    /// <summary>Deducts tokens unconditionally, for example as the cost of an error.</summary>
    /// <param name="debtMax">Caps the debt; null for one burst.</param>
    public void Owe(int count, TimeSpan now, double? debtMax = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        Advance(now);
        _tokens = Math.Max(_tokens - count, Math.Min(_tokens, -(debtMax ?? Burst)));
    }

    /// <summary>Fills at another rate from now on.</summary>
    /// <param name="rate">Tokens per second, above 0 and finite.</param>
    /// <param name="burst">Tokens that it holds from now on, 1 or more; null for as many as before.</param>
    public void SetRate(double rate, TimeSpan now, int? burst = null)
    {
        if (rate <= 0 || !double.IsFinite(rate))
            throw new ArgumentOutOfRangeException(nameof(rate), rate, "Must be positive and finite.");
        Advance(now);
        Rate = rate;
        Burst = Math.Max(1, burst ?? Burst);
        _tokens = Math.Min(_tokens, Burst);
    }

    /// <summary>Refunds tokens that were reserved but not used.</summary>
    public void Refund(int count, TimeSpan now)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        Advance(now);
        _tokens = Math.Min(Burst, _tokens + count);
    }

    private void Advance(TimeSpan now)
    {
        if (now > _last) _tokens = Math.Min(Burst, _tokens + (now - _last).TotalSeconds * Rate);
        _last = now;
    }

    private static TimeSpan Ticks(double ticks) => ticks >= long.MaxValue ? TimeSpan.MaxValue : TimeSpan.FromTicks((long)ticks);
}
