namespace OpSync.Sync.Fetching;

/// <summary>Divides the memory of a silo among its ranges: the more urgent first, equals equally, and something for
/// each.</summary>
/// <remarks>
/// A range says again and again what it could use and how urgent it is; one that falls silent is forgotten. A share limits what a
/// range asks for, not what it holds: if it shrinks, the range keeps its blocks and asks for fewer. Thread-safe.
/// </remarks>
/// <param name="bytes">Bytes to divide, 1 or more.</param>
/// <param name="blocks">Heights to divide, 1 or more.</param>
/// <param name="chains">How many the silo serves. Of several, all but one get at most <see cref="ChainMax"/> of everything
/// together (<see cref="ChainMemoryQuota"/>): if their stores take nothing, the last one needs memory all the same.</param>
public sealed class WindowShares(long bytes, int blocks, int chains = 1)
{
    /// <summary>Heights of all windows of a silo together, unless set otherwise: each may be an active grain with its
    /// payload.</summary>
    public const int BlocksDefault = 16_384;

    /// <summary>Least share, as far as all the least shares take no more than half of everything.</summary>
    public const long BytesMin = 1 << 20;

    /// <summary>Least share in heights, on the same terms.</summary>
    public const int BlocksMin = 64;

    /// <summary>A range that says nothing for so long has ended or moved to another silo.</summary>
    public static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(5);

    /// <summary>What all chains but one may have of the memory, however little that one asks for now.</summary>
    public const double ChainMax = 0.75;

    public long Bytes => bytes;

    public int Blocks => blocks;

    private readonly Lock _lock = new();
    private readonly Dictionary<RangeKey, Claim> _claims = [];

    /// <summary>Says what a range could use, and hears what it may.</summary>
    /// <param name="priority">Greater is more urgent.</param>
    /// <param name="wanted">Bytes and heights it could use, at most.</param>
    /// <param name="now">Monotonic time, of one clock for all ranges.</param>
    /// <param name="held">Bytes that it has asked for or holds. They may be more than its share.</param>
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

                // More urgent ranges of other chains may want everything, and get their chains' room only.
                long left = (long)(bytes * (1 - ChainMax)) / chains;
                share = Math.Max(share, Divide(ofChain, mine, left, BytesMin, static c => c.Bytes));
                share = Math.Min(share, Divide(ofChain, mine, QuotaOf(range.ChainId), BytesMin, static c => c.Bytes));
                _claims[range] = mine with { Taken = Math.Max(held, share) };
            }

            return new WindowShare(share, (int)Divide(_claims.Values, mine, blocks, BlocksMin, static c => c.Blocks));
        }
    }

    /// <summary>A range needs nothing any more.</summary>
    public void Release(RangeKey range)
    {
        lock (_lock) _claims.Remove(range);
    }

    private long QuotaOf(ulong chainId)
    {
        IEnumerable<long> taken = _claims.Where(c => c.Key.ChainId != chainId)
            .GroupBy(static c => c.Key.ChainId, static (_, ranges) => ranges.Sum(static r => r.Value.Taken));
        return ChainMemoryQuota.Compute((long)(bytes * ChainMax), [.. taken.Concat(Enumerable.Repeat(0L, chains)).Take(chains - 1)]);
    }

    /// <summary>Each range gets the least share. The rest goes to the more urgent first, and is divided equally among equals.
    /// What one of them does not need, the others share.</summary>
    private static long Divide(
        IReadOnlyCollection<Claim> claims, Claim mine, long total, long leastWanted, Func<Claim, long> part)
    {
        long least = Math.Min(leastWanted, total / 2 / claims.Count), remaining = total;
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
