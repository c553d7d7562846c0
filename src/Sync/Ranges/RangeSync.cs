using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>Syncs one range of blocks by linking them downwards from a trusted anchor, in whatever order they arrive.</summary>
/// <remarks>
/// Each block contains its parent's hash, so trust propagates down from the anchor one height at a time. The cursor is the
/// highest height that is not linked yet, and its hash is known. Blocks below it are prefetched and held until the cursor reaches
/// them.
/// <code>
///  anchor                    cursor                                                first
///    |                         |                                                     |
///    [ durable ][   linked    ][ open  ][ held ][ held ][ open  ][ held ][  not yet  ]
///               |              |                                         |
///               Base           hash known, block missing                 Next
///               waits for the store
///
///  open:    requested, not received yet
///  held:    in quarantine; the block above it is missing, so it cannot be verified yet
///  linked:  verified and promoted; waiting for the store's acknowledgment
///  window:  [Base, Next), bounded in heights and in bytes
/// </code>
/// When the cursor's block arrives, one step links all consecutive held blocks. Linking uses records of about 100 bytes; the
/// payloads stay in quarantine. <see cref="RequestScheduler"/> assigns heights to peers. The class owns all its state and is
/// single-threaded, and every input is a timestamped event, so any interleaving can be replayed. No input from a peer can make a
/// step throw.
/// </remarks>
public sealed class RangeSync
{
    private readonly RangeSyncContext _range;
    private readonly RequestScheduler _requests;
    private readonly BlockWindow _blocks;
    private readonly Promotions _promotions;
    private readonly FaultAttribution _faults;
    private readonly HashChainLinker _linker;
    private readonly ReceivedBlockHandler _received;
    private readonly RangeStatusBuilder _report;
    private TimeSpan _deadline = TimeSpan.MaxValue;
    private string _endText = "";

    /// <summary>Starts a new range, or resumes one after a restart.</summary>
    /// <param name="target">The heights to fetch and the anchor to trust.</param>
    /// <param name="stored">The stored runs, clipped to <c>[Range.First, Anchor.Number]</c>.</param>
    /// <param name="seed">Breaks ties between equally loaded peers.</param>
    /// <param name="network">The known network whose built-in rules the chain uses; null if they come from a rollup file.</param>
    /// <exception cref="ArgumentException">
    /// The anchor is below the range, is too far above it or has no rank, or the lower link is not directly below the range.
    /// </exception>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of bounds.</exception>
    public RangeSync(
        RangeTarget target, RangeSyncOptions options, IReadOnlyList<BlockRun> stored, int seed, string? network = null)
    {
        ArgumentNullException.ThrowIfNull(target);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(stored);
        options.Validate();
        target.Validate();
        _range = new RangeSyncContext(target, options, seed) { Network = network };
        _requests = _range.Requests;
        _blocks = new BlockWindow(_range);
        _promotions = new Promotions(_range, _blocks);
        _faults = new FaultAttribution(_range, _blocks);
        _linker = new HashChainLinker(_range, _blocks, _promotions, _faults);
        _received = new ReceivedBlockHandler(_range, _blocks, _promotions, _linker, _faults);
        _report = new RangeStatusBuilder(_range, _blocks, _promotions, _linker, _faults);
        _requests.HashOf = _linker.GetTrusted;
        foreach (BlockRun run in stored) _linker.AddRun(run);
    }

    /// <summary>How it ended; <see cref="RangeResult.None"/> while it runs.</summary>
    public RangeResult Result { get; private set; }

    /// <summary>
    /// The highest block whose hash is trusted but that has not arrived, which is where headers must attach. Null once everything
    /// is linked.
    /// </summary>
    public BlockId? CursorBlock => Result == RangeResult.None && _range.Cursor < _range.End
        ? new BlockId(_range.HeightAt(_range.Cursor), _range.CursorHash)
        : null;

    /// <summary>
    /// The share of the silo's memory that this range could use: enough for its remaining heights, within its configured limits.
    /// </summary>
    public WindowShare DesiredShare => _requests.DesiredShare(_range.End - _requests.Window.Base);

    /// <summary>Bytes that the range has requested or holds.</summary>
    public long BytesHeld => _requests.Bytes.Quarantined + _requests.Bytes.Requested;

