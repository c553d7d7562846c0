using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Hands blocks to an op-node by <c>admin_postUnsafePayload</c>, a window at a time. op-node answers before it has
/// looked at a block, so its unsafe head is the only receipt.</summary>
/// <remarks>
/// <code>
/// head ──► |  window: handed over, not confirmed  |  next ones
///          ▲ moves with optimism_syncStatus
/// </code>
/// op-node keeps what it cannot attach yet, up to 500 MB, and drops the lowest block first. The window stays far below that.
/// </remarks>
/// <param name="seen">Height of its newest block when it was seen last, or null.</param>
/// <param name="genesis">Height of the first block of the chain.</param>
public sealed class OpNodeQueue(Instant now, ulong? seen = null, ulong genesis = 0) : NodeFeed(now)
{
    /// <summary>Most blocks that are not confirmed.</summary>
    public const int WindowMax = 128;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LookSoon = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan KnockEvery = TimeSpan.FromSeconds(1);

    /// <summary>A window that moves nothing for this long was lost, and is handed over again.</summary>
    private static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(10);

    /// <summary>An execution client gets blocks from its peers within this time, if it has any.</summary>
    private static readonly TimeSpan PeersMin = TimeSpan.FromSeconds(10), PeersBlock = TimeSpan.FromMilliseconds(50);

    private BlockId? _head, _posted, _named;
    private bool _isLooked, _isMissing, _hasNoTip;
    private Instant _movedAt = now;
    private Instant? _awaitsSince;   // its execution client has stood still below the block that it names
    private int _lost;
    private BlindStart? _start;   // while it does not say what it has
    private WayBack? _back;       // while its head is of a branch that the chain has left

    protected override void Take(NodeReply reply, Instant now)
    {
        switch (reply)
        {
            case NodeReply.Looked looked: OnLooked(looked.Heads, looked.Place, now); break;
            case NodeReply.Headless:
                _start ??= new BlindStart(Head?.Number ?? seen, genesis);
                (_isLooked, _head, _posted, _back) = (true, null, null, null);
                break;
            case NodeReply.Compared both: _back?.Take(both); break;
            case NodeReply.Untold untold: _back?.Take(untold); break;
            case NodeReply.Pushed pushed: OnPushed(pushed, now); break;
            case NodeReply.Ordered ordered:
                (_isMissing, _isLooked) = (false, false);   // meanwhile it may get blocks from elsewhere
                Rest(NodeState.Waiting, ordered.Text, now, WaitMax);
                break;
            case NodeReply.Failed failed: Fail(failed.Answer, null, now); break;
        }
    }

    protected override NodeStep Decide(NodeTip? tip, Instant now)
    {
        if (!_isLooked) return new NodeStep.Look();
        _hasNoTip = tip is null;
        if (tip is not { } known)
        {
            _isLooked = false;
            Say(NodeState.Waiting, "No block that it may have is stored here yet.", now);
            return new NodeStep.Wait(WaitMax, IsForNews: true);
        }

        if (_head is not { } head) return Begin(_start!, known.Top, now);
        if (_back is { } back)
        {
            Say(NodeState.Waiting, OtherFork(head), now);
            if (back.Next(known.Top, now) is { } step) return step;
            _isLooked = false;
            return new NodeStep.Wait(LookSoon, IsForNews: true);
        }

        if (_named is { } named && named.Number > head.Number && Client == ClientName.OpNode)
            return AwaitPeers(head, named, now);
        if (head.Number >= known.Top.Number)
        {
            _isLooked = false;
            Say(NodeState.AtTip, Untold is null ? "" : "It does not say what its execution client has of it.", now);
            return new NodeStep.Wait(WaitMax, IsForNews: true);
        }

        if (_isMissing) return new NodeStep.Fetch(head.Number + 1, known.Top.Number);
        BlockId posted = _posted ?? head;
        ulong last = Math.Min(known.Top.Number, head.Number + WindowMax);

        // Half a window at a time: op-node works on the one half while the other one comes.
        if (posted.Number < last && (last == known.Top.Number || last - posted.Number >= WindowMax / 2))
            return new NodeStep.Push(posted.Number + 1, last, posted.Hash);
        _isLooked = false;
        return new NodeStep.Wait(LookEvery, IsForNews: false);
    }

