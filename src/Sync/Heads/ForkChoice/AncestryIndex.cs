using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Who descends from whom, as far as anybody has told. Parents never change, so nothing here can be outdated, and all
/// of it may be forgotten at any moment.</summary>
/// <remarks>
/// <code>
/// ====|====A====|====B          B descends from A:                        AreKin is true
///           \====|====C         C and B are of one height, and differ:    AreKin is false
///            ? ==|====D         nobody has told D's grandparent:          AreKin is null, and the question is noted
/// </code>
/// Whoever looks at the store answers the noted questions, and asks again.
/// </remarks>
public sealed class AncestryIndex
{
    /// <summary>Blocks and steps remembered: hours of the fastest chain.</summary>
    private const int Max = 1 << 16;

    private readonly Dictionary<Hash32, KnownBlock> _blocks = [];
    private readonly Dictionary<(Hash32 Block, ulong Height), BlockId> _steps = [];   // ancestors further down
    private readonly HashSet<(BlockId Block, ulong Height)> _unresolved = [];

    /// <summary>Takes a block that was heard, told or stored.</summary>
    public void Add(in KnownBlock known)
    {
        if (_blocks.Count >= Max) _blocks.Clear();
        if (known.Block.ParentHash == default && known.Block.Id.Number > 0) return;   // nobody said what it hangs on
        Hash32 hash = known.Block.Id.Hash;
        if (known.IsStored || !_blocks.ContainsKey(hash)) _blocks[hash] = known;
    }

    /// <summary>Takes an ancestor of a block that lies on the way down to a height.</summary>
    public void Add(BlockId block, ulong height, BlockId ancestor)
    {
        if (_steps.Count >= Max) _steps.Clear();
        _steps[(block.Hash, height)] = ancestor;
    }

    /// <summary>What is known of a block, or null.</summary>
    public KnownBlock? Find(BlockId block) => _blocks.TryGetValue(block.Hash, out KnownBlock known) ? known : null;

    /// <summary>The ancestor of a block at a height. If the links end above that: the lowest one that is known.</summary>
    public BlockId AncestorAt(BlockId block, ulong height)
    {
        BlockId at = block;
        while (at.Number > height)
        {
            if (_steps.TryGetValue((at.Hash, height), out BlockId ancestor)) at = ancestor;
            else if (_blocks.TryGetValue(at.Hash, out KnownBlock known)) at = known.Parent;
            else break;
        }

        if (at.Number > height) _unresolved.Add((at, height));
        if (block.Number - at.Number > 1) Add(block, height, at);
        return at;
    }

    /// <summary>True if one of two blocks descends from the other, or is the other. Null while nobody knows.</summary>
    public bool? AreOnSameBranch(BlockId one, BlockId other)
    {
        (BlockId low, BlockId high) = one.Number < other.Number ? (one, other) : (other, one);
        BlockId down = AncestorAt(high, low.Number);
        return down.Number > low.Number ? null : down == low;
    }

    /// <summary>True if a block is another one or descends from it. Unknown counts as no.</summary>
    public bool Descends(BlockId block, BlockId from) => block.Number >= from.Number && AreOnSameBranch(block, from) == true;

    /// <summary>True if a block has no transaction of a user. Null while it is not stored.</summary>
    public bool? HasOnlyDeposits(BlockId block)
    {
        if (Find(block) is { IsStored: true } known) return known.HasOnlyDeposits;
        _unresolved.Add((block, block.Number));
        return null;
    }

    /// <summary>What was asked and nobody knew: where the links of a block go on towards a height; or, at its own height, what
    /// the block holds.</summary>
    public IReadOnlyList<(BlockId Block, ulong Height)> TakeUnresolved()
    {
        (BlockId, ulong)[] open = [.. _unresolved];
        _unresolved.Clear();
        return open;
    }
}

/// <summary>What is known of a block for ever.</summary>
/// <param name="HasOnlyDeposits">True if no user sent a transaction in it: so is each block that takes the place of a replaced
/// one. Null if the block was only heard of, and is not stored as far as is known.</param>
public readonly record struct KnownBlock(L2BlockRef Block, bool? HasOnlyDeposits = null)
{
    public bool IsStored => HasOnlyDeposits is not null;

    public BlockId Parent => new(Block.Id.Number - Math.Min(1, Block.Id.Number), Block.ParentHash);
}
