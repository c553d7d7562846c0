using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Fleet;

/// <summary>The blocks that a <see cref="ClientModel"/> has executed, and the canonical ones among them.</summary>
internal sealed class ClientChain(BlockId genesis)
{
    private readonly Dictionary<Hash32, (BlockId Id, Hash32 Parent)> _blocks = new() { [genesis.Hash] = (genesis, default) };
    private readonly List<BlockId> _canonical = [genesis];

    public BlockId Genesis { get; } = genesis;

    public BlockId Head { get; private set; } = genesis;

    /// <summary>The blocks that are neither the head nor its ancestors.</summary>
    public BlockId[] NonCanonical => [.. _blocks.Values.Select(static b => b.Id).Where(b => !IsCanonical(b))];

    public (BlockId Id, Hash32 Parent)? Find(Hash32 hash) => _blocks.TryGetValue(hash, out var block) ? block : null;

    /// <summary>Returns the canonical block of a height, or null.</summary>
    public BlockId? At(ulong number) =>
        number >= Genesis.Number && number <= Head.Number ? _canonical[(int)(number - Genesis.Number)] : null;

    public bool IsCanonical(BlockId block) => At(block.Number) == block;

    /// <summary>Returns the highest canonical block among a block and its ancestors.</summary>
    public BlockId FindForkPoint(BlockId block)
    {
        while (!IsCanonical(block)) block = ParentOf(block);
        return block;
    }

    /// <summary>Returns true if a block is the given head or one of its ancestors.</summary>
    public bool IsOnBranch(BlockId block, BlockId head)
    {
        while (head.Number > block.Number && !IsCanonical(head)) head = ParentOf(head);
        return head == block || (block.Number < head.Number && IsCanonical(block));
    }

    public void Add(BlockId block, Hash32 parent) => _blocks[block.Hash] = (block, parent);

    public void Remove(IEnumerable<BlockId> blocks)
    {
        foreach (BlockId block in blocks) _blocks.Remove(block.Hash);
    }

    /// <returns>The blocks that became canonical.</returns>
    public BlockId[] SetHead(BlockId head)
    {
        Stack<BlockId> branch = [];
        BlockId shared = head;
        for (; !IsCanonical(shared); shared = ParentOf(shared)) branch.Push(shared);
        int kept = (int)(shared.Number - Genesis.Number) + 1;
        Head = shared;
        _canonical.RemoveRange(kept, _canonical.Count - kept);
        _canonical.AddRange(branch);
        Head = head;
        return [.. branch];
    }

    private BlockId ParentOf(BlockId block) => new(block.Number - 1, _blocks[block.Hash].Parent);
}
