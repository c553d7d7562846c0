using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Following;

/// <summary>All blocks ever produced on one chain, on any branch.</summary>
/// <param name="chain">The chain's rules.</param>
internal sealed class BlockTree(ChainSpec chain)
{
    private readonly SimChain _hashes = new(chain.ChainId, static _ => 0);
    private readonly Dictionary<Hash32, L2BlockRef> _blocks = [];
    private ulong _made;

    public ChainSpec Chain => chain;

    public L2BlockRef? Find(Hash32 hash) => _blocks.TryGetValue(hash, out L2BlockRef block) ? block : null;

    /// <summary>Adds a recorded block.</summary>
    public void Add(L2BlockRef block) => _blocks[block.Id.Hash] = block;

    /// <summary>Creates a child block.</summary>
    /// <param name="parent">The parent, which does not have to be in the tree.</param>
    public L2BlockRef Extend(BlockId parent)
    {
        BlockId id = new(parent.Number + 1, _hashes.Hash(parent.Number + 1, ++_made));
        return _blocks[id.Hash] = new L2BlockRef(id, parent.Hash, chain.TimestampOf(id.Number), null, 0);
    }

    /// <summary>The ancestor at a height, or the block itself if it is not above that.</summary>
    public L2BlockRef Ancestor(L2BlockRef block, ulong number)
    {
        while (block.Id.Number > number && _blocks.TryGetValue(block.ParentHash, out L2BlockRef parent)) block = parent;
        return block;
    }
}