    /// <summary>Returns this range's effective priority, which is the lowest while it receives no blocks.</summary>
    /// <param name="priority">The base priority.</param>
    public int PriorityOf(int priority) => _requests.PriorityOf(priority);

    /// <inheritdoc cref="RequestScheduler.IsProductiveAt"/>
    public bool IsProductiveAt(PeerKey peer, int priority) => _requests.IsProductiveAt(peer, priority);

    /// <summary>Returns the silo of a peer's last <see cref="RangeEvent.PeerLocated"/>, or null.</summary>
    public string? SiloOf(PeerKey peer) => _requests.Peers.SiloOf(peer)?.Name;

    /// <summary>Returns a status snapshot for display and for the API, without side effects.</summary>
    public RangeStatus GetStatus(TimeSpan now) => _report.Build(Result, _endText, now);

    /// <inheritdoc cref="RangeStatusBuilder.CountPending"/>
    public (ulong Quarantined, ulong Requested) CountPending() => _report.CountPending();

    /// <summary>
    /// Processes one event and all work that is due by <paramref name="now"/>, and returns the commands to execute.
    /// </summary>
    /// <param name="now">Monotonic time. A value earlier than the previous one is treated as the previous one.</param>
    /// <returns>A reused object, valid until the next step.</returns>
    public RangeCommands Step(RangeEvent e, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(e);
        if (now > _range.Now) _range.Now = now;
        _range.Out.Clear();
        if (Result != RangeResult.None)
        {
            RejectLate(e);
            return _range.Out;
        }

        SelectHandler(e)?.Invoke();
        if (Result == RangeResult.None && _range.Now >= _deadline) MissDeadline();
        if (Result == RangeResult.None) Advance();
        if (Result == RangeResult.None)
        {
            // While the rules are known to be wrong, or no peer has the anchor, nothing below the cursor can be linked.
            // Requesting the cursor's height is enough to detect when that changes.
            _requests.SendRequests(cursorOnly: _faults.Rules.IsProven || _faults.Anchor.IsUnconfirmed, _range.Now);
            TimeSpan due = Min(_requests.NextDue(_range.Now), _promotions.NextDue);
            _range.Out.WakeAt = Min(due, Min(_faults.Anchor.NextDue, _deadline));
        }

        _promotions.MergeStored();
        return _range.Out;
    }

    private Action? SelectHandler(RangeEvent e) => e switch
    {
        RangeEvent.Tick => null,
        RangeEvent.PeersChanged changed => () => OnPeersChanged(changed),
        RangeEvent.Refused refused => () =>
            _requests.OnRefused(refused.Peer, refused.RequestIds, refused.RetryAfter, refused.Reason, _range.Now),
        RangeEvent.PeerLocated located => () => _requests.Peers.SetSilo(located.Peer, located.Silo),
        RangeEvent.Replied replied => () => OnReplied(replied),
        RangeEvent.PromoteAnswered completed => () => OnPromoteAnswered(completed),
        RangeEvent.Acknowledged acknowledged => () => OnAcknowledged(acknowledged),
        RangeEvent.StoreQueued queued => () => _promotions.OnQueued(queued.Heights, queued.IsReleased),
        RangeEvent.RunStored stored => () => _linker.AddRun(stored.Run),
        RangeEvent.HashesKnown known => () => _linker.OnHashesKnown(known.Top, known.Hashes),
        RangeEvent.HashesExpected expected => () => _requests.HashesExpectedUntil = After(_range.Now, expected.Within),
        RangeEvent.Withheld withheld => () => _linker.SetWithheld(withheld.Ranges),
        RangeEvent.StoreState state => () => _promotions.OnStoreState(state.Reason),
        RangeEvent.SiloLost => OnSiloLost,
        RangeEvent.AnchorReorged reorged => () => Finish(RangeResult.AnchorMismatch, reorged.Reason),
        RangeEvent.Cancel cancel => () => OnCancel(cancel),
        RangeEvent.Pause pause => () => _requests.IsPaused = pause.On,
        RangeEvent.DiskWait wait => () => _requests.DiskWait = wait.Reason,
        RangeEvent.WindowResized resized => () => _requests.Bytes.Share = resized.Share,
        RangeEvent.Preferred preferred => () => _requests.Preferred = preferred.Peer,
        RangeEvent.Deadline deadline => () => _deadline = deadline.At,
    };

