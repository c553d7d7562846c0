using OpSync.Codec.Primitives;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The position of a stream of records: the caller's last block. Decides which verified blocks may follow it.</summary>
internal sealed class StreamPosition(ChainStreamQuery query)
{
    /// <summary>True if <see cref="Tip"/> came from a finalized head or a source's anchor, so no reorg can replace it.</summary>
    private bool _isFinalized;

    /// <summary>The height of the next block to send.</summary>
    public ulong Next { get; private set; } = query.From;

    /// <summary>The block below <see cref="Next"/> that the caller has; null if it has none.</summary>
    public BlockId? Tip { get; private set; } = query.Parent is { } parent ? new BlockId(query.From - 1, parent) : null;

    /// <summary>False until the caller's own block has been compared with the canonical chain.</summary>
    public bool IsChecked { get; private set; }

    /// <summary>The last block, once the stream has reached it; otherwise null.</summary>
    public BlockId? End => IsChecked && Next > query.To ? Tip : null;

    /// <summary>Returns the height to read: the next one, or the caller's own if no child will be sent that checks it.</summary>
    public ulong FindWanted(StreamBounds bounds)
    {
        bool checksTip = Next > query.To || (Tip is { } tip && !IsChecked && tip.Number == bounds.Ceiling);
        return checksTip ? Next - 1 : Next;
    }

    /// <summary>Accepts the caller's block if it is a head, which needs no stored block.</summary>
    public void CheckAgainst(StreamBounds bounds) => IsChecked |= Tip is { } tip && bounds.Heads.Contains(tip);

    /// <summary>Accepts the caller's block if a verified block is its child, which may have to wait for its receipts.</summary>
    /// <returns>True if that block is the next one to send.</returns>
    public bool CheckAgainst(ServedBlock block)
    {
        bool isNext = block.Block.Number == Next && (Tip is not { } tip || tip.Hash == block.ParentHash);
        IsChecked |= isNext && Tip is not null;
        return isNext;
    }

    /// <summary>Advances over verified blocks that start at the wanted height.</summary>
    /// <param name="hasSourceAnchor">True if they were verified by a source's anchor.</param>
    /// <returns>Null if they do not link to the caller's block, which a reorg must then explain.</returns>
    public StreamStep? Accept(ServedBlock[] page, bool hasSourceAnchor)
    {
        ServedBlock first = page[0];
        bool isOwn = first.Block.Number < Next;
        Hash32 canonical = isOwn ? first.Block.Hash : first.ParentHash;
        if (Tip is { } tip && tip.Hash != canonical)
        {
            if (_isFinalized) return StreamProblems.HistoryConflict($"Block {first.Block} does not link to block {tip}.");
            return query.Head == HeadTag.Finalized ? StreamProblems.UnknownParent(tip) : null;
        }

        BlockId last = isOwn ? first.Block : page[^1].Block;
        Tip = last;
        Next = last.Number + 1;
        IsChecked = true;
        _isFinalized = hasSourceAnchor || query.Head == HeadTag.Finalized;
        return new StreamStep.Send(isOwn ? [] : page);
    }

    /// <summary>Returns true if a stream without a next block must check whether its last one was reorged out.</summary>
    /// <remarks>A caller's block above the head may come from an instance that is ahead, so it is not judged yet.</remarks>
    public bool MayBeReorgedBy(BlockId head) =>
        query.Head != HeadTag.Finalized && !_isFinalized && Tip is { } tip && tip != head
        && (IsChecked || tip.Number <= head.Number);

    /// <summary>Returns to an earlier block: the common ancestor after a reorg, or the last one that was sent.</summary>
    public StreamStep Rewind(BlockId ancestor)
    {
        Tip = ancestor;
        Next = ancestor.Number + 1;
        IsChecked = true;
        return new StreamStep.Reorg(ancestor);
    }
}
