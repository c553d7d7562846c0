using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>
/// Selects the safe and finalized blocks of a forkchoice update. A block is sent only once the client is known to have it.
/// </summary>
/// <remarks>
/// A client moves its head before it validates the other two hashes, so its block at that height is queried first. The
/// confirmation holds until the client switches branches.
/// </remarks>
internal sealed class SafeFinalizedTracker
{
    /// <summary>Retry delay for a block that the client does not have.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>Retry delay for a block that the client rejected as safe or finalized.</summary>
    private static readonly TimeSpan RejectedRetryDelay = TimeSpan.FromMinutes(1);

    private BlockId? _requested;
    private BlockId? _confirmed;
    private BlockId? _lacked;
    private BlockId? _refused;
    private Instant _lackedAt;
    private Instant _refusedAt;

    /// <summary>Returns the height at which the client's block must be confirmed next, or null.</summary>
    /// <param name="tip">The sync target.</param>
    public ulong? HeightToConfirm(BlockId head, in NodeSyncTarget tip, Instant now)
    {
        if (Highest(head, tip) is not { } block || block == _confirmed) return null;
        if ((block == _lacked && now - _lackedAt < RetryDelay) || (block == _refused && now - _refusedAt < RejectedRetryDelay))
            return null;
        _requested = block;
        return block.Number;
    }

    /// <summary>Records the client's block at that height.</summary>
    public void OnConfirmation(BlockId? theirs, Instant now)
    {
        if (theirs == _requested)
        {
            _confirmed = _requested;
        }
        else
        {
            _lacked = _requested;
            _lackedAt = now;
        }
    }

    /// <summary>
    /// Treats a pruned height as confirmed. The client's blocks are on the stored chain, and a forkchoice update for its current
    /// head cannot move it.
    /// </summary>
    public void Assume() => _confirmed = _requested;

    /// <summary>Builds the forkchoice update for a head that the client has.</summary>
    public NodeStep.UpdateForkchoice BuildForkchoice(BlockId head, in NodeSyncTarget tip)
    {
        if (Highest(head, tip) is not { } highest || highest != _confirmed)
            return new NodeStep.UpdateForkchoice(head, null, null);
        BlockId? finalized = tip.Finalized?.Number <= highest.Number ? tip.Finalized : null;

        // For a client below the safe head, the finalized block is the highest block that it has and that is known to be safe.
        return new NodeStep.UpdateForkchoice(head, tip.Safe is null ? null : highest, finalized);
    }

    /// <summary>Records that the client rejected the safe and finalized blocks.</summary>
    public void Refuse(Instant now)
    {
        _refused = _confirmed;
        _refusedAt = now;
        _confirmed = null;
    }

    /// <summary>Clears the confirmation, because the client's branch is unknown.</summary>
    public void Reset()
    {
        _confirmed = null;
        _lacked = null;
    }

    private static BlockId? Highest(BlockId head, in NodeSyncTarget tip)
    {
        if (tip.Safe?.Number <= head.Number) return tip.Safe;
        return tip.Finalized?.Number <= head.Number ? tip.Finalized : null;
    }
}
