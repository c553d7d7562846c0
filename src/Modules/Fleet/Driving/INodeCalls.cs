using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The calls that <see cref="NodeStepExecutor"/> makes to one node.</summary>
internal interface INodeCalls
{
    /// <summary>True once the step has run long enough that another silo may have taken over the node.</summary>
    bool NeedsOwnershipCheck => false;

    /// <summary>Returns the node's heads. Returns neither heads nor an error if it has none until it receives a block.</summary>
    Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync();

    /// <summary>Returns the node's block at a height. Only <see cref="NodeStatusCode.Lacking"/> means that it has none.</summary>
    /// <param name="number">Null for its newest block.</param>
    Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number);

    /// <summary>Sends a payload.</summary>
    /// <param name="following">The next block, or null. Its call can be serialized while the node executes this one.</param>
    /// <exception cref="IOException">The payload could not be read, so nothing was sent.</exception>
    Task<NodeRpcResponse> PushAsync(BlockLink block, BlockId? following);

    /// <summary>
    /// Executes a step specific to one kind of node: <see cref="NodeStep.UpdateForkchoice"/> or <see cref="NodeStep.Reset"/>.
    /// </summary>
    Task<NodeStepResult> DoAsync(NodeStep step);
}

/// <summary>Read access to the stored chain for <see cref="NodeStepExecutor"/>. The chain may change between two reads.</summary>
/// <remarks>A read that fails or takes too long throws <see cref="IOException"/>.</remarks>
internal interface INodeStore
{
    /// <summary>The genesis block. It is never stored and is always canonical.</summary>
    BlockId Genesis { get; }

    /// <summary>The canonical entry of a height, or null.</summary>
    ValueTask<CanonicalEntry?> FindAsync(ulong number);

    /// <summary>Returns the canonical entries that exist at a few distinct heights, in any order.</summary>
    async ValueTask<IReadOnlyList<CanonicalEntry>> FindEntriesAsync(IReadOnlyList<ulong> numbers)
    {
        List<CanonicalEntry> entries = [];
        foreach (ulong number in numbers)
        {
            if (await FindAsync(number) is { } entry) entries.Add(entry);
        }

        return entries;
    }

    /// <summary>Returns the last height of the contiguous run that contains a stored canonical block.</summary>
    ValueTask<ulong> FindRunEndAsync(ulong number);

    /// <summary>Returns a stored block, canonical or not; null if it is not stored.</summary>
    ValueTask<StoredBlock?> GetAsync(BlockId block);

    /// <summary>Returns the canonical blocks from the start of the range up to the first gap.</summary>
    ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range);
}
