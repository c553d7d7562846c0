using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Engine;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The next action for a node. Steps run one at a time.</summary>
internal closed record NodeStep
{
    /// <summary>How long the step may wait for the store.</summary>
    public StoreAccess Store { get; init; }

    /// <summary>How long a write of the step may wait for its response.</summary>
    public WriteAttempt Attempt { get; init; }

    /// <summary>Poll the node's heads.</summary>
    public sealed record GetHeads : NodeStep;

    /// <summary>Determine which heads L1 supports. A driver does this until it has one result.</summary>
    /// <param name="Heads">The node's current heads.</param>
    public sealed record FindHeads(NodeHeads Heads) : NodeStep;

    /// <summary>Read only an execution client's latest block, with one call and without the store.</summary>
    public sealed record GetLatest : NodeStep;

    /// <summary>Compare the node's block at a height with the stored block, or only read it if the store is not used.</summary>
    public sealed record Compare(ulong Number) : NodeStep
    {
        /// <summary>A block of the node at or above that height. Its stored ancestors stand in for pruned blocks.</summary>
        public BlockId? Descendant { get; init; }
    }

    /// <summary>Find the highest safe and finalized blocks of the target that parent hashes link to a head.</summary>
    /// <param name="Head">The head of the next forkchoice update.</param>
    public sealed record Confirm(BlockId Head, NodeSyncTarget Target) : NodeStep
    {
        /// <summary>The client's current head, if it is <see cref="Head"/> or one of its ancestors.</summary>
        public BlockId? ClientHead { get; init; }
    }

    /// <summary>Send stored blocks in ascending order until one is not accepted.</summary>
    /// <param name="Parent">The block to which the first one must attach; null if the node need not have its parent.</param>
    public sealed record Push(ulong First, ulong Last, Hash32? Parent) : NodeStep
    {
        /// <summary>The block, if it is sent from memory.</summary>
        public StoredBlock? Buffered { get; init; }
    }

    /// <summary>Send a forkchoice update. Outside the tip path, its blocks must be canonical at that moment.</summary>
    /// <param name="Safe">Its safe block; null leaves it as it is.</param>
    /// <param name="Finalized">Its finalized block; null leaves it as it is.</param>
    public sealed record UpdateForkchoice(BlockId Head, BlockId? Safe, BlockId? Finalized) : NodeStep
    {
        /// <summary>True if the client already has this head, which then need not be stored.</summary>
        public bool KeepsHead { get; init; }

        /// <summary>The client's own tags or their substitutes, to be sent in place of a null.</summary>
        public (BlockId? Safe, BlockId? Finalized) Own { get; init; }

        /// <summary>The safe and finalized blocks of the call; null for a zero hash. Safe is never below finalized.</summary>
        public (BlockId? Safe, BlockId? Finalized) Tags => Own == default ? (Safe, Finalized)
            : (Safe ?? new[] { Own.Safe, Finalized ?? Own.Finalized }.MaxBy(static b => b?.Number), Finalized ?? Own.Finalized);
    }

    /// <summary>A forkchoice update that <see cref="ForkchoiceGate"/> has yet to check. It never leaves the driver.</summary>
    internal sealed record ProposeForkchoice(BlockId Head, HeadTags Tags = default) : NodeStep
    {
        /// <inheritdoc cref="UpdateForkchoice.KeepsHead"/>
        public bool KeepsHead { get; init; }
    }

    /// <summary>Send a block that the client rejected again, even though it is no longer canonical.</summary>
    public sealed record Resend(BlockId Block) : NodeStep
    {
        /// <summary>The block, if it is sent from memory.</summary>
        public StoredBlock? Buffered { get; init; }
    }

    /// <summary>Reset an op-node's derivation pipeline, so that it finds its heads again from L1.</summary>
    public sealed record Reset : NodeStep;

    /// <summary>Backfill blocks that the node needs.</summary>
    /// <param name="Last">No block above this one is needed for now.</param>
    public sealed record Fetch(ulong First, ulong Last) : NodeStep;

    /// <summary>Wait for a chain update or the timeout.</summary>
    /// <param name="WakesOnUpdate">False to ignore chain updates.</param>
    public sealed record Wait(TimeSpan Timeout, bool WakesOnUpdate) : NodeStep;
}
