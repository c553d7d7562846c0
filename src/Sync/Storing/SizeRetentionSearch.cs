namespace OpSync.Sync.Storing;

/// <summary>Finds where a chain is cut so that its blocks and their receipts together have no more than some bytes.</summary>
/// <remarks>The less blocks may have, the fewer receipts stay with them. So it halves the span in which their share
/// lies.</remarks>
/// <param name="bytes">What both may have.</param>
/// <param name="receipts">What all receipts have.</param>
public sealed class SizeRetentionSearch(long bytes, long receipts)
{
    /// <summary>What is deleted beyond need is a few thousandths.</summary>
    private const int IterationsMax = 9;

    private readonly long _bytes = bytes;
    private long _low = Math.Max(0, bytes - receipts), _high = bytes;
    private int _iterations;

    /// <summary>Bytes of blocks for which <see cref="IBlockStore.FindCutAsync"/> is to be asked next.</summary>
    public long Blocks { get; private set; } = Math.Max(0, bytes - receipts);

    /// <summary>The lowest height that may stay; 0 if nothing has to go.</summary>
    public ulong End { get; private set; }

    /// <summary>Takes the answer.</summary>
    /// <param name="end">The lowest height from which on blocks have no more than <see cref="Blocks"/>.</param>
    /// <param name="receiptBytes">What the receipts from there on have.</param>
    /// <returns>True if another one is wanted.</returns>
    public bool Take(ulong end, long receiptBytes)
    {
        if (_iterations++ == 0 || Blocks + receiptBytes <= _bytes) (_low, End) = (Blocks, end);
        else _high = Blocks - 1;
        Blocks = _high - ((_high - _low) / 2);
        return _low < _high && _iterations < IterationsMax;
    }
}
