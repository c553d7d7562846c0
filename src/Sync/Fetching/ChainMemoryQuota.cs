namespace OpSync.Sync.Fetching;

/// <summary>How much one of several chains may hold. A chain whose store takes nothing keeps what it has, for any time. So all
/// chains but one stay within a limit together, whichever that one is: however many stall, the rest is left to it.</summary>
/// <remarks>A third of the limit is divided among the chains, and kept for each also while it does not use it. The remainder
/// goes to whoever comes first.</remarks>
public static class ChainMemoryQuota
{
    private const int ReservedDivisor = 3;

    /// <summary>Bytes that a chain may hold now.</summary>
    /// <param name="limit">Bytes of all chains but one.</param>
    /// <param name="others">What each other chain holds or may hold, also if that is nothing. One or more.</param>
    public static long Compute(long limit, IReadOnlyCollection<long> others)
    {
        long reserved = Math.Max(1, limit / ReservedDivisor / others.Count);
        long all = others.Sum(o => Math.Max(o, reserved)), least = Math.Max(others.Min(), reserved);
        return Math.Max(reserved, limit - (all - least));
    }
}
