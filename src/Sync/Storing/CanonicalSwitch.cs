using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>
/// Computes the changes to the canonical index for a reorg, so that the canonical chain stays linked. The store feeds it the rows
/// from <see cref="From"/> upwards, and writes the result in one commit.
/// </summary>
/// <remarks>
/// <code>
/// before   19 == 20 == 21 == 22 == 23 == 24                  24 descends from 23 and is reorged out with it
/// blocks          \
///                   == 21' = 22' = 23'     24' (Doubted)     24' descends from 23' and becomes canonical too
/// </code>
/// If the lowest new block does not link to the block below it, that block gets rank Doubted, because the request confirms only
/// the new blocks.
/// </remarks>
/// <param name="blocks">Stored blocks with their parent hashes, ascending.</param>
/// <param name="rank">Trust rank of the request.</param>
public sealed class CanonicalSwitch(IReadOnlyList<(BlockId Block, Hash32 Parent)> blocks, TrustRank rank)
{
    /// <summary>
    /// Maximum number of blocks above the new ones that may be reorged out. No real reorg is deeper, so more indicates an error.
    /// </summary>
    private const ulong ReorgDepthMax = 1 << 20;

    private int _next;
    private BlockId _last;   // the highest block visited so far
    private (ulong Number, Hash32 Parent)? _first;
    private BlockId _oldHead;
    private bool _isRefused;

    /// <summary>The lowest row that is to be read.</summary>
    public ulong From => blocks[0].Block.Number - Math.Min(1, blocks[0].Block.Number);

    /// <summary>True if the reorg is allowed and all rows were present.</summary>
    public bool IsAllowed => !_isRefused && _next == blocks.Count;

    /// <summary>Blocks that replace a different block at their height.</summary>
    public List<(BlockId Block, Hash32 Parent)> Replacements { get; } = [];

    /// <summary>Blocks that are already in the index and only get the higher rank.</summary>
    public List<BlockId> Raised { get; } = [];

    /// <summary>The height below the new blocks that gets rank Doubted, or null.</summary>
    public ulong? Doubted { get; private set; }

    /// <summary>
    /// Heights above the new blocks whose rank changes: descendants of the old branch, or doubted descendants of the new one.
    /// </summary>
    public (BlockRange Heights, TrustRank Rank)? Above { get; private set; }

    /// <summary>The reorg to publish; null if no visible block is removed.</summary>
    public StoredReorg? Change
    {
        get
        {
            if (_first is not { } first) return null;
            BlockId newHead = Above?.Rank == TrustRank.Signed ? _last : blocks[^1].Block;
            return new StoredReorg(0, first.Number, first.Parent, _oldHead, newHead);
        }
    }

    /// <summary>Visits the next higher row.</summary>
    /// <returns>True if the row above it is needed too.</returns>
    public bool Visit(ulong number, in CanonicalRow row)
    {
        if (_next == blocks.Count) return VisitAbove(number, row);
        (BlockId block, Hash32 parent) = blocks[_next];
        if (number < block.Number)
        {
            // Above the first new block, such a row is unchanged.
            if (_next > 0 || !row.IsVisible || row.Hash == parent) return true;
            if (!TryReorgOut(new BlockId(number, row.Hash), row.Parent, row.Rank)) return false;
            Doubted = number;
            return true;
        }

        if (number > block.Number || row.Rank > rank) return Refuse();   // the height has no row, or has a higher rank
        _next++;
        _last = block;
        if (row.Hash == block.Hash)
        {
            if (row.Rank < rank) Raised.Add(block);
            return true;
        }

        Replacements.Add((block, parent));
        return !row.IsVisible || TryReorgOut(new BlockId(number, row.Hash), parent, row.Rank);
    }

    private bool VisitAbove(ulong number, in CanonicalRow row)
    {
        if (number != _last.Number + 1) return false;
        bool isLinked = row.Parent == _last.Hash;
        BlockId block = new(number, row.Hash);
        switch (Above?.Rank)
        {
            case null when row.IsVisible && !isLinked:
            case TrustRank.Doubted when row.IsVisible && isLinked:
                if (number - blocks[^1].Block.Number > ReorgDepthMax) return Refuse();
                return TryReorgOut(block, blocks[^1].Block.Hash, row.Rank) && ExtendAbove(block, TrustRank.Doubted);
            case null or TrustRank.Signed when row.Rank == TrustRank.Doubted && isLinked && rank >= TrustRank.Signed:
                return ExtendAbove(block, TrustRank.Signed);
            case TrustRank.Signed when row.IsVisible && !isLinked:
                Above = null;
                _last = blocks[^1].Block;   // they would not link to the canonical block above
                return false;
            default:
                return false;
        }
    }

    private bool ExtendAbove(BlockId block, TrustRank becomes)
    {
        Above = (new BlockRange(blocks[^1].Block.Number + 1, block.Number), becomes);
        _last = block;
        return true;
    }

    private bool TryReorgOut(BlockId block, Hash32 parent, TrustRank existingRank)
    {
        if (existingRank > rank || existingRank == TrustRank.Finalized) return Refuse();
        _first ??= (block.Number, parent);
        _oldHead = block;
        return true;
    }

    private bool Refuse()
    {
        _isRefused = true;
        return false;
    }
}
