using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>Fills one range of blocks: links them down from a trusted anchor, whatever the order in which they come.</summary>
/// <remarks>
/// Each block names the hash of its parent, so trust goes down from the anchor, one height at a time. The cursor is the highest
/// height not linked yet. Its hash is known; below it, blocks are fetched ahead and held until the cursor comes there.
/// <code>
///  anchor                    cursor                                                first
///    |                         |                                                     |
///    [ durable ][   linked    ][ asked ][ held ][ held ][ asked ][ held ][  not yet  ]
///               |              |                                         |
///               Base           hash known, block missing                 Next
///               waits for the store
///
///  held:    in quarantine; the block above it is missing, so nobody knows yet whether it is right
///  linked:  proven; promoted, and waits for the store to acknowledge it
///  window:  [Base, Next), bounded in heights and in bytes
/// </code>
/// When the cursor's block comes, one step links as far down as held blocks reach. Linking is decided on records of about 100
/// bytes; payloads stay in quarantine. Whom to ask for what is decided by <see cref="RequestScheduler"/>. All state is here, one
/// thread at a time, and every input is an event with a time, so that any interleaving can be replayed. Nothing a peer sends
/// makes a step throw.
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

    /// <summary>Takes up a range, be it new or known from before a restart.</summary>
    /// <param name="target">What to fill and what to trust.</param>
    /// <param name="stored">What the store holds of it, clipped to <c>[Range.First, Anchor.Number]</c>.</param>
    /// <param name="seed">Decides which of equally loaded peers is asked first.</param>
    /// <param name="network">The known network whose built-in rules the chain has; null if they come from a rollup file.</param>
    /// <exception cref="ArgumentException">The anchor is below the range or too far above it, carries no rank, or the lower link
    /// is not directly below the range.</exception>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of its bounds.</exception>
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

    /// <summary>The highest block that is trusted and not there yet, or null once everything is linked: where headers must
    /// attach.</summary>
    public BlockId? CursorBlock => Result == RangeResult.None && _range.Cursor < _range.End
        ? new BlockId(_range.HeightAt(_range.Cursor), _range.CursorHash)
        : null;

    /// <summary>What this range could use of the silo's memory: enough for what is left of it, within its options.</summary>
    public WindowShare DesiredShare => _requests.DesiredShare(_range.End - _requests.Window.Base);

    /// <summary>Bytes that it has asked for or holds.</summary>
    public long BytesHeld => _requests.Bytes.Quarantined + _requests.Bytes.Requested;

    /// <summary>How urgent this range is beside others: less than all of them while it gets no blocks.</summary>
    /// <param name="priority">As urgent as it would be otherwise.</param>
    public int PriorityOf(int priority) => _requests.PriorityOf(priority);

    /// <summary>The same at one peer: those whom it gives blocks go first.</summary>
    public int PriorityAt(PeerKey peer, int priority) => _requests.PriorityAt(peer, priority);

    /// <summary>A snapshot for people and for the API. Changes nothing.</summary>
    public RangeStatus GetStatus(TimeSpan now) => _report.Build(Result, _endText, now);

    /// <summary>Takes one event and says what to do. Everything due by <paramref name="now"/> is done as well.</summary>
    /// <param name="now">Monotonic time; a value before the last one counts as the last one.</param>
    /// <returns>The core's own object, valid until the next step.</returns>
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

        Apply(e);
        if (Result == RangeResult.None && _range.Now >= _deadline) MissDeadline();
        if (Result == RangeResult.None) Advance();
        if (Result == RangeResult.None)
        {
            // While the rules are known to be wrong, or nobody has the anchor, nothing below the cursor can be linked. Its
            // height alone tells when that is over.
            _requests.SendRequests(cursorOnly: _faults.Rules.IsProven || _faults.Anchor.IsUnconfirmed, _range.Now);
            TimeSpan due = Min(_requests.NextDue(_range.Now), _promotions.NextDue);
            _range.Out.WakeAt = Min(due, Min(_faults.Anchor.NextDue, _deadline));
        }

        _promotions.MergeStored();
        return _range.Out;
    }

    private void Apply(RangeEvent e)
    {
        switch (e)
        {
            case RangeEvent.Tick:
                break;
            case RangeEvent.PeersChanged changed:
                _requests.SetPeers(changed.Peers);
                _requests.Stalls.PeerProblems = changed.PeerProblems;
                _faults.Anchor.Awaited = changed.Awaited ?? [];
                break;
            case RangeEvent.Refused refused:
                _requests.OnRefused(refused.Peer, refused.RequestIds, refused.RetryAfter, refused.Reason, _range.Now);
                break;
            case RangeEvent.Replied replied:
                foreach (FetchReply reply in replied.Items) OnReply(in reply);
                break;
            case RangeEvent.PromoteAnswered completed:
                foreach (PromoteReply reply in completed.Items)
                {
                    if (reply.Outcome == PromoteOutcome.Stored) _received.OnAck(new StoreAck(reply.Block, null));
                    else _promotions.OnReply(in reply);
                }

                break;
            case RangeEvent.Acknowledged acknowledged:
                foreach (StoreAck ack in acknowledged.Items) _received.OnAck(in ack);
                break;
            case RangeEvent.IslandStored stored:
                _linker.AddRun(stored.Run);
                break;
            case RangeEvent.HashesKnown known:
                _linker.OnHashesKnown(known.Top, known.Hashes);
                break;
            case RangeEvent.Withheld withheld:
                _linker.SetWithheld(withheld.Ranges);
                break;
            case RangeEvent.StoreState state:
                _promotions.OnStoreState(state.Reason);
                break;
            case RangeEvent.Pause pause:
                _requests.IsPaused = pause.On;
                break;
            case RangeEvent.Room resized:
                _requests.Bytes.Share = resized.Share;
                break;
            case RangeEvent.Preferred preferred:
                _requests.Preferred = preferred.Peer;
                break;
            case RangeEvent.Deadline deadline:
                _deadline = deadline.At;
                break;
            case RangeEvent.AnchorLeft left:
                Finish(RangeResult.AnchorMismatch, left.Reason);
                break;
            case RangeEvent.Cancel { Result: RangeResult.Cancelled }:
                Finish(RangeResult.Cancelled, _linker.Detached);
                break;
            case RangeEvent.Cancel { Result: RangeResult.DeadlinePassed }:
                MissDeadline();
                break;
            case RangeEvent.Cancel cancel:
                throw new ArgumentException($"An owner cannot end a range as {cancel.Result}.", nameof(e));
            default:
                throw new UnreachableException();
        }
    }

    private void OnReply(in FetchReply reply)
    {
        bool isGood = reply.Outcome == FetchOutcome.Good;
        bool isOfOtherBlock = reply.Block is { } sent && (sent.Number != reply.Number || sent.Size < 0);
        if (isGood != reply.Block.HasValue || isOfOtherBlock || reply.Outcome == FetchOutcome.HashMismatch)
            throw new ArgumentException($"A reply of {reply.Outcome} for {reply.Number} contradicts itself.", nameof(reply));

        // A block is used whenever it comes, if it is still wanted. Of other outcomes only the first one of a request counts.
        _requests.TryClose(in reply, _range.Now, out InFlightRequest? request);
        if (reply.Block is { } queued && reply.IsQueued) _received.OnQueuedBlock(in queued, reply.Peer);
        else if (reply.Block is { } block) _received.OnBlock(in block, reply.Peer);
        else if (request is not null && reply.RulesMismatch is { } mismatch) _faults.OnRulesMismatch(request, in mismatch);
        else if (request is not null) _requests.OnFailure(request, reply.Outcome, _range.Now);
    }

    /// <summary>Does what time or the event made due, apart from asking.</summary>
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

    /// <summary>Ends the range: what is undecided is given up, what is promoted is the store's.</summary>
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