    private void OnReplied(RangeEvent.Replied replied)
    {
        foreach (FetchReply reply in replied.Items) OnReply(in reply);
    }

    private void OnSiloLost()
    {
        _requests.OnSiloLost(_range.Now);
        _promotions.OnSiloLost();
    }

    private void OnPeersChanged(RangeEvent.PeersChanged changed)
    {
        _requests.SetPeers(changed.Peers);
        _requests.Stalls.PeerProblems = changed.PeerProblems;
        _faults.Anchor.Awaited = changed.Awaited ?? [];
    }

    private void OnAcknowledged(RangeEvent.Acknowledged acknowledged)
    {
        foreach (StoreAck ack in acknowledged.Items) _received.OnAck(in ack);
    }

    private void OnPromoteAnswered(RangeEvent.PromoteAnswered completed)
    {
        foreach (PromoteReply reply in completed.Items)
        {
            if (reply.Outcome == PromoteOutcome.Stored) _received.OnAck(new StoreAck(reply.Block, null));
            else _promotions.OnReply(in reply);
        }
    }

    private void OnCancel(RangeEvent.Cancel cancel)
    {
        if (cancel.Result == RangeResult.Cancelled) Finish(RangeResult.Cancelled, _linker.Detached);
        else if (cancel.Result == RangeResult.DeadlinePassed) MissDeadline();
        else throw new ArgumentException($"An owner cannot end a range as {cancel.Result}.", nameof(cancel));
    }

    private void OnReply(in FetchReply reply)
    {
        bool isGood = reply.Outcome == FetchOutcome.Good;
        bool isOfOtherBlock = reply.Block is { } sent && (sent.Number != reply.Number || sent.Size < 0);
        if (isGood != reply.Block.HasValue || isOfOtherBlock || reply.Outcome == FetchOutcome.HashMismatch)
            throw new ArgumentException($"Inconsistent response: {reply.Outcome} for block {reply.Number}.", nameof(reply));

        // A block is used whenever it arrives, if it is still needed. For other outcomes, only the first one per request counts.
        _requests.TryClose(in reply, _range.Now, out InFlightRequest? request);
        if (reply.Block is { } queued && reply.IsQueued) _received.OnQueuedBlock(in queued, reply.Peer);
        else if (reply.Block is { } block) _received.OnBlock(in block, reply.Peer);
        else if (request is not null && reply.RulesMismatch is { } mismatch) _faults.OnRulesMismatch(request, in mismatch);
        else if (request is not null) _requests.OnFailure(request, reply.Outcome, _range.Now);
    }

    /// <summary>Runs the work that the event or the elapsed time made due, except for sending requests.</summary>
    private void Advance()
    {
        _requests.Expire(_range.Now);
        _promotions.RepeatDue();
        _linker.Link();
        _faults.IsolateFaultyPeers();
        _linker.MoveWindow();
        _faults.ResumeSuspended();
        _requests.RefreshPeers(_range.Now);
        if (_faults.Anchor.Evaluate() is { } reason) Finish(RangeResult.AnchorMismatch, reason);
        else if (_requests.Window.Base < _range.End) return;
        else if (_linker.Detached is { } why) Finish(RangeResult.DoesNotAttach, why);
        else Finish(RangeResult.Complete, null);
    }

    private void MissDeadline() => Finish(RangeResult.DeadlinePassed, _report.DescribeMissedDeadline());

    /// <summary>Ends the range. Unverified blocks are discarded, and promoted blocks are left to the store.</summary>
    private void Finish(RangeResult result, string? why)
    {
        Result = result;
        _endText = why ?? "";
        _range.Out.Finished = result;
        for (long depth = _requests.Window.Base; depth < _requests.Window.Next; depth++) _blocks.DropCandidates(depth);
        _requests.CloseAll();
    }

    private void RejectLate(RangeEvent e)
    {
        if (e is not RangeEvent.Replied replied) return;
        foreach (FetchReply reply in replied.Items)
        {
            if (reply.Block is { } block && !reply.IsQueued) _range.Out.Reject.Add(block.Id);
        }
    }
}
