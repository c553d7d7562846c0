using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>Works out what becomes of the canonical index where stored blocks take the place of others, so that whatever readers
/// have afterwards links. A store feeds it the rows from <see cref="From"/> upwards, and writes what it says in one
/// commit.</summary>
/// <remarks>
/// <code>
/// before   19 == 20 == 21 == 22 == 23 == 24                   24 hung on 23, and goes with it
/// blocks          \
///                   == 21' = 22' = 23'     24' (in doubt)     24' was in doubt until 23' came: it comes too
/// </code>
/// If the lowest block does not link to the one below, that one is in doubt: the blocks were vouched for, and it was not.
/// </remarks>
/// <param name="blocks">Stored blocks with the hashes of their parents, ascending.</param>
/// <param name="rank">Rank of whoever vouches for them.</param>
public sealed class CanonicalSwitch(IReadOnlyList<(BlockId Block, Hash32 Parent)> blocks, TrustRank rank)
{
    /// <summary>Most blocks that may lose their place above. Nobody leaves more than that; so it is a mistake.</summary>
    private const ulong ReorgDepthMax = 1 << 20;

    private int _next;
    private BlockId _last;   // the highest block that was followed
    private (ulong Number, Hash32 Parent)? _first;
    private BlockId _oldHead;
    private bool _isRefused;

    /// <summary>The lowest row that is to be read.</summary>
    public ulong From => blocks[0].Block.Number - Math.Min(1, blocks[0].Block.Number);

    /// <summary>True if it may be done, and all rows were there.</summary>
    public bool IsAllowed => !_isRefused && _next == blocks.Count;

    /// <summary>Blocks that take the place of another one.</summary>
    public List<(BlockId Block, Hash32 Parent)> Replacements { get; } = [];

    /// <summary>Blocks that have their height already and only get the rank.</summary>
    public List<BlockId> Raised { get; } = [];

    /// <summary>A height below whose block is in doubt now.</summary>
    public ulong? Doubted { get; private set; }

    /// <summary>Heights above that get another rank: blocks that hung on what is left, or that waited for what is
    /// taken.</summary>
    public (BlockRange Heights, TrustRank Rank)? Above { get; private set; }

    /// <summary>What readers are to hear; null if they lose nothing.</summary>
    public StoredReorg? Change => _first is not { } first ? null
        : new StoredReorg(0, first.Number, first.Parent, _oldHead, Above?.Rank == TrustRank.Signed ? _last : blocks[^1].Block);

    /// <summary>Takes the next row.</summary>
    /// <returns>True if the one above it is wanted too.</returns>
    public bool Visit(ulong number, in CanonicalRow row)
    {
        if (_next == blocks.Count) return VisitAbove(number, row);
        (BlockId block, Hash32 parent) = blocks[_next];
        if (number < block.Number)
        {
            if (_next > 0 || !row.IsVisible || row.Hash == parent) return true;   // above the first, it is one that stays
            if (!TryReorgOut(new BlockId(number, row.Hash), row.Parent, row.Rank)) return false;
            Doubted = number;
            return true;
        }

        if (number > block.Number || row.Rank > rank) return Refuse();   // nothing stands there, or more than we have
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
            case null or TrustRank.Signed when row.Rank == TrustRank.Doubted && isLinked:
                return ExtendAbove(block, TrustRank.Signed);
            case TrustRank.Signed when row.IsVisible && !isLinked:
                (Above, _last) = (null, blocks[^1].Block);   // they would not fit below it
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
