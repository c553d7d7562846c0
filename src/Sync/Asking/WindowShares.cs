namespace OpSync.Sync.Asking;

/// <summary>Divides the memory of a silo among its ranges: the more urgent first, equals equally, and something for
/// each.</summary>
/// <remarks>
/// A range says again and again what it could use and how urgent it is; one that falls silent is forgotten. A share limits what a
/// range asks for, not what it holds: if it shrinks, the range keeps its blocks and asks for fewer. Thread-safe.
/// </remarks>
/// <param name="bytes">Bytes to divide, 1 or more.</param>
/// <param name="blocks">Heights to divide, 1 or more.</param>
/// <param name="hasOthers">True if the silo serves several chains. Then the ranges of one chain get at most
/// <see cref="ChainMax"/> of everything: if its store takes nothing, the others need memory all the same.</param>
public sealed class WindowShares(long bytes, int blocks, bool hasOthers = false)
{
    /// <summary>Heights of all windows of a silo together, unless set otherwise: each may be an active grain with its
    /// payload.</summary>
    public const int BlocksDefault = 16_384;

    /// <summary>Least share, as far as all the least shares take no more than half of everything.</summary>
    public const long BytesMin = 1 << 20;

    /// <summary>Least share in heights, on the same terms.</summary>
    public const int BlocksMin = 64;

    /// <summary>A range that says nothing for so long has ended or moved to another silo.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    /// <summary>What one chain may have of the memory, however little the others ask for now.</summary>
    public const double ChainMax = 0.75;

    public long Bytes => bytes;

    public int Blocks => blocks;

    private readonly Lock _lock = new();
    private readonly Dictionary<RangeKey, Claim> _claims = [];

    /// <summary>Says what a range could use, and hears what it may.</summary>
    /// <param name="priority">Greater is more urgent.</param>
    /// <param name="wanted">Bytes and heights it could use, at most.</param>
    /// <param name="now">Monotonic time, of one clock for all ranges.</param>
    public WindowShare Claimed(RangeKey range, int priority, WindowShare wanted, TimeSpan now)
    {
        lock (_lock)
        {
            _claims[range] = new Claim(priority, Math.Max(0, wanted.Bytes), Math.Max(0, wanted.Blocks), now);
            foreach ((RangeKey key, Claim claim) in _claims)
            {
                if (now - claim.Said > Silence) _claims.Remove(key);
            }

            Claim mine = _claims[range];
            long share = Divide(_claims.Values, mine, bytes, BytesMin, static c => c.Bytes);
            if (hasOthers)
            {
                Claim[] ofChain = [.. _claims.Where(c => c.Key.ChainId == range.ChainId).Select(static c => c.Value)];
                share = Math.Min(
                    share, Divide(ofChain, mine, Math.Max(1, (long)(bytes * ChainMax)), BytesMin, static c => c.Bytes));
            }

            return new WindowShare(share, (int)Divide(_claims.Values, mine, blocks, BlocksMin, static c => c.Blocks));
        }
    }

    /// <summary>A range needs nothing any more.</summary>
    public void Leave(RangeKey range)
    {
        lock (_lock) _claims.Remove(range);
    }

    /// <summary>Each range gets the least share. The rest goes to the more urgent first, and is divided equally among equals.
    /// What one of them does not need, the others share.</summary>
    private static long Divide(
        IReadOnlyCollection<Claim> claims, Claim mine, long total, long leastWanted, Func<Claim, long> part)
    {
        long least = Math.Min(leastWanted, total / 2 / claims.Count), rest = total;
        List<long> equals = [];
        foreach (Claim claim in claims)
        {
            long more = Math.Max(0, part(claim) - least);
            rest -= least;
            if (claim.Priority > mine.Priority) rest -= more;
            else if (claim.Priority == mine.Priority) equals.Add(more);
        }

        rest = Math.Max(0, rest);
        equals.Sort();
        long fair = 0;
        for (int i = 0; i < equals.Count; i++)
        {
            fair = rest / (equals.Count - i);
            if (equals[i] >= fair) break;
            rest -= equals[i];
        }

        return least + Math.Min(Math.Max(0, part(mine) - least), fair);
    }

    private readonly record struct Claim(int Priority, long Bytes, int Blocks, TimeSpan Said);
}
