using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.SimulationKit.Derivation;

/// <summary>A simulated L2 block with constant-time ancestry checks. There is one object per hash.</summary>
internal sealed class RollupBlock
{
    private readonly List<RollupBlock> _path;   // ancestors by number; shared along a branch

    public RollupBlock(L2BlockRef reference, RollupBlock? parent, L1Block origin, Transactions transactions)
    {
        Ref = reference;
        Number = (int)reference.Id.Number;
        Origin = origin;
        Transactions = transactions;
        _path = parent?._path ?? [];
        if (_path.Count > Number) _path = _path[..Number];
        _path.Add(this);
    }

    public L2BlockRef Ref { get; }

    public int Number { get; }

    public L1Block Origin { get; }

    public Transactions Transactions { get; }

    public RollupBlock Parent => At(Number - 1);

    /// <summary>Returns the ancestor at a height, or this block if the height is above it.</summary>
    public RollupBlock At(int number) => number < Number ? _path[number] : this;

    public bool Contains(RollupBlock other) => At(other.Number) == other;

    public bool Diverges(RollupBlock other) => !Contains(other) && !other.Contains(this);

    public RollupBlock CommonAncestor(RollupBlock other)
    {
        RollupBlock block = At(other.Number);
        while (!other.Contains(block)) block = block.Parent;
        return block;
    }
}

/// <summary>An L1 block. Of each batch, a node sees only the transactions, the origins and the first parent hash.</summary>
/// <param name="reorg">Distinguishes the blocks of one height.</param>
internal sealed class L1Block(int number, RollupBlock[][] batches, int reorg = 0)
{
    public BlockId Id { get; } = new((ulong)number, FakeHash.Of((ulong)number, fork: 1 + (ulong)reorg));

    public int Number => number;

    public RollupBlock[][] Batches => batches;
}

/// <summary>The transactions of a block. Two blocks have the same ones only if they share this object.</summary>
internal sealed class Transactions(BlockContent content)
{
    public static Transactions Deposits { get; } = new(BlockContent.Deposits);

    public BlockContent Content => content;

    /// <summary>True if every execution client rejects them.</summary>
    public bool IsInvalid { get; init; }

    /// <summary>True if an op-supernode rejects them.</summary>
    public bool HasInvalidMessage { get; init; }
}
