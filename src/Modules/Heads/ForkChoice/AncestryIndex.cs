using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Caches parent links. A link never changes, so entries cannot become stale and may be evicted at any time.</summary>
/// <remarks>
/// <code>
/// ====|====A====|====B          B descends from A:              SameBranch
///           \====|====C         C and B differ at one height:   Diverged
///            ? ==|====D         D's grandparent is not known:   Unknown, and the query is recorded
/// </code>
/// The reconciler resolves the recorded queries from the store and repeats the computation.
/// </remarks>
internal sealed class AncestryIndex
{
    /// <summary>Maximum number of blocks, and of shortcuts: hours of the fastest chain.</summary>
    private const int Max = 1 << 16;

    /// <summary>The same for a chain whose links are all in the store. A silo has an index for each of its chains.</summary>
    private const int TrimmedMax = 1_024;

    private readonly Dictionary<Hash32, KnownBlock> _blocks = [];
    private readonly Dictionary<(Hash32 Block, ulong Height), BlockId> _steps = [];   // shortcuts to lower ancestors
    private readonly HashSet<(BlockId Block, ulong Height)> _unresolved = [];

    /// <summary>Adds a block that was received, reported or stored.</summary>
    public void Add(in KnownBlock known)
    {
        if (_blocks.Count >= Max) _blocks.Clear();
        if (known.Block.ParentHash == default && known.Block.Id.Number > 0) return;   // the parent was not reported
        Hash32 hash = known.Block.Id.Hash;
        if (known.IsStored || !_blocks.ContainsKey(hash)) _blocks[hash] = known;
    }

    /// <summary>Adds the blocks that are not null.</summary>
    public void Add(ReadOnlySpan<L2BlockRef?> blocks)
    {
        foreach (ref readonly L2BlockRef? block in blocks)
        {
            if (block is { } known) Add(new KnownBlock(known));
        }
    }

    /// <summary>Adds an ancestor of a block on the way down to a height.</summary>
    public void Add(BlockId block, ulong height, BlockId ancestor)
    {
        if (_steps.Count >= Max) _steps.Clear();
        _steps[(block.Hash, height)] = ancestor;
    }

    /// <summary>Evicts old entries if there are many. Call this only while the head's chain is stored and undisputed.</summary>
    public void Trim(BlockId head)
    {
        if (_steps.Count > TrimmedMax)
        {
            _steps.Clear();
            _steps.TrimExcess(TrimmedMax);
        }

        if (_blocks.Count <= TrimmedMax) return;
        foreach ((Hash32 hash, KnownBlock known) in _blocks)
        {
            if (known.Block.Id.Number + (TrimmedMax / 2) < head.Number) _blocks.Remove(hash);
        }

        _blocks.TrimExcess(Math.Max(TrimmedMax, _blocks.Count));
    }

    /// <summary>Returns a cached block, or null.</summary>
    public KnownBlock? Find(BlockId block) => _blocks.TryGetValue(block.Hash, out KnownBlock known) ? known : null;

    /// <summary>Returns the ancestor of a block at a height, or the lowest known ancestor if the links end above it.</summary>
    public BlockId AncestorAt(BlockId block, ulong height)
    {
        if (block.Number <= height) return block;

        // One pass repeats each query many times.
        if (!_steps.TryGetValue((block.Hash, height), out BlockId at)) at = block;
        else if (at.Number <= height) return at;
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

    /// <summary>Returns how two blocks are related; unknown if one is null.</summary>
    public Ancestry Relate(BlockId? one, BlockId? other)
    {
        if (one is not { } a || other is not { } b) return Ancestry.Unknown;
        (BlockId low, BlockId high) = a.Number < b.Number ? (a, b) : (b, a);
        BlockId down = AncestorAt(high, low.Number);
        if (down.Number > low.Number) return Ancestry.Unknown;
        return down == low ? Ancestry.SameBranch : Ancestry.Diverged;
    }

    /// <summary>True if two blocks are known to be on different branches.</summary>
    public bool Diverge(BlockId? one, BlockId? other) => Relate(one, other) == Ancestry.Diverged;

    /// <summary>Returns the highest common ancestor at or above a height; null if the known links lead to none.</summary>
    public BlockId? FindCommonAncestor(BlockId one, BlockId other, ulong floor)
    {
        ulong low = Math.Max(AncestorAt(one, floor).Number, AncestorAt(other, floor).Number);
        if (AncestorAt(one, low) != AncestorAt(other, low)) return null;

        // Bisection, because each height may be a query to the store.
        for (ulong high = Math.Min(one.Number, other.Number); low < high;)
        {
            ulong middle = high - ((high - low) / 2);
            BlockId first = AncestorAt(one, middle);
            BlockId second = AncestorAt(other, middle);
            if (first.Number != middle || second.Number != middle) return null;
            if (first == second) low = middle;
            else high = middle - 1;
        }

        return AncestorAt(one, low);
    }

    /// <summary>True if a block is known to be another one or its descendant.</summary>
    public bool Descends(BlockId? block, BlockId? from) =>
        block is { } b && from is { } f && b.Number >= f.Number && Relate(b, f) == Ancestry.SameBranch;

    /// <summary>Returns the kind of a block's transactions, and records a query if the block is not known to be stored.</summary>
    public BlockContent ContentOf(BlockId block)
    {
        if (Find(block) is { IsStored: true } known) return known.Content;
        _unresolved.Add((block, block.Number));
        return BlockContent.Unknown;
    }

    /// <summary>Returns and clears the unresolved queries. A query at a block's own height is for its content.</summary>
    public IReadOnlyList<(BlockId Block, ulong Height)> TakeUnresolved()
    {
        (BlockId, ulong)[] open = [.. _unresolved];
        _unresolved.Clear();
        return open;
    }
}

/// <summary>How two blocks are related.</summary>
internal enum Ancestry
{
    /// <summary>Blocks between them are missing.</summary>
    Unknown,

    /// <summary>They are equal, or one descends from the other.</summary>
    SameBranch,

    /// <summary>Neither descends from the other.</summary>
    Diverged,
}

/// <summary>The transactions of a block, as far as they matter for an interop replacement.</summary>
internal enum BlockContent
{
    /// <summary>The block is not known to be stored.</summary>
    Unknown,

    /// <summary>Deposits only.</summary>
    Deposits,

    /// <summary>User transactions without an executing message.</summary>
    Transactions,

    /// <summary>At least one transaction that executes a message from another chain.</summary>
    ExecutingMessage,
}

/// <summary>The immutable facts about a block.</summary>
internal readonly record struct KnownBlock(L2BlockRef Block, BlockContent Content = BlockContent.Unknown)
{
    public bool IsStored => Content != BlockContent.Unknown;

    public BlockId Parent => new(Block.Id.Number - Math.Min(1, Block.Id.Number), Block.ParentHash);
}
