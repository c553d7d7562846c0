using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>What is to be done next for a node. There is one thing at a time.</summary>
public abstract record NodeStep
{
    private NodeStep()
    {
    }

    /// <summary>Ask the node for its heads.</summary>
    public sealed record Look : NodeStep;

    /// <summary>Find out which heads L1 supports. Done at the start and after a reset.</summary>
    /// <param name="Heads">Those of the node.</param>
    public sealed record FindHeads(NodeHeads Heads) : NodeStep;

    /// <summary>Compare the block of a height: the node's and ours.</summary>
    public sealed record Compare(ulong Number) : NodeStep;

    /// <summary>Ask the node for its block of a height below its head. The answer counts only if the head is still that
    /// one.</summary>
    public sealed record Confirm(BlockId Head, ulong Number) : NodeStep;

    /// <summary>Hand over stored blocks, ascending, until one is not taken.</summary>
    /// <param name="Parent">The block to which the first one must attach; null if the node need not have its parent.</param>
    public sealed record Push(ulong First, ulong Last, Hash32? Parent) : NodeStep;

    /// <summary>Make a block the node's head. All three must stand on the stored chain when the node hears of them.</summary>
    /// <param name="Safe">Its safe block; null leaves it as it is.</param>
    /// <param name="Finalized">Its finalized block; null leaves it as it is.</param>
    public sealed record Choose(BlockId Head, BlockId? Safe, BlockId? Finalized) : NodeStep
    {
        /// <summary>The client's own tags, to be sent in place of a null if a zero hash may erase them.</summary>
        public (BlockId? Safe, BlockId? Finalized) Own { get; init; }

        /// <summary>The safe and finalized blocks of the call; null for a zero hash. Safe is never below finalized.</summary>
        public (BlockId? Safe, BlockId? Finalized) Tags => Own == default ? (Safe, Finalized)
            : (Safe ?? new[] { Own.Safe, Finalized ?? Own.Finalized }.MaxBy(static b => b?.Number), Finalized ?? Own.Finalized);
    }

    /// <summary>Send a block that the client rejected again, even though it is no longer canonical.</summary>
    public sealed record Resend(BlockId Block) : NodeStep;

    /// <summary>Have an op-node find its heads anew, from what L1 supports.</summary>
    public sealed record Reset : NodeStep;

    /// <summary>Have blocks fetched that the node needs and that are not stored here.</summary>
    /// <param name="Last">No block above this one is needed for now.</param>
    public sealed record Fetch(ulong First, ulong Last) : NodeStep;

    /// <summary>Do nothing until the chain has news, or until the time is over.</summary>
    /// <param name="WakesOnUpdate">False if news of the chain change nothing.</param>
    /// <param name="Delivered">The node has all blocks up to this one, and may get the next one before it is stored; null if it
    /// may not.</param>
    public sealed record Wait(TimeSpan Timeout, bool WakesOnUpdate, BlockId? Delivered = null) : NodeStep;
}
