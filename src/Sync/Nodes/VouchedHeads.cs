using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>What an execution client hears of beside its head: the safe and finalized blocks of the trusted source, as they are,
/// and not before it has them.</summary>
/// <remarks>
/// A client moves its head first and complains of the other two later. So it is asked for its block of that height before it
/// hears of one. What is handed over later hangs on it, until the client goes over to another branch.
/// </remarks>
internal sealed class VouchedHeads
{
    /// <summary>A block that the client lacks is asked for again after this time.</summary>
    private static readonly TimeSpan AskAgain = TimeSpan.FromSeconds(10);

    /// <summary>One that it did not accept is not named for this time.</summary>
    private static readonly TimeSpan NameAgain = TimeSpan.FromMinutes(1);

    private BlockId? _asked, _shared, _lacked, _refused;
    private Instant _lackedAt, _refusedAt;

    /// <summary>The height of which the client's block has to be known next, or null.</summary>
    /// <param name="tip">What the stored chain vouches for.</param>
    public ulong? Ask(BlockId head, in NodeTip tip, Instant now)
    {
        if (Highest(head, tip) is not { } block || block == _shared) return null;
        if (block == _lacked && now - _lackedAt < AskAgain || block == _refused && now - _refusedAt < NameAgain) return null;
        _asked = block;
        return block.Number;
    }

    /// <summary>Takes the client's block of that height.</summary>
    public void Take(BlockId? theirs, Instant now)
    {
        if (theirs == _asked) _shared = _asked;
        else (_lacked, _lackedAt) = (_asked, now);
    }

    /// <summary>The client does not say which block it has there, since it has pruned it. All that it has hangs on the stored
    /// chain, and a forkchoice for the head that it has anyway moves nothing.</summary>
    public void Assume() => _shared = _asked;

    /// <summary>What to tell the client of a head that it has.</summary>
    public NodeStep.Choose Wish(BlockId head, in NodeTip tip)
    {
        if (Highest(head, tip) is not { } highest || highest != _shared) return new NodeStep.Choose(head, null, null);
        BlockId? finalized = tip.Finalized?.Number <= highest.Number ? tip.Finalized : null;

        // Below the safe head, the finalized block is the highest safe one that it has.
        return new NodeStep.Choose(head, tip.Safe is null ? null : highest, finalized);
    }

    /// <summary>The client did not accept what it was told.</summary>
    public void Refuse(Instant now) => (_shared, _refused, _refusedAt) = (null, _shared, now);

    /// <summary>Nobody knows which branch the client is on.</summary>
    public void Forget() => (_shared, _lacked) = (null, null);

    private static BlockId? Highest(BlockId head, in NodeTip tip) =>
        tip.Safe?.Number <= head.Number ? tip.Safe : tip.Finalized?.Number <= head.Number ? tip.Finalized : null;
}
