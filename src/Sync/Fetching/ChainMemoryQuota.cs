namespace OpSync.Sync.Fetching;

/// <summary>
/// Computes the memory quota of one of several chains. A chain whose store is stalled holds its memory indefinitely. Therefore
/// all chains except any one must together stay within a limit, which leaves memory for that chain however many others stall.
/// </summary>
/// <remarks>
/// A third of the limit is divided among the chains and reserved for each, even while unused. The remainder is first come, first
/// served.
/// </remarks>
public static class ChainMemoryQuota
{
    private const int ReservedDivisor = 3;

    /// <summary>Returns the number of bytes that a chain may currently hold.</summary>
    /// <param name="limit">Combined limit in bytes for all chains but one.</param>
    /// <param name="others">The bytes that each other chain holds or may hold, including zeros. At least one entry.</param>
    public static long Compute(long limit, IReadOnlyCollection<long> others)
    {
        long reserved = Math.Max(1, limit / ReservedDivisor / others.Count);
        long all = others.Sum(o => Math.Max(o, reserved));
        long least = Math.Max(others.Min(), reserved);
        return Math.Max(reserved, limit - (all - least));
    }
}
