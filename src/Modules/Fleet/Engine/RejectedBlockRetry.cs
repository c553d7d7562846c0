using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Schedules the retries of a block for which an execution client returned INVALID.</summary>
internal sealed class RejectedBlockRetry
{
    /// <summary>The client may have been upgraded, and a repeated rejection is cheap.</summary>
    private static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(10);

    private readonly HashSet<BlockId> _siblings = [];   // gossip validation limits the blocks per height
    private (BlockId Top, Instant Until) _recheck;

    /// <summary>The block is not sent again before this time.</summary>
    public Instant ResendAt { get; private set; }

    /// <summary>Earlier rejected blocks of the same height. The tip path would otherwise alternate between them.</summary>
    public IReadOnlyCollection<BlockId> Siblings => _siblings;

    /// <summary>Returns the status text of a client that rejects a block.</summary>
    public static string Describe(BlockId? block, string reason) =>
        $"The client rejects block {block?.Number} {block?.Hash} as invalid: {reason}. If other nodes have that "
            + "block, restart the client, which may have cached a temporary error. If the rejection persists, upgrade it "
            + "or correct the hardfork times in its genesis. The block is resent every 10 s.";

    /// <summary>Returns the status text of an op-reth that rejects a block before Canyon.</summary>
    public static string DescribeBeforeCanyon(BlockId block, string reason)
    {
        // op-reth gives the cause only once, which may have been before OpSync's last start.
        bool isMismatch = reason.Contains("receipt root mismatch", StringComparison.OrdinalIgnoreCase);
        bool isCauseLost = reason.Length == 0 || reason.Contains("previously rejected", StringComparison.OrdinalIgnoreCase);
        if (!isMismatch && !isCauseLost) return Describe(block, reason);

        return $"The client rejects block {block.Number} {block.Hash} as invalid: {reason}. "
            + $"{(isMismatch ? "This is" : "This is probably")} a fault of op-reth: up to v2.12.0, it computes a wrong receipt "
            + "root for a block before Canyon that it receives through the Engine API. Set the node's syncMode to "
            + "execution-layer, so that it syncs from its own peers, or restore it from a snapshot taken after Canyon.";
    }

    /// <summary>Records a rejection that replaces the previous one, if there was one.</summary>
    public void OnRejected(BlockId block, BlockId? previous)
    {
        if (previous?.Number == block.Number) _siblings.Add(previous.Value);
        else _siblings.Clear();
    }

    /// <summary>Starts the interval until the next attempt.</summary>
    public void Postpone(Instant now) => ResendAt = now + ResendInterval;

    /// <summary>Allows the next attempt immediately.</summary>
    public void Expedite() => ResendAt = default;

    /// <summary>
    /// True if the block is due, and ordinary delivery will not send it: fork choice hides a block that clients rejected, and
    /// only a new attempt shows that this client was upgraded.
    /// </summary>
    public bool NeedsResend(BlockId rejected, BlockId head, NodeSyncTarget? target, Instant now)
    {
        bool isAboveTarget = target is null || target.Value.Top.Number < rejected.Number;
        bool isNextForClient = head.Number + 1 == rejected.Number;
        return now >= ResendAt && isAboveTarget && isNextForClient;
    }

    /// <summary>Returns true once per chain update, because any update may have replaced the rejected block.</summary>
    public bool TryBeginRecheck(BlockId top, Instant now)
    {
        if (_recheck.Top == top && now < _recheck.Until) return false;
        _recheck = (top, now + NodeDriver.BackoffMax);
        return true;
    }
}
