namespace OpSync.Sync.Fetching;

/// <summary>
/// Divides a silo's memory among its ranges: by priority, equally within a priority, and with a minimum share for each.
/// </summary>
/// <remarks>
/// Each range periodically renews its demand and priority; a claim that is not renewed expires. A share limits what a range
/// requests, not what it holds: if the share shrinks, the range keeps its blocks and requests fewer. Thread-safe.
/// </remarks>
/// <param name="bytes">Bytes to divide, at least 1.</param>
/// <param name="blocks">Heights to divide, at least 1.</param>
/// <param name="chains">
/// Number of chains that the silo serves. All but one together get at most <see cref="ChainMax"/> of the total
/// (<see cref="ChainMemoryQuota"/>), so that the last one still has memory if their stores stall.
/// </param>
public sealed class WindowShares(long bytes, int blocks, int chains = 1)
{
    /// <summary>Default total number of heights in all windows of a silo. Each may be an active grain with its payload.</summary>
    public const int BlocksDefault = 16_384;

    /// <summary>Minimum share in bytes, provided that all minimum shares together take at most half of the total.</summary>
    public const long BytesMin = 1 << 20;

    /// <summary>Minimum share in heights, under the same condition.</summary>
    public const int BlocksMin = 64;

    /// <summary>A range that has not renewed its claim for this long has ended or moved to another silo.</summary>
    public static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maximum fraction of the memory that all chains but one may use together, however little that one currently needs.
    /// </summary>
    public const double ChainMax = 0.75;

    public long Bytes => bytes;

    public int Blocks => blocks;

    private readonly Lock _lock = new();
    private readonly Dictionary<RangeKey, Claim> _claims = [];

    /// <summary>Records a range's demand and returns its share.</summary>
    /// <param name="priority">Higher is more urgent.</param>
    /// <param name="wanted">The maximum bytes and heights that it could use.</param>
    /// <param name="now">Monotonic time, from the same clock for all ranges.</param>
    /// <param name="held">Bytes that it has requested or holds, which may exceed its share.</param>
    public WindowShare UpdateClaim(RangeKey range, int priority, WindowShare wanted, TimeSpan now, long held = 0)
    {
        lock (_lock)
        {
            _claims[range] = new Claim(priority, Math.Max(0, wanted.Bytes), Math.Max(0, wanted.Blocks), now);
            foreach ((RangeKey key, Claim claim) in _claims)
            {
                if (now - claim.UpdatedAt > ClaimTimeout) _claims.Remove(key);
            }

            Claim mine = _claims[range];
            long share = Divide(_claims.Values, mine, bytes, BytesMin, static c => c.Bytes);
            if (chains > 1)
            {
                Claim[] ofChain = [.. _claims.Where(c => c.Key.ChainId == range.ChainId).Select(static c => c.Value)];

                // Higher-priority ranges of other chains may demand everything, but get only their chains' quotas.
                long left = (long)(bytes * (1 - ChainMax)) / chains;
                share = Math.Max(share, Divide(ofChain, mine, left, BytesMin, static c => c.Bytes));
                share = Math.Min(share, Divide(ofChain, mine, QuotaOf(range.ChainId), BytesMin, static c => c.Bytes));
                _claims[range] = mine with { Taken = Math.Max(held, share) };
            }

            return new WindowShare(share, (int)Divide(_claims.Values, mine, blocks, BlocksMin, static c => c.Blocks));
        }
    }

    /// <summary>Releases a range's claim.</summary>
    public void Release(RangeKey range)
    {
        lock (_lock) _claims.Remove(range);
    }

    /// <summary>Returns the number of ranges with a current claim, which are the open ranges on this silo.</summary>
    public int CountClaims(TimeSpan now)
    {
        lock (_lock) return _claims.Values.Count(claim => now - claim.UpdatedAt <= ClaimTimeout);
    }

    private long QuotaOf(ulong chainId)
    {
        IEnumerable<long> taken = _claims.Where(c => c.Key.ChainId != chainId)
            .GroupBy(static c => c.Key.ChainId, static (_, ranges) => ranges.Sum(static r => r.Value.Taken));
        return ChainMemoryQuota.Compute(
            (long)(bytes * ChainMax), [.. taken.Concat(Enumerable.Repeat(0L, chains)).Take(chains - 1)]);
    }

    /// <summary>
    /// Gives each range the minimum share, then distributes the remainder by priority, with max-min fairness within a priority.
    /// </summary>
    private static long Divide(
        IReadOnlyCollection<Claim> claims, Claim mine, long total, long leastWanted, Func<Claim, long> part)
    {
        long least = Math.Min(leastWanted, total / 2 / claims.Count);
        long remaining = total;
        List<long> equals = [];
        foreach (Claim claim in claims)
        {
            long more = Math.Max(0, part(claim) - least);
            remaining -= least;
            if (claim.Priority > mine.Priority) remaining -= more;
            else if (claim.Priority == mine.Priority) equals.Add(more);
        }

        remaining = Math.Max(0, remaining);
        equals.Sort();
        long fair = 0;
        for (int i = 0; i < equals.Count; i++)
        {
            fair = remaining / (equals.Count - i);
            if (equals[i] >= fair) break;
            remaining -= equals[i];
        }

        return least + Math.Min(Math.Max(0, part(mine) - least), fair);
    }

    /// <param name="Taken">Bytes that the range holds, or may hold by its last share.</param>
    private readonly record struct Claim(int Priority, long Bytes, int Blocks, TimeSpan UpdatedAt, long Taken = 0);
}
