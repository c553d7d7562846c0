using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The result of a <see cref="NodeStep"/>.</summary>
internal closed record NodeStepResult
{
    /// <summary>Number of calls during the step that got no response.</summary>
    public int FailedCalls { get; init; }

    /// <summary>Time that the client spent executing the blocks.</summary>
    public TimeSpan ExecutionTime { get; init; }

    /// <summary>The node reported its heads.</summary>
    /// <param name="Relation">Relation of its head to the stored chain.</param>
    public sealed record HeadsReported(NodeHeads Heads, HeadRelation Relation) : NodeStepResult
    {
        /// <summary>True if the node's safe block is known to be non-canonical.</summary>
        public bool IsSafeReorgedOut { get; init; }

        /// <summary>True if the node's finalized block is known to be non-canonical.</summary>
        public bool IsFinalizedReorgedOut { get; init; }

        /// <summary>The canonical block above the node's head; null if none is stored, or the store was not read.</summary>
        public BlockId? NextStored { get; init; }

        /// <summary>True if reading the store has failed.</summary>
        public bool HasStoreFault { get; init; }
    }

    /// <summary>The client's latest block, or the error.</summary>
    public sealed record Latest(BlockId? Block, NodeRpcResponse? Error) : NodeStepResult;

    /// <summary>A rejected block was sent again.</summary>
    /// <param name="Response">Null if the block is no longer stored.</param>
    public sealed record Resent(BlockId Block, NodeRpcResponse? Response) : NodeStepResult;

    /// <summary>An op-node reports no head: it has just started, or its execution client is missing blocks.</summary>
    public sealed record HeadsUnknown : NodeStepResult;

    /// <summary>The heads that L1 supports.</summary>
    public sealed record Found(NodeHeads Heads) : NodeStepResult;

    /// <summary>The node's block and the stored block at a height; each is null if absent.</summary>
    public sealed record Compared(ulong Number, BlockId? Theirs, BlockId? Ours) : NodeStepResult;

    /// <summary>The node cannot report its block at a height, and a retry would not help. It may still have one.</summary>
    public sealed record BlockUnavailable(ulong Number, BlockId? Ours) : NodeStepResult;

    /// <summary>The tags that are linked to the head; each is null if there is none, or if the link is unknown.</summary>
    public sealed record Confirmed(HeadTags Tags) : NodeStepResult;

    /// <summary>Payloads were sent.</summary>
    /// <param name="Last">The highest accepted block; null if there is none.</param>
    /// <param name="Count">Number of accepted blocks.</param>
    /// <param name="Response">The response to the block that was not accepted, if any.</param>
    public sealed record Pushed(
        BlockId? Last, int Count, PushStopReason End = PushStopReason.Done, NodeRpcResponse? Response = null, BlockId? At = null)
        : NodeStepResult;

    /// <summary>The node responded to a forkchoice update.</summary>
    public sealed record ForkchoiceUpdated(NodeRpcResponse Response) : NodeStepResult;

    /// <summary>The stored chain or the node's head changed since the step was decided. Nothing was sent.</summary>
    public sealed record Outdated : NodeStepResult;

    /// <summary>A reset was requested. The next poll shows whether it had an effect.</summary>
    public sealed record WasReset : NodeStepResult;

    /// <summary>The step failed.</summary>
    public sealed record Failed(NodeRpcResponse Response) : NodeStepResult
    {
        /// <summary>True if the store could not be read. Nothing was sent to the node.</summary>
        public bool IsStoreFault { get; init; }
    }

    /// <summary>A backfill was requested.</summary>
    /// <param name="Text">Human-readable progress, or the reason that no backfill is running.</param>
    public sealed record BackfillRequested(string Text) : NodeStepResult;
}

/// <summary>Why sending stopped.</summary>
internal enum PushStopReason
{
    /// <summary>The batch is complete, or has reached its limit in size or execution time.</summary>
    Done,

    /// <summary>The next block is not stored here.</summary>
    Missing,

    /// <summary>The next block's parent is not the node's head.</summary>
    Detached,

    /// <summary>The node did not accept the next block.</summary>
    Refused,
}
