namespace OpSync.Codec.Primitives;

/// <summary>Exponential backoff: a delay that doubles with each failure, from <paramref name="First"/> up to a limit.</summary>
/// <param name="First">Delay after the first failure.</param>
/// <param name="Max">Longest delay.</param>
public readonly record struct Backoff(TimeSpan First, TimeSpan Max)
{
    /// <summary>Creates a backoff that stops growing after a number of doublings.</summary>
    public Backoff(TimeSpan first, int doublingsMax)
        : this(first, new Backoff(first, TimeSpan.MaxValue).After(doublingsMax))
    {
    }

    /// <summary>Returns the delay after a number of earlier failures. Any count is valid; it cannot overflow.</summary>
    public TimeSpan After(int earlierFailures)
    {
        int doublings = Math.Clamp(earlierFailures, 0, 63);
        return First.Ticks > Max.Ticks >> doublings ? Max : TimeSpan.FromTicks(First.Ticks << doublings);
    }

    /// <summary>Returns the delay that follows <paramref name="previous"/>, which is zero before the first failure.</summary>
    public TimeSpan Next(TimeSpan previous) =>
        previous > TimeSpan.Zero ? new Backoff(previous, Max).After(1) : After(0);
}
