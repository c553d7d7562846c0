using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.OpNode;

/// <summary>Recovers an op-node whose head was reorged out.</summary>
/// <remarks>
/// <code>
/// find the fork point ──► send the new branch ──► after 3 s, reset once ──► L1
///   ▲                                               │
///   └────────────────── every 10 s ◄────────────────┘
/// </code>
/// base-consensus and kona-node may accept the new branch. op-node accepts nothing below its head; a reset rewinds it to the last
/// block that L1 supports, at the cost of a few seconds of reading L1. If neither works, the next batch on L1 recovers the node.
/// </remarks>
/// <param name="orphaned">The node's latest block.</param>
/// <param name="genesis">Height of the genesis block.</param>
internal sealed class OpNodeReorgRecovery(BlockId orphaned, ulong genesis)
{
    private static readonly TimeSpan ResetDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private CommonAncestorSearch _common = new(orphaned, genesis);
    private Instant? _sentAt;
    private bool _hasSentReset;

    /// <summary>The head that was reorged out.</summary>
    public BlockId OrphanedHead => orphaned;

    /// <summary>The node's safe block, or null. It may move backward while the head is unchanged.</summary>
    public BlockId? Safe { get; set; }

    /// <summary>True once the node has responded to a reset.</summary>
    public bool IsReset { get; set; }

    /// <summary>Returns the next step, or null to wait.</summary>
    public NodeStep? Next(BlockId top, Instant now)
    {
        if (_sentAt is { } at)
        {
            if (now - at < (_hasSentReset ? RetryInterval : ResetDelay)) return null;
            if (!IsReset)
            {
                _hasSentReset = true;
                _sentAt = now;
                return new NodeStep.Reset();
            }

            // The chain may have reorged again.
            _common = new CommonAncestorSearch(orphaned, genesis);
            _sentAt = null;
        }

        // The common ancestor was reorged out too.
        AncestorSearchResult.Found? found = _common.Result as AncestorSearchResult.Found;
        if (found?.Block.Number > top.Number) _common = new CommonAncestorSearch(orphaned, genesis);
        if (_common.Result is null) return _common.Next(top.Number);

        // If the node cannot report its blocks, assume that its safe block is shared.
        BlockId? shared = found is { IsAssumed: false } ? found.Block : Safe ?? found?.Block;
        if (shared is not { } fork || fork.Number > top.Number) return Wait(now);
        if (fork.Number == top.Number) return null;   // the new branch is not stored yet
        _sentAt = now;
        return new NodeStep.Push(
            fork.Number + 1, Math.Min(top.Number, fork.Number + OpNodeDriver.WindowMax), fork.Hash);
    }

    /// <summary>Records the node's block and the stored block at a height.</summary>
    public void OnReply(NodeStepResult.Compared both) => _common.OnCompared(both.Theirs, both.Ours);

    /// <summary>Records that the node cannot report its block at a height.</summary>
    public void OnReply(NodeStepResult.BlockUnavailable unavailable) => _common.OnUnavailable(unavailable.Number);

    private NodeStep? Wait(Instant now)
    {
        _sentAt = now;
        return null;
    }
}
