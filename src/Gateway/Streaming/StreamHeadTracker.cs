using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Following;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Finds the values of one stream's <c>heads</c> records.</summary>
/// <remarks>
/// Heights alone do not show that a sent block is safe, because the stream may not have seen its reorg yet. A value therefore
/// advances only if hashes link it to the head, or if a finalized anchor has verified it.
/// </remarks>
internal sealed class StreamHeadTracker(ChainStreamQuery query, ForkFinder forks, TimeProvider time)
{
    /// <summary>
    /// A stream counts as caught up while it reaches each head within this time. Otherwise the value would flap at each block
    /// whose receipts are a moment late.
    /// </summary>
    public static readonly TimeSpan LagMax = TimeSpan.FromSeconds(10);

    private StreamHeads _heads = StreamHeads.None;
    private ulong _lowestSent = query.From;
    private (ulong Number, long SeenAt)? _target;   // a head that the stream has not reached

    /// <summary>Forgets the blocks above the common ancestor of a reorg.</summary>
    public void OnReorg(BlockId ancestor)
    {
        _lowestSent = Math.Min(_lowestSent, ancestor.Number + 1);
        if (_heads.Safe?.Number > ancestor.Number) _heads = _heads with { Safe = null };
    }

    /// <param name="isTipAnchored">True if the last sent block links to an anchor that counts as finalized.</param>
    /// <param name="ceiling">The height of the stream's own head; null if there is none.</param>
    public async Task<StreamHeads> UpdateAsync(StreamPosition position, bool isTipAnchored, HeadsReport report, ulong? ceiling)
    {
        BlockId? safe = null;
        BlockId? finalized = null;
        if (position is { IsChecked: true, Tip: { } tip })
        {
            bool isTipFinalized = isTipAnchored || query.Head == HeadTag.Finalized;
            finalized = await FindAsync(HeadOf(HeadTag.Finalized), tip, isTipFinalized, _heads.Finalized);
            safe = await FindAsync(HeadOf(HeadTag.Safe), tip, isTipFinalized || finalized == tip, _heads.Safe);
        }

        _heads = new StreamHeads(safe, finalized, UpdateCaughtUp(position, ceiling));
        return _heads;

        BlockId? HeadOf(HeadTag tag) => StreamBounds.Of(report, tag, query.Genesis).Heads is [var head, ..] ? head : null;
    }

    /// <summary>Returns the highest sent block that is not above a head, and is known to be on its branch.</summary>
    /// <param name="known">The previous result.</param>
    private async ValueTask<BlockId?> FindAsync(BlockId? head, BlockId tip, bool isTipFinalized, BlockId? known)
    {
        if (head is not { } limit) return null;
        BlockId highest = limit.Number < tip.Number ? limit : tip;
        bool isParent = query.Parent is not null && highest.Number + 1 == _lowestSent;
        if (highest.Number < _lowestSent && !isParent) return null;
        if (highest == known) return known;
        bool isLinked = highest == tip
            ? isTipFinalized || await forks.LinksAsync(tip, limit)
            : await forks.LinksAsync(limit, tip);
        if (isLinked) return highest;
        return known?.Number <= limit.Number ? known : null;
    }

    private bool UpdateCaughtUp(StreamPosition position, ulong? ceiling)
    {
        if (ceiling is not { } head || (!position.IsChecked && position.Tip?.Number <= head)) return false;
        if (position.Next > head)
        {
            _target = null;
            return true;
        }

        bool isInTime = _target is not { } target || time.GetElapsedTime(target.SeenAt) < LagMax;
        bool isReached = position.Next > _target?.Number;
        if (_target is null || isReached || !isInTime) _target = (head, time.GetTimestamp());
        return isInTime && (isReached || _heads.HasCaughtUp);
    }
}
