namespace OpSync.Codec.Primitives;

/// <summary>A token bucket that starts full and whose state is one timestamp (generic cell rate algorithm).</summary>
/// <remarks>Not thread-safe. This is a mutable struct, so a field of this type must not be readonly.</remarks>
/// <param name="burst">Capacity in tokens.</param>
/// <param name="perSecond">Refill rate, from 1 to 10,000,000.</param>
public struct GcraLimiter(int burst, int perSecond)
{
    private long _fullAt;

    /// <summary>Takes <paramref name="cost"/> tokens if all of them are available.</summary>
    /// <param name="now">Monotonic time, not negative.</param>
    public bool TryTake(TimeSpan now, int cost = 1)
    {
        long ticksPerToken = TimeSpan.TicksPerSecond / perSecond;
        long fullAt = Math.Max(_fullAt, now.Ticks) + cost * ticksPerToken;
        if (fullAt - now.Ticks > burst * ticksPerToken) return false;
        _fullAt = fullAt;
        return true;
    }

    /// <summary>Takes <paramref name="cost"/> tokens if all of them are available at the clock's current timestamp.</summary>
    public bool TryTake(TimeProvider time, int cost = 1) => TryTake(time.GetElapsedTime(startingTimestamp: 0), cost);
}
