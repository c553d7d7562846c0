using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Nodes;

/// <summary>What <see cref="NodeStepExecutor"/> asks of one node.</summary>
public interface INodeCalls
{
    /// <summary>The heads that it has; neither heads nor trouble if it knows none until a block comes.</summary>
    Task<(NodeHeads? Heads, NodeRpcResponse? Trouble)> GetHeadsAsync();

    /// <summary>Its block of a height. If it has none there, the trouble is <see cref="NodeStatusCode.Lacking"/>, and nothing
    /// else.</summary>
    /// <param name="number">Null for its newest block.</param>
    Task<(BlockId? Block, NodeRpcResponse? Trouble)> BlockAsync(ulong? number);

    /// <summary>Hands a block over.</summary>
    /// <param name="following">The block that comes next if this one is taken, or null. Its call can be written while the node
    /// works.</param>
    Task<NodeRpcResponse> PushAsync(StoredBlock block, StoredBlock? following);

    /// <summary>Does what only one kind of node knows: <see cref="NodeStep.Choose"/> or
    /// <see cref="NodeStep.Reset"/>.</summary>
    Task<NodeStepResult> DoAsync(NodeStep step);
}

/// <summary>What <see cref="NodeStepExecutor"/> reads of the stored chain. It may change between two reads.</summary>
public interface INodeStore
{
    /// <summary>The first block of the chain. It is never stored, and always right.</summary>
    BlockId Genesis { get; }

    /// <summary>The canonical entry of a height, or null.</summary>
    ValueTask<CanonicalEntry?> FindAsync(ulong number);

    /// <summary>Returns a stored block, canonical or not; null if it is not stored.</summary>
    ValueTask<StoredBlock?> GetAsync(BlockId block);

    /// <summary>The blocks that readers have from the first height on, up to the first gap; a page at most.</summary>
    Task<IReadOnlyList<StoredBlock>> ReadAsync(BlockRange range);
}
