using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.OpNode;

/// <summary>
/// Finds where to resume with an op-node that reports no head. It is sent one block at a time, and reports its heads as soon as
/// its execution client can execute one.
/// </summary>
/// <remarks>
/// <code>
/// stored  ====|============|=======|=|=======     the first try: above the block that it was seen at, or else the newest one
///             4            3       2 1            the next ones: 128, 512, 2,048 ... blocks below, down to the first one
/// </code>
/// </remarks>
/// <param name="seen">Its last known head height, or null.</param>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class OpNodeHeadProbe(ulong? seen, ulong genesis)
{
    /// <summary>Time allowed for the node to process a block and report its heads.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private int _tries;
    private (ulong Block, Instant At)? _last;

    /// <summary>Height of the last block sent to the node.</summary>
    public ulong Block => _last?.Block ?? genesis + 1;

    /// <summary>True if the node reported no head even after it was sent the first block after genesis.</summary>
    public bool IsExhausted { get; private set; }

    /// <summary>Returns the block to send; null to keep waiting for the previous one.</summary>
    public NodeStep? Next(BlockId top, Instant now)
    {
        if (_last is { } last)
        {
            if (now - last.At < ProbeTimeout) return null;
            if (last.Block == genesis + 1)
            {
                IsExhausted = true;
                _tries = 0;
            }
        }

        ulong from = Math.Max(Math.Min(seen ?? top.Number, top.Number), genesis);
        ulong below = _tries == 0 ? 0 : 32UL << Math.Min(2 * _tries, 50);
        ulong block = Math.Min(from - Math.Min(below, from - genesis) + 1, top.Number);
        _last = (block, now);
        _tries = _tries + 1;
        return new NodeStep.Push(block, block, Parent: null);
    }

    /// <summary>Retries the last block, which could not be sent because it was not stored.</summary>
    public void Repeat()
    {
        _last = _last!.Value with { At = default };
        _tries = _tries - 1;
    }
}
