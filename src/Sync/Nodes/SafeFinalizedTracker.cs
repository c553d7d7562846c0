using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>What an execution client hears of beside its head: the safe and finalized blocks of the trusted source, as they are,
/// and not before it has them.</summary>
/// <remarks>
/// A client moves its head first and complains of the other two later. So it is asked for its block of that height before it
/// hears of one. What is handed over later hangs on it, until the client goes over to another branch.
/// </remarks>
internal sealed class SafeFinalizedTracker
{
    /// <summary>A block that the client lacks is asked for again after this time.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>One that it did not accept is not named for this time.</summary>
    private static readonly TimeSpan RejectedRetryDelay = TimeSpan.FromMinutes(1);

    private BlockId? _requested, _confirmed, _lacked, _refused;
    private Instant _lackedAt, _refusedAt;

    /// <summary>The height of which the client's block has to be known next, or null.</summary>
    /// <param name="tip">What the stored chain vouches for.</param>
    public ulong? HeightToConfirm(BlockId head, in NodeSyncTarget tip, Instant now)
    {
        if (Highest(head, tip) is not { } block || block == _confirmed) return null;
        if (block == _lacked && now - _lackedAt < RetryDelay || block == _refused && now - _refusedAt < RejectedRetryDelay)
            return null;
        _requested = block;
        return block.Number;
    }

    /// <summary>Takes the client's block of that height.</summary>
    public void OnConfirmation(BlockId? theirs, Instant now)
    {
        if (theirs == _requested) _confirmed = _requested;
        else (_lacked, _lackedAt) = (_requested, now);
    }

    /// <summary>The client does not say which block it has there, since it has pruned it. All that it has hangs on the stored
    /// chain, and a forkchoice for the head that it has anyway moves nothing.</summary>
    public void Assume() => _confirmed = _requested;

    /// <summary>What to tell the client of a head that it has.</summary>
    public NodeStep.Choose BuildForkchoice(BlockId head, in NodeSyncTarget tip)
    {
        if (Highest(head, tip) is not { } highest || highest != _confirmed) return new NodeStep.Choose(head, null, null);
        BlockId? finalized = tip.Finalized?.Number <= highest.Number ? tip.Finalized : null;

        // Below the safe head, the finalized block is the highest safe one that it has.
        return new NodeStep.Choose(head, tip.Safe is null ? null : highest, finalized);
    }

    /// <summary>The client did not accept what it was told.</summary>
    public void Refuse(Instant now) => (_confirmed, _refused, _refusedAt) = (null, _confirmed, now);

    /// <summary>Nobody knows which branch the client is on.</summary>
    public void Reset() => (_confirmed, _lacked) = (null, null);

    private static BlockId? Highest(BlockId head, in NodeSyncTarget tip) =>
        tip.Safe?.Number <= head.Number ? tip.Safe : tip.Finalized?.Number <= head.Number ? tip.Finalized : null;
}