    /// <summary>op-node names a block that its execution client lacks, and takes none below that. The client may be fetching them
    /// from its peers. If nothing moves, op-node finds its heads anew, and takes the block after that client's head.</summary>
    private NodeStep AwaitPeers(BlockId head, BlockId named, Instant now)
    {
        _isLooked = false;
        Say(NodeState.Waiting, $"It names block {named.Number}, and its execution client has executed {head.Number}. That one "
            + "fetches the blocks between them from its own peers, if it has any.", now);
        TimeSpan patience = PeersMin + ((named.Number - head.Number) * PeersBlock);
        if (now - (_awaitsSince ??= now) < patience) return new NodeStep.Wait(LookSoon, IsForNews: false);
        (_awaitsSince, _posted) = (null, null);
        return new NodeStep.Reset();
    }

    private NodeStep Begin(BlindStart start, BlockId top, Instant now)
    {
        if (_isMissing) return new NodeStep.Fetch(start.Block, top.Number);
        if (start.Next(top, now) is { } step) return step;
        _isLooked = false;
        Say(start.IsInVain ? NodeState.Refusing : NodeState.Waiting, start.IsInVain
            ? "It takes blocks, but its execution client does not get them. Look at both logs, and restart it."
            : "It has just started, and knows its heads when the right block has come.", now);
        return new NodeStep.Wait(LookSoon, IsForNews: false);
    }

    private void OnLooked(NodeHeads heads, StoredPlace place, Instant now)
    {
        BlockId head = heads.Unsafe;
        (_isLooked, _start, _named) = (true, null, heads.Named);
        Untold = heads.TellsExecuted ? null : "What its execution client has executed.";
        if (head != _head || heads.Named.Number <= head.Number) _awaitsSince = null;
        if (place is not (StoredPlace.Replaced or StoredPlace.Left)) _back = null;
        else if (_back?.Dead != head) _back = new WayBack(head, genesis);
        _back?.Safe = heads.Safe;
        if (head != _head)
        {
            // It may have gone back, or heard newer blocks by gossip.
            bool hasMoved = head.Number > _head?.Number;
            if (!hasMoved || head.Number >= _posted?.Number) _posted = null;
            (_head, Head, _movedAt) = (head, head, now);
            if (hasMoved) _lost = 0;
            if (hasMoved) Moved();
            if (hasMoved && !_hasNoTip && Status.State != NodeState.AtTip) Say(NodeState.Syncing, "", now);
            return;
        }

        if (_posted is null)
        {
            _movedAt = now;
        }
        else if (now - _movedAt >= LostAfter)
        {
            (_posted, _movedAt) = (null, now);
            if (++_lost < 2) return;
            string text = $"It takes blocks, but its head stays at {head.Number}. Look at its log, and at its execution client.";
            Rest(NodeState.Refusing, text, now);
        }
    }

    private void OnPushed(NodeReply.Pushed pushed, Instant now)
    {
        if (pushed.End == PushEnd.Refused) Fail(pushed.Answer!, pushed.At, now);
        if (_start is not null || _back is not null)
        {
            _isLooked = false;   // the next look shows what came of it
            if (pushed.End != PushEnd.Missing || _start is null) return;
            _start.Repeat();
            (_isLooked, _isMissing) = (true, true);
            return;
        }

        if (pushed.Last is { } last) _posted = last;
        if (pushed.End == PushEnd.Missing) _isMissing = pushed.Count == 0;
        else if (pushed.End == PushEnd.Detached)
        {
            (_isLooked, _posted) = (false, null);
            Rest(NodeState.Waiting, OtherFork(_head!.Value), now);
        }
    }

    private static string OtherFork(BlockId head) =>
        $"Its block {head.Number} is not on this chain. It finds the way back by itself, from L1.";

    private void Fail(NodeAnswer answer, BlockId? at, Instant now)
    {
        (_isLooked, _posted) = (false, null);
        if (answer.Status == NodeStatusCode.Unreachable) _back = null;   // after a restart, a reset may help that did not before
        (NodeState state, string text) = NodeTrouble.Explain(NodeKind.OpNode, answer, at);
        Rest(state, text, now, answer.Status == NodeStatusCode.Unreachable ? KnockEvery : null);
    }
}
