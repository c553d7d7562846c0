using OpSync.Codec.Primitives;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming;

/// <summary>The position of a block stream. Checks that each block is the child of the one that was sent below it.</summary>
/// <param name="canRewind">True to keep the hashes that the check needs after a reorg.</param>
internal sealed class StreamCursor(ulong first, bool canRewind)
{
    /// <summary>Number of hashes that a following stream keeps, about 12 KB. After a deeper reorg, one link is unknown.</summary>
    private const int HashesMax = 256;

    private readonly BlockId?[] _sent = new BlockId?[canRewind ? HashesMax : 1];   // a ring, indexed by height
    private readonly ulong _first = first;

    public ulong Next { get; private set; } = first;

    /// <summary>True if nothing was sent yet.</summary>
    public bool IsNew { get; private set; } = true;

    /// <summary>True if the next block does not link to the last one.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>The hash that the next block must have as its parent; null if it is unknown.</summary>
    private Hash32? Parent => Next > _first && _sent[IndexOf(Next - 1)] is { } last && last.Number == Next - 1 ? last.Hash : null;

    public bool Accepts(ServedBlock block)
    {
        IsBroken = Parent is { } parent && block.ParentHash != parent;
        return !IsBroken;
    }

    public void Advance(ServedBlock block)
    {
        _sent[IndexOf(block.Block.Number)] = block.Block;
        Next = block.Block.Number + 1;
        IsNew = false;
    }

    /// <summary>Returns to the lowest height that a reorg has replaced, or to the start of the stream.</summary>
    /// <returns>False if the link of that block to the earlier ones cannot be checked.</returns>
    public bool Rewind(ulong height)
    {
        Next = Math.Max(height, _first);
        IsBroken = false;
        return Next == _first || Parent is not null;
    }

    private int IndexOf(ulong number) => (int)(number % (ulong)_sent.Length);
}
