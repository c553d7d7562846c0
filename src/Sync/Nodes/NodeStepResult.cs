using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>What became of a <see cref="NodeStep"/>.</summary>
public abstract record NodeStepResult
{
    private NodeStepResult()
    {
    }

    /// <summary>Calls on the way to which the node gave no answer.</summary>
    public int FailedCalls { get; init; }

    /// <summary>Time that a client took for the blocks that it executed.</summary>
    public TimeSpan ExecutionTime { get; init; }

    /// <summary>The node named its heads.</summary>
    /// <param name="Relation">What the newest one is to the stored chain.</param>
    public sealed record Looked(NodeHeads Heads, HeadRelation Relation) : NodeStepResult
    {
        /// <summary>Trust rank of the node's head in the store; null if the head is not canonical.</summary>
        public TrustRank? Rank { get; init; }
    }

    /// <summary>A rejected block was sent again.</summary>
    /// <param name="Response">Null if the block is no longer stored.</param>
    public sealed record Resent(BlockId Block, NodeRpcResponse? Response) : NodeStepResult;

    /// <summary>An op-node does not say what its execution client has: it has just started, or that client lacks blocks below the
    /// one that it got.</summary>
    public sealed record Headless : NodeStepResult;

    /// <summary>The heads that L1 supports.</summary>
    public sealed record Found(NodeHeads Heads) : NodeStepResult;

    /// <summary>Both blocks of a height; null where there is none.</summary>
    public sealed record Compared(ulong Number, BlockId? Theirs, BlockId? Ours) : NodeStepResult;

    /// <summary>The node does not say which block it has at a height to compare: it has pruned it, or fails. That is no
    /// "none".</summary>
    public sealed record Untold(ulong Number, BlockId? Ours) : NodeStepResult;

    /// <summary>The node's block of a height below its head; null where there is none.</summary>
    public sealed record Confirmed(BlockId? Theirs) : NodeStepResult;

    /// <summary>The node does not say which block it has there.</summary>
    public sealed record Unconfirmed : NodeStepResult;

    /// <summary>Blocks were handed over.</summary>
    /// <param name="Last">The highest one that the node took; null for none.</param>
    /// <param name="Count">How many it took.</param>
    /// <param name="Response">The answer to the block that was not taken, if that is why.</param>
    public sealed record Pushed(
        BlockId? Last, int Count, PushStopReason End = PushStopReason.Done, NodeRpcResponse? Response = null, BlockId? At = null)
        : NodeStepResult;

    /// <summary>The node answered a choice of its head.</summary>
    public sealed record Chosen(NodeRpcResponse Response) : NodeStepResult;

    /// <summary>The stored chain or the node has other heads by now than when the step was decided. The node heard of
    /// none.</summary>
    public sealed record Outdated : NodeStepResult;

    /// <summary>The node was told to find its heads anew, and may not be able to. The next look shows it.</summary>
    public sealed record WasReset : NodeStepResult;

    /// <summary>The step could not be done.</summary>
    public sealed record Failed(NodeRpcResponse Response) : NodeStepResult;

    /// <summary>Blocks are being fetched, or not; the next look shows it.</summary>
    /// <param name="Text">Who fetches them, or why nobody does, for a person.</param>
    public sealed record Ordered(string Text) : NodeStepResult;
}

/// <summary>Why no more blocks were handed over.</summary>
public enum PushStopReason
{
    /// <summary>There are no more to hand over.</summary>
    Done,

    /// <summary>The next block is not stored here.</summary>
    Missing,

    /// <summary>The next block has another parent than the node's head.</summary>
    Detached,

    /// <summary>The node did not take the next block.</summary>
    Refused,
}
