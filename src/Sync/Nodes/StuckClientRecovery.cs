using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Escalates the recovery of an execution client that does not follow blocks whose parent it should have.</summary>
/// <remarks>
/// The steps are: a forkchoice update, resending from further down each time, a backoff, and finally the advice to rewind the
/// client, which the Engine API cannot do.
/// </remarks>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class StuckClientRecovery(PayloadDeliveryCursor blocks, ulong genesis)
{
    private const int ImmediateRetries = 2;

    /// <summary>More than the 12-hour sequencing window of a chain with 200 ms blocks.</summary>
    private const ulong ExtraRewindDepthMax = 262_144;

    /// <summary>Delay before the status recommends a rewind, which discards blocks and is therefore the last resort.</summary>
    private static readonly TimeSpan RewindAdviceDelay = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RewindPollInterval = TimeSpan.FromSeconds(10);

    private int _syncingResponses;
    private int _resends;
    private BlockId? _confirmedHead;
    private (ulong To, Instant Since)? _pendingRewind;

    /// <summary>True while the client is suspected of needing a rewind. Its VALID responses then prove nothing.</summary>
    public bool IsAwaitingRewind => _pendingRewind is not null;

    /// <summary>True if delivery must resume below the client's head.</summary>
    public bool IsResending => _resends > 0;

    /// <summary>How far below an assumed common ancestor delivery resumes.</summary>
    public ulong ExtraRewindDepth { get; private set; }

    /// <summary>
    /// Returns the height to resume from. After a restart, some clients report a head that they have not executed and accept
    /// nothing above it, so known blocks are resent, from further down each time.
    /// </summary>
    public ulong ResumeHeight(ulong head)
    {
        ulong depth = _resends == 0 ? 0 : 1UL << Math.Min(10, _resends + 1);
        ulong aboveGenesis = head - Math.Min(genesis, head);
        return head - Math.Min(depth, aboveGenesis);
    }

    /// <summary>Records that a poll returned the head that was sent. Accepted payloads alone are no progress.</summary>
    /// <returns>True if that head is a new block, which ends the escalation.</returns>
    public bool OnHeadConfirmed(BlockId head)
    {
        CancelRewind();
        if (!blocks.HasNewBlocks || head == _confirmedHead) return false;
        _confirmedHead = head;
        _syncingResponses = 0;
        _resends = 0;
        ExtraRewindDepth = 0;
        return true;
    }

    /// <summary>Lets delivery resume at the client's head, because older blocks cannot be read.</summary>
    public void CancelResend() => _resends = 0;

    /// <summary>Returns to the highest guess of the common ancestor, because a deeper one's backfill may never finish.</summary>
    public void RestartGuesses() => ExtraRewindDepth = 0;

    /// <summary>Records that the client has followed a forkchoice update, so it needs no rewind.</summary>
    public void CancelRewind() => _pendingRewind = null;

    /// <summary>
    /// Abandons an unproven guess of the common ancestor, and returns true if the next guess is further down. A busy
    /// client also refuses a correct guess, so the guesses start over after the deepest.
    /// </summary>
    public bool TryDeeper()
    {
        if (!blocks.IsAncestorUnproven) return false;
        ExtraRewindDepth = ExtraRewindDepth < ExtraRewindDepthMax ? Math.Max(1, 4 * ExtraRewindDepth) : 0;
        return ExtraRewindDepth > 0;
    }

    /// <summary>
    /// Returns true for the first SYNCING response, and for one that follows accepted blocks. op-geth may then only need a
    /// forkchoice update.
    /// </summary>
    public bool TryForkchoiceFirst()
    {
        if (blocks.MayBeResending) return false;
        if (_syncingResponses > 0) return blocks.SinceForkchoice > 0;
        _syncingResponses = 1;
        return true;
    }

    /// <summary>Records another unexpected SYNCING response.</summary>
    /// <returns>Null to retry immediately.</returns>
    public RetryStatus? Escalate(string problem, string? client, Instant now)
    {
        if (!blocks.IsFork) _resends++;
        _syncingResponses++;
        if (_syncingResponses <= ImmediateRetries) return null;
        if (blocks.IsFork) return AwaitRewind(blocks.CommonAncestor!.Value.Number, problem, client, now);
        string advice = blocks.Delivered?.Number == genesis && client == ClientName.Geth
            ? "op-geth does this with an empty database unless it runs with --syncmode=full."
            : "It may be in execution-layer sync. If this persists, restart it.";
        return new RetryStatus(NodeState.Refusing, $"{problem} {advice}");
    }

    /// <summary>Returns the status of a client that cannot continue from a height. After a delay, it advises a rewind.</summary>
    public RetryStatus AwaitRewind(ulong to, string problem, string? client, Instant now)
    {
        if (_pendingRewind?.To != to) _pendingRewind = (to, now);
        string advice = blocks.IsAncestorGuessed ? RewindAdvice.UnknownHeight : RewindAdvice.Describe(client, to);
        return now - _pendingRewind.Value.Since < RewindAdviceDelay
            ? new RetryStatus(NodeState.Waiting, $"{problem} Retrying.", RetryStatus.UsualDelay)
            : new RetryStatus(NodeState.Stopped, $"{problem} {advice}", RewindPollInterval);
    }
}
