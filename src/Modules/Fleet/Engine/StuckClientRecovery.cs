using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Escalates the recovery of an execution client that does not follow blocks whose parent it should have.</summary>
/// <remarks>
/// The steps are: a forkchoice update, a new search for the common ancestor, a backoff, and finally the advice to rewind the
/// client, which the Engine API cannot do.
/// </remarks>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class StuckClientRecovery(ulong genesis)
{
    private const int ImmediateRetries = 2;

    /// <summary>Delay before the status recommends a rewind, which discards blocks and is therefore the last resort.</summary>
    private static readonly TimeSpan RewindAdviceDelay = TimeSpan.FromSeconds(15);

    private int _syncingResponses;
    private BlockId? _confirmedHead;
    private (ulong To, Instant Since)? _pendingRewind;

    /// <summary>True while the client is suspected of needing a rewind. Its VALID responses then prove nothing.</summary>
    public bool IsAwaitingRewind => _pendingRewind is not null;

    /// <summary>Records that a poll returned the head that was sent. Accepted payloads alone are no progress.</summary>
    /// <returns>True if that head is a new block, which ends the escalation.</returns>
    public bool OnHeadConfirmed(BlockId head, PayloadDeliveryCursor blocks)
    {
        CancelRewind();
        if (!blocks.HasNewBlocks || head == _confirmedHead) return false;
        _confirmedHead = head;
        _syncingResponses = 0;
        return true;
    }

    /// <summary>Records that the client has followed a forkchoice update, so it needs no rewind.</summary>
    public void CancelRewind() => _pendingRewind = null;

    /// <summary>
    /// Returns true for the first SYNCING response, and for one that follows accepted blocks. op-geth may then only need a
    /// forkchoice update.
    /// </summary>
    public bool TryForkchoiceFirst(PayloadDeliveryCursor blocks)
    {
        if (_syncingResponses > 0) return blocks.SinceForkchoice > 0;
        _syncingResponses = 1;
        return true;
    }

    /// <summary>Records another unexpected SYNCING response.</summary>
    /// <returns>Null to retry immediately.</returns>
    public RetryStatus? Escalate(string problem, PayloadDeliveryCursor blocks, ClientTraits client, Instant now)
    {
        _syncingResponses++;
        if (_syncingResponses <= ImmediateRetries) return null;
        if (blocks.ForkPoint is { } fork) return AwaitRewind(fork.Number, problem, client, now);
        string advice = blocks.Delivered.Number == genesis && client.EmptyDatabaseAdvice is { } known
            ? known
            : "It may be in execution-layer sync. If this persists, restart it.";
        return new RetryStatus(NodeState.Refusing, $"{problem} {advice}");
    }

    /// <summary>Returns the status of a client that cannot continue from a height. After a delay, it advises a rewind.</summary>
    public RetryStatus AwaitRewind(ulong to, string problem, ClientTraits client, Instant now)
    {
        if (_pendingRewind?.To != to) _pendingRewind = (to, now);
        return now - _pendingRewind.Value.Since < RewindAdviceDelay
            ? new RetryStatus(NodeState.Waiting, $"{problem} Retrying.", RetryStatus.UsualDelay)
            : new RetryStatus(NodeState.Stopped, $"{problem} {client.DescribeRewind(to)}", RetryStatus.RepairDelay);
    }
}
