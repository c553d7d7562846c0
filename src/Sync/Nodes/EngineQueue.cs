using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Drives an execution client by the Engine API: which payload comes next, and which heads it is told.</summary>
/// <remarks>
/// <code>
/// look ──► common block ──► payloads, a forkchoice after every 32 ──► at the tip
///   ▲                                                                     │
///   └───── after a failure, now and then, and when the chain has changed ◄┘
/// </code>
/// What is named as safe or finalized stands on the trusted source's chain, and the client has it (<see cref="VouchedHeads"/>).
/// What the client itself calls so is never repeated to it: it may be of a branch that L1 has left.
/// </remarks>
public sealed class EngineQueue : NodeFeed
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookSoon = TimeSpan.FromSeconds(2);

    /// <summary>To find out that nobody listens yet costs nothing.</summary>
    private static readonly TimeSpan KnockEvery = TimeSpan.FromSeconds(1);

    /// <summary>A block that it called invalid is offered again after this time. It may have been restarted or upgraded, and its
    /// answer costs nothing.</summary>
    private static readonly TimeSpan OfferEvery = TimeSpan.FromSeconds(10);

    /// <summary>A person hears how to take a client back, which throws blocks away, after so long in which nothing else
    /// helped.</summary>
    private static readonly TimeSpan LastResort = TimeSpan.FromSeconds(15);

    /// <summary>The store is about to change, or has just done so.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(250);

    private readonly EngineQueueOptions _options;
    private readonly SelfSync _self;
    private readonly Handover _blocks;
    private readonly ClientHeads _heads = new();
    private readonly DriverWatch _driver;

    private Instant _lookedAt;
    private bool _mustLook, _isChecked;
    private bool _isVouched;               // a trusted source tells what is safe
    private CommonBlock? _common;
    private ulong? _untold;                // it did not say which block it has at this height
    private bool _isDoubtful;              // it is ahead, or the chain has just left its blocks
    private bool _isKept;                  // it keeps blocks that the chain has left until new ones come

    private ulong _deeper;                 // blocks below the one that both may share, where it lacked that
    private int _syncings, _resends;       // answers SYNCING to what it should know; times that it got blocks again for it
    private (BlockId Top, Instant Until) _barred;
    private Instant _offerAt;       // when it gets the block again that it called invalid
    private (ulong To, Instant Since)? _stays;   // it should go back to a block, and does not

    public EngineQueue(EngineQueueOptions options, Instant now) : base(now)
    {
        (_options, _self, _blocks, _driver) = (options, new SelfSync(options), new Handover(options), new DriverWatch(options));
        Refused = options.Refused;
        if (Refused is not null) Returns++;   // it may have been mended while nobody looked
    }

    public override bool IsAlone => _driver.IsAlone;

    public override (BlockId? Safe, BlockId? Finalized) Settled =>
        _heads.Known is { } heads ? (heads.Safe, heads.Finalized) : base.Settled;

    protected override void Take(NodeReply reply, Instant now)
    {
        switch (reply)
        {
            case NodeReply.Looked looked: OnLooked(looked.Heads, looked.Place, now); break;
            case NodeReply.Found found:
                _isChecked = true;
                if (found.Heads.Unsafe != _heads.Known!.Unsafe) _common = Compare(found.Heads.Unsafe.Number);
                break;
            case NodeReply.Compared both when _common is { } common:
                common.Take(both.Theirs, both.Ours);
                if (both.Number <= _untold) (_untold, Untold) = (null, null);
                OnCompared(common, now);
                break;
            case NodeReply.Untold untold when _common is { } common:
                common.TakeNothing(untold.Ours);
                (_untold, Untold) = (untold.Number, $"Which blocks it has from {untold.Number} down.");
                OnCompared(common, now);
                break;
            case NodeReply.Compared both: Review(both.Ours); break;
            case NodeReply.Untold untold: Review(untold.Ours); break;
            case NodeReply.Confirmed confirmed: _heads.Take(confirmed.Theirs, now); break;
            case NodeReply.Unconfirmed: _heads.Assume(); break;
            case NodeReply.Pushed pushed: OnPushed(pushed, now); break;
            case NodeReply.Chosen chosen: OnChosen(chosen.Answer, now); break;
            case NodeReply.Outdated:
                Forget();
                if (_self.IsOffering) _self.End();   // its own head is not stored here: what it lacks has to be fetched
                else _self.OnFailed();
                Rest(Status.State, Status.Text, now, Moment);
                break;
            case NodeReply.Ordered ordered:
                Forget();   // meanwhile it may get blocks from elsewhere
                Rest(NodeState.Waiting, ordered.Text, now, LookSoon);
                break;
            case NodeReply.Failed failed:
                _driver.Lose();
                Fail(failed.Answer, null, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeTip? tip, Instant now)
    {
        if (_heads.Known is not { } heads || _mustLook) return new NodeStep.Look();
        if (tip is not { } known)
        {
            // The chain may stand still because this client refuses a block. Only a look shows that the client was upgraded.
            Say(NodeState.Waiting, "No block that it may have is stored here yet.", now);
            TimeSpan left = LookSoon - (now - _lookedAt);
            return left > TimeSpan.Zero ? new NodeStep.Wait(left, IsForNews: true) : new NodeStep.Look();
        }

        bool isOff = _heads.Place is StoredPlace.Left or StoredPlace.Replaced;
        if (!_driver.MayDrive(known.Top, isOff, now)) return LookOn(heads, known.Top, now);
        if (_self.IsOn || _blocks.Taken is null && _self.TryBegin(heads, known.Top, now))
        {
            Say(NodeState.Syncing, _self.Describe(now), now);
            NodeStep step = _self.Next(known.Top, now);
            if (step is not NodeStep.Choose choose) return step;
            _driver.Tell(choose);
            return _heads.Tell(choose);
        }

        if (_blocks.Taken is not { } taken)
        {
            _isVouched = known.Safe is not null || known.Finalized is not null;
            if (_options.ChecksHeads && !_isChecked && !_isVouched) return new NodeStep.FindHeads(heads);
            _common ??= Compare(Resume(heads));
            return new NodeStep.Compare(_common.Next(known.Top.Number));
        }

        bool isLeft = taken.Number >= known.Top.Number && taken != known.Top;   // the chain has gone over to another branch
        if (isLeft) Forget();
        bool isDue = now - _lookedAt >= _driver.LookEvery;
        if (isLeft || _blocks.Untold == 0 && isDue) return new NodeStep.Look();
        NodeStep? next = _blocks.Next(known.Top, now < _offerAt ? Refused?.Number : null) ?? _heads.Next(_blocks, known, now);
        if (next is NodeStep.Choose heard) _driver.Tell(heard);
        return next ?? Wait(taken, known.Top, now);
    }

    /// <summary>Somebody else may drive the client, or does so: it is told nothing.</summary>
    private NodeStep LookOn(NodeHeads heads, BlockId top, Instant now)
    {
        if (_driver.IsAside)
            Say(NodeState.Standby, "Somebody else drives it. OpSync looks on, and takes over when its head stands still.", now);
        else if (heads.Progress is not null) Say(NodeState.Syncing, _self.Describe(now), now);
        else if (heads.Unsafe == top) Say(NodeState.AtTip, "", now);
        TimeSpan pause = _driver.LookEvery - (now - _lookedAt);
        return pause > TimeSpan.Zero ? new NodeStep.Wait(pause, IsForNews: false) : new NodeStep.Look();
    }

    private NodeStep Wait(BlockId taken, BlockId top, Instant now)
    {
        if (taken.Number < top.Number)
        {
            // The next block is the one that it called invalid. With any news the chain may have another one there.
            if (_barred.Top != top || now >= _barred.Until)
            {
                _barred = (top, now + PauseMax);
                return new NodeStep.Compare(taken.Number + 1);
            }

            Say(NodeState.Stopped, Refusal, now);
        }
        else if (_isKept)
        {
            Say(NodeState.Waiting, $"The chain has left its blocks above {taken.Number}. It follows with the next new one.", now);
        }
        else
        {
            Say(NodeState.AtTip, "", now);
        }

        TimeSpan look = _driver.LookEvery - (now - _lookedAt), offer = _offerAt - now;
        return new NodeStep.Wait(
            taken.Number < top.Number && offer < look ? offer : look, IsForNews: true, taken == top && !_isKept ? taken : null);
    }

    private string Refusal => $"It calls block {Refused?.Number} {Refused?.Hash} invalid: {RefusedWhy}. If other nodes have that "
        + "block, upgrade it, or correct the fork times of its genesis. It is offered the block again every few seconds.";

    /// <summary>The block that the chain has in place of one that the client called invalid.</summary>
    private void Review(BlockId? ours)
    {
        if (ours is { } other && other != Refused) Refused = null;
    }

    private CommonBlock Compare(ulong newest) => new(newest, _options.Genesis, _deeper);

    /// <summary>Where to go on. After a restart some clients name a newest block that they have not run yet, and take nothing
    /// above it. So blocks that they have are sent again, from further down each time.</summary>
    private ulong Resume(NodeHeads heads)
    {
        ulong back = _resends == 0 ? 0 : 1UL << Math.Min(10, _resends + 1);
        return heads.Unsafe.Number - Math.Min(back, heads.Unsafe.Number - Math.Min(_options.Genesis, heads.Unsafe.Number));
    }

    private void OnLooked(NodeHeads heads, StoredPlace place, Instant now)
    {
        (_lookedAt, _mustLook) = (now, false);
        _self.Look(heads, now);
        _driver.Look(heads, _self.IsOn || heads.Progress is not null, now);
        switch (_heads.Look(heads, place, _blocks))
        {
            case HeadsVerdict.AsTold:
                if (_heads.HasTaken) _stays = null;   // else it only stands where it stood
                break;
            case HeadsVerdict.Kept:
                (_isKept, Head, _stays) = (true, heads.Unsafe, null);
                _blocks.Keep();
                break;
            case var verdict:
                if (verdict == HeadsVerdict.Unmoved)
                    GoBack((_blocks.IsFork ? _blocks.Shared : heads.Unsafe)!.Value.Number,
                        $"It calls new blocks valid, but its head stays at block {heads.Unsafe.Number}.", now);
                (_common, _isKept, Head) = (null, false, heads.Unsafe);
                _blocks.Forget();
                break;
        }
    }

    private void OnCompared(CommonBlock common, Instant now)
    {
        if (!common.IsOver) return;
        NodeHeads heads = _heads.Known!;
        if (common.Found is { } found && (!common.IsAhead || _heads.Place == StoredPlace.Left))
        {
            (_common, _isDoubtful) = (null, false);
            _blocks.Begin(common, heads.Unsafe.Number);
            if (_blocks.IsFork && !_isVouched && heads.Finalized?.Number > found.Number)
            {
                Forget();
                string why = $"It has finalized block {heads.Finalized.Value.Number}, which is not on the stored chain. Only a "
                    + "trusted source (chains[].source) can say which of them is dead.";
                Rest(NodeState.Stopped, why, now, LookSoon);
                return;
            }

            if (_blocks.IsFork) Say(NodeState.Syncing, $"It goes over to another branch from block {found.Number + 1} on.", now);
            return;
        }

        Forget();
        if (common.IsAhead && _heads.Place != StoredPlace.Unknown && !_isDoubtful)
        {
            // A moment ago the chain was as high as its block. If the chain has gone back since, another look shows it.
            _isDoubtful = true;
            Rest(Status.State, Status.Text, now, Moment);
        }
        else if (common.IsAhead)
        {
            _isDoubtful = false;
            string text = $"It has block {heads.Unsafe.Number}, and OpSync brings it to {common.Found!.Value.Number} only.";
            Rest(NodeState.Ahead, text, now, LookSoon);
        }
        else if (common.HasLost)
        {
            Rest(NodeState.Starting, "It has fewer blocks than a moment ago.", now);
        }
        else if (common.IsUntold)
        {
            Rest(NodeState.Waiting, "It does not say which blocks it has.", now);
        }
        else
        {
            Rest(NodeState.Stopped, "None of its blocks is on this chain: was it set up with another genesis?", now, PauseMax);
        }
    }

    private void OnPushed(NodeReply.Pushed pushed, Instant now)
    {
        if (pushed.Last?.Number >= Refused?.Number) Refused = null;
        if (_self.IsOn)
        {
            if (pushed.End == PushEnd.Refused && !SelfSync.Accepts(pushed.Answer!)) OnRefused(pushed.Answer!, pushed.At, now);
            else if (!_self.IsOffering) _self.OnPushed();
            else OnOffered(pushed);
            return;
        }

        if (pushed.Last is not null) _isKept = false;
        if (_blocks.Take(pushed))
        {
            (_syncings, _resends, _deeper) = (0, 0, 0);
            Moved();
            bool isBehind = Status.State != NodeState.AtTip || pushed.Count >= EngineQueueOptions.ForkchoiceEvery;
            if (isBehind && !_blocks.IsGoingOver) Say(NodeState.Syncing, "", now);
        }

        if (pushed.End == PushEnd.Refused) OnRefused(pushed.Answer!, pushed.At, now);
        if (pushed.End != PushEnd.Detached || _blocks.TryLower(pushed.Count == 0)) return;
        (ulong at, bool isAgain) = (_blocks.Taken!.Value.Number, _blocks.Detached > 1);
        Forget();
        if (isAgain) Rest(NodeState.Waiting, $"Its block {at} is on another fork than the stored ones.", now);
    }

    /// <summary>A client that is to fetch blocks by itself, and does not move, got the block after its head.</summary>
    private void OnOffered(NodeReply.Pushed pushed)
    {
        if (pushed.End == PushEnd.Missing) _self.OnMissing();
        if (pushed.Last is null && pushed.End != PushEnd.Detached) return;
        _self.End();
        if (pushed.Last is { } taken) _blocks.Begin(taken);
        else Forget();   // the chain has left its head
    }

    /// <summary>The client did not take a block.</summary>
    private void OnRefused(NodeAnswer answer, BlockId? at, Instant now)
    {
        string word = answer.Status.ToString().ToUpperInvariant();
        if (!SelfSync.Accepts(answer)) Fail(answer, at, now);
        else if (LeaveAlone(now) || TryDeeper()) Forget();
        else if (_syncings == 0) (_syncings, _mustLook, _blocks.MustTell) = (1, true, true);   // op-geth lacks a newer head
        else Repeat($"It answers {word} to block {at?.Number}, though it has the one before.", now);
    }

    /// <summary>True if nobody knows where the client's branch and the chain part, and it lacks the block that both may have: it
    /// has pruned the right one. The next try begins further down.</summary>
    private bool TryDeeper()
    {
        if (_blocks is not { IsBlind: true, IsFork: true, Shared: { } shared }) return false;
        _deeper = shared.Number > _options.Genesis ? Math.Max(1, 4 * _deeper) : 0;
        return _deeper > 0;
    }

    /// <summary>True if a client that answers SYNCING is at work by itself. Then it is asked again in a moment: it may also only
    /// say so.</summary>
    private bool LeaveAlone(Instant now)
    {
        if (_self.TryBegin(now)) return true;
        if (_heads.Known?.Progress is null) return false;
        TryDeeper();
        Rest(NodeState.Syncing, _self.Describe(now), now, SelfSync.OfferEvery);
        return true;
    }

    private void OnChosen(NodeAnswer answer, Instant now)
    {
        BlockId head = _heads.Telling;
        if (answer.Status == NodeStatusCode.Valid)
        {
            if (_self.IsOn)
            {
                _isChecked = true;
                _blocks.Begin(head);
                _self.End();
            }

            Head = head;
            _mustLook |= _heads.Accept();
            _blocks.Told();
        }
        else if (SelfSync.Accepts(answer))
        {
            if (_self.IsOn) _self.OnChosen();
            else if (LeaveAlone(now) || TryDeeper()) Forget();
            else Repeat($"It does not know block {head.Number}, which it had taken.", now);
        }
        else
        {
            if (answer.Status == NodeStatusCode.BadHeads) _heads.Refuse(now);
            Fail(answer, head, now);
        }
    }

    /// <summary>Begins anew, at once the first time.</summary>
    private void Repeat(string text, Instant now)
    {
        bool isFork = _blocks.IsFork, isEmpty = _blocks.Taken?.Number == _options.Genesis;
        if (!isFork) _resends++;
        if (++_syncings > 2 && isFork) GoBack(_blocks.Shared!.Value.Number, text, now);
        else if (_syncings > 2) Rest(NodeState.Refusing, text + (isEmpty && Client == ClientName.Geth
            ? " op-geth does so with an empty database, unless it runs with --syncmode=full."
            : " It may be fetching blocks by itself. If that does not end, restart it."), now);
        Forget();
    }

    /// <summary>The client should go back to a block, and does not. Once nothing else has helped for a while, a person hears how
    /// to take it there: that throws blocks away, and no client does it for the Engine API.</summary>
    private void GoBack(ulong to, string why, Instant now)
    {
        if (_stays?.To != to) _stays = (to, now);
        if (now - _stays.Value.Since < LastResort) Rest(NodeState.Waiting, $"{why} It is tried again.", now, LookSoon);
        else Rest(NodeState.Stopped, $"{why} {Remedy.TakeBack(Client, to)}", now, LookEvery);
    }

    private void Fail(NodeAnswer answer, BlockId? at, Instant now)
    {
        if (answer.Status == NodeStatusCode.Invalid && at is { } refused)
        {
            if (refused != Refused || RefusedWhy.Length == 0) RefusedWhy = answer.Text;   // later it only says that it remembers
            (Refused, _offerAt) = (refused, now + OfferEvery);
            _blocks.MustTell = true;   // op-reth goes on once it hears of a head below
            _mustLook = true;          // a refusal does not show that it still has that head
            if (_self.IsOn || refused == _blocks.Taken) Forget();
            _self.End();
            return;
        }

        if (answer.Status == NodeStatusCode.TooDeep && _blocks.Shared is { } shared)
        {
            GoBack(shared.Number, $"It does not give up its blocks above {shared.Number}, which the chain has left.", now);
            Forget();
            return;
        }

        Forget();
        _self.OnFailed();
        (NodeState state, string why) = NodeTrouble.Explain(NodeKind.Engine, answer, at);
        Rest(state, why, now, answer.Status == NodeStatusCode.Unreachable ? KnockEvery : null);
    }

    private void Forget()
    {
        (_common, _isKept) = (null, false);
        _blocks.Forget();
        _heads.Forget();
    }
}
