namespace OpSync.Sync.Storing;

/// <summary>Finds the pruning height at which a chain's blocks and receipts together fit a size limit.</summary>
/// <remarks>
/// A smaller allowance for blocks also retains fewer receipts, so this is a binary search for the blocks' share of the limit.
/// </remarks>
/// <param name="bytes">The size limit for both.</param>
/// <param name="receipts">Total size of all stored receipts.</param>
public sealed class SizeRetentionSearch(long bytes, long receipts)
{
    /// <summary>Maximum number of search steps. This limits excess pruning to a few thousandths.</summary>
    private const int IterationsMax = 9;

    private readonly long _bytes = bytes;
    private long _low = Math.Max(0, bytes - receipts);
    private long _high = bytes;
    private int _iterations;

    /// <summary>The block allowance in bytes to pass to <see cref="IBlockStore.FindCutAsync"/> next.</summary>
    public long Blocks { get; private set; } = Math.Max(0, bytes - receipts);

    /// <summary>The lowest height to retain; 0 if nothing must be pruned.</summary>
    public ulong End { get; private set; }

    /// <summary>Accepts the result of one search step.</summary>
    /// <param name="end">The lowest height from which the blocks total at most <see cref="Blocks"/> bytes.</param>
    /// <param name="receiptBytes">Size of the receipts from that height on.</param>
    /// <returns>True if another step is needed.</returns>
    public bool Take(ulong end, long receiptBytes)
    {
        if (_iterations++ == 0 || Blocks + receiptBytes <= _bytes)
        {
            _low = Blocks;
            End = end;
        }
        else
        {
            _high = Blocks - 1;
        }

        Blocks = _high - ((_high - _low) / 2);
        return _low < _high && _iterations < IterationsMax;
    }
}
