using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Decides whom to ask for which heights, and how much at once. What a block proves is its owner's to say.</summary>
/// <remarks>
/// The owner says which heights are needed (<see cref="RequestWindow.SetNeeded"/>) and where its cursor is, tells what became of
/// each request, and calls <see cref="SendRequests"/> once in each step. Heights are numbered from the highest down
/// (<see cref="HeightOrder"/>):
/// <code>
/// offset   0          Base          Cursor                                  Next            Count
///          |- done ---|- has block -|- needed first -- soon -- later -------|- not yet -----|
/// peers                              the fastest       fast    who has most free slots
/// </code>
/// Each part owns its state: <see cref="PeerTable"/> the peers, <see cref="RequestWindow"/> what was asked for each height,
/// <see cref="RequestTracker"/> the requests, <see cref="WindowBudget"/> the bytes, <see cref="HedgedRequests"/> the requests that
/// take too long. All of it belongs to one sync and is used by one thread at a time.
/// </remarks>
internal sealed class RequestScheduler
{
    /// <summary>Heights after the cursor that are always asked of the fastest peers.</summary>
    private const int NearBlocks = 16;

    /// <summary>What is needed within so many median answers is needed soon.</summary>
    private const int NearMedians = 4;

    /// <summary>After so many answers without a block, a sync lets others go first.</summary>
    private const int EmptyStreakMin = 3;

    /// <summary>Heights looked at in vain in one step, so that no event costs the whole window.</summary>
    private const int MissesMax = 64;

    /// <summary>A step that left heights unseen comes again after this time.</summary>
    private static readonly TimeSpan RescanDelay = TimeSpan.FromMilliseconds(10);

    private readonly RequestOptions _options;
    private readonly HeightOrder _order;
    private readonly RequestTracker _tracker;
    private readonly PeerPicker _picker;
    private readonly HedgedRequests _hedger;
    private readonly RetryQueue _retries;
    private readonly List<int> _numbers = [];
    private RateMeter _rate;
    private long _scanFrom = -1;
    private bool _peersGained;
    private int _emptyStreak;   // answers without a block since the last one with a block

    /// <param name="seed">Decides which of equally loaded peers is asked first.</param>
    /// <param name="batches">Receives the requests to make.</param>
    /// <param name="cancels">Receives the requests to reset.</param>
    public RequestScheduler(RequestOptions options, HeightOrder order, int seed, List<RequestBatch> batches, List<RequestCancellation> cancels)
    {
        (_options, _order) = (options, order);
        Peers = new PeerTable(options.PeersMax, seed);
        Window = new RequestWindow(options.WindowBlocksMax, order.Count, Peers.Words);
        Bytes = new WindowBudget(options.WindowBytesMax, options.SizeExpectedFirst);
        _tracker = new RequestTracker(options, order, Window, Peers, Bytes, batches, cancels);
        _picker = new PeerPicker(order, Window, Peers, Bytes, seed);
        _hedger = new HedgedRequests(options, Window, Peers, Bytes, _picker, _tracker);
        _retries = new RetryQueue(options, order, Window, Peers);
        Stalls = new StallExplainer(order, Window, Peers, Bytes);
    }

    /// <summary>The peers that may be asked.</summary>
    public PeerTable Peers { get; }

    /// <summary>The heights that may be asked for.</summary>
    public RequestWindow Window { get; }

    /// <summary>The peer to be asked first wherever it can be, or null.</summary>
    public PeerKey? Preferred
    {
        set => _picker.Preferred = value;
    }

    /// <summary>The bytes that may be asked for.</summary>
    public WindowBudget Bytes { get; }

    /// <summary>Why heights are not asked for, in words.</summary>
    public StallExplainer Stalls { get; }

    public int InFlight => _tracker.InFlight.Count;

    /// <summary>Requests made, second copies included.</summary>
    public long Sent => _tracker.Hedging.Sent;

    /// <summary>Second copies among them.</summary>
    public long Hedges => _tracker.Hedging.Hedges;

    /// <summary>The rate at which blocks are used up. A copy.</summary>
    public RateMeter Rate => _rate;

    /// <summary>Tells the hash that the block of an offset must have, or zero where that is not known.</summary>
    public Func<long, Hash32> HashOf { set => _tracker.HashOf = value; }

    /// <summary>True while nobody is to be asked for anything.</summary>
    public bool IsPaused { get; set; }

    /// <summary>False while second copies would be of no use, since nothing can be stored.</summary>
    public bool MayHedge { get; set; } = true;

    /// <summary>What this sync could use of the memory of the process: enough for what is left of it, within its
    /// options.</summary>
    /// <param name="left">Heights that have not left the window yet.</param>
    public WindowShare DesiredShare(long left)
    {
        long blocks = Math.Min(_options.WindowBlocksMax, left);
        long bytes = Math.Min(_options.WindowBytesMax, Math.Max(Bytes.Quarantined, 2 * blocks * Bytes.SizeExpected));
        return new WindowShare(bytes, (int)blocks);
    }

    /// <summary>How urgent this sync is beside others: less than all of them while it gets no blocks.</summary>
    /// <param name="priority">As urgent as it would be otherwise.</param>
    public int PriorityOf(int priority) => _emptyStreak < EmptyStreakMin ? priority : PeerRequester.LowestPriority;

    /// <summary>The same at one peer: those whom it gives blocks go first.</summary>
    public int PriorityAt(PeerKey peer, int priority) =>
        Peers.TryFind(peer, out int number) && Peers[number] is { Blocks: > 0, NotFoundStreak: < EmptyStreakMin }
            ? priority : PeerRequester.UnproductivePriority(priority);

    /// <summary>Replaces the set of peers. What was asked of those that left is asked elsewhere.</summary>
    public void SetPeers(IReadOnlyList<AvailablePeer> offers)
    {
        _numbers.Clear();
        Peers.RemoveDeparted(offers, _numbers);
        if (_numbers.Count > 0)
        {
            for (LinkedListNode<InFlightRequest>? at = InFlightRequests.Oldest, next; at is not null; at = next)
            {
                next = at.Next;
                if (Peers[at.Value.PeerIndex].IsPresent) continue;
                _tracker.Close(at.Value);
                _tracker.MarkTried(at.Value);
            }
        }

        _numbers.Clear();
        Peers.AddOrUpdate(offers, _numbers);
        foreach (int number in _numbers) Window.ClearPeer(number);

        // What the peers offer may have changed as well.
        _peersGained = true;
    }

    /// <summary>A peer did not take some requests.</summary>
    /// <param name="retryAfter">Not to be asked again before this has passed.</param>
    public void OnRefused(PeerKey peer, IReadOnlyList<ulong> requestIds, TimeSpan retryAfter, RefusalReason reason, TimeSpan now)
    {
        foreach (ulong id in requestIds)
        {
            if (!_tracker.TryClose(id, peer, out InFlightRequest? request)) continue;
            _tracker.Uncount(request);

            // A peer that comes and goes must not keep others from their turn.
            if (reason is not (RefusalReason.RateLimited or RefusalReason.InFlightFull)) _tracker.MarkTried(request);
        }

        if (!Peers.TryFind(peer, out int number)) return;
        if (reason == RefusalReason.Unsupported) Peers.MarkUnsupported(number, now);
        Peers.StartCooldown(number, After(now, RetryBackoff.AfterRefusal(retryAfter)), reason);
    }

    /// <summary>Closes the request that a reply belongs to, and learns what the reply says of the peer's speed.</summary>
    /// <returns>False if it is not open any more. Its block may be of use all the same.</returns>
    public bool TryClose(in FetchReply reply, TimeSpan now, [NotNullWhen(true)] out InFlightRequest? request)
    {
        if (!_tracker.TryClose(reply.RequestId, reply.Peer, out request)) return false;
        if (reply.Outcome is not (FetchOutcome.Timeout or FetchOutcome.OurFault or FetchOutcome.NotAsked))
            Peers[request.PeerIndex].LastResponseAt = now;
        if (reply.Block is { } block)
        {
            _tracker.RecordSuccess(request, block.Size, now);
            _emptyStreak = Peers[request.PeerIndex].NotFoundStreak = 0;
            _peersGained |= Peers[request.PeerIndex].MissingRange.OnServed(reply.Number);
            if (Window.Contains(request.Offset)) _retries.OnServed(request.Offset, now);
        }

        return true;
    }

    /// <summary>A request ended without a block.</summary>
    public void OnFailure(InFlightRequest request, FetchOutcome outcome, TimeSpan now)
    {
        switch (outcome)
        {
            case FetchOutcome.RateLimited:
                // Its own policy knows for how long, and says so when it is asked again.
                Peers.StartCooldown(request.PeerIndex, After(now, RetryBackoff.AfterRefusal(default)), RefusalReason.RateLimited);
                break;
            case FetchOutcome.OurFault:
                Bytes.OnLowMemory(now);
                if (Window.Contains(request.Offset)) _retries.ParkAfterLocalFault(request.Offset, now);
                break;
            case FetchOutcome.NotAsked:
                _tracker.Uncount(request);
                _tracker.MarkTried(request);
                Peers.StartCooldown(request.PeerIndex, After(now, RetryBackoff.NotConnected), RefusalReason.NotConnected);
                break;
            case FetchOutcome.Unsupported:
                Peers.MarkUnsupported(request.PeerIndex, now);
                break;
            default:
                if (outcome == FetchOutcome.Timeout) _tracker.RecordSlowResponse(request, now);

                // A peer that lacks one block may well have the next.
                if (outcome != FetchOutcome.NotFound)
                    Peers.RecordYield(request.PeerIndex, served: false, RequestTracker.YieldWeight);
                _tracker.MarkTried(request);
                _emptyStreak++;
                if (outcome != FetchOutcome.NotFound) break;
                Peers[request.PeerIndex].NotFoundStreak++;   // who is only late may well have the rest
                Peers[request.PeerIndex].MissingRange.OnNotFound(_order.At(request.Offset));
                if (Window.Contains(request.Offset)) Window.MarkLacking(request.Offset, request.PeerIndex);
                break;
        }
    }

    /// <summary>A peer gave a block that helps nobody: others go first, as if it had given none.</summary>
    public void OnUseless(PeerKey peer)
    {
        _emptyStreak = EmptyStreakMin;
        if (Peers.TryFind(peer, out int number)) Peers[number].NotFoundStreak = EmptyStreakMin;
    }

    /// <summary>The store took a block.</summary>
    public void OnStored(int size, TimeSpan now)
    {
        _rate.Add(now, 1, size);
        Bytes.OnStored(size);
    }

    /// <summary>Gives up what is asked for a height that has its block.</summary>
    public void CancelLosers(long offset, TimeSpan now) => _tracker.CancelLosers(offset, now);

    /// <summary>Gives up all that a peer was asked for.</summary>
    public void CancelAllOf(int peer)
    {
        for (LinkedListNode<InFlightRequest>? at = InFlightRequests.Oldest, next; at is not null; at = next)
        {
            next = at.Next;
            if (at.Value.PeerIndex == peer) _tracker.Cancel(at.Value);
        }
    }

    /// <summary>Gives up requests from an offset on, the newest first, until the window keeps within its bytes.</summary>
    /// <returns>True if it does.</returns>
    public bool TryFreeBytes(long from)
    {
        for (LinkedListNode<InFlightRequest>? at = InFlightRequests.Newest, older; at is not null && !Bytes.HasCapacityFor(0); at = older)
        {
            older = at.Previous;
            if (at.Value.Offset >= from && !at.Value.IsAbandoned) _tracker.Cancel(at.Value);
        }

        return Bytes.HasCapacityFor(0);
    }

    /// <summary>Closes every request: the sync has ended.</summary>
    public void CloseAll()
    {
        while (InFlightRequests.Oldest is { } at) _tracker.Close(at.Value);
    }

    /// <summary>Does what time alone makes due.</summary>
    public void Expire(TimeSpan now)
    {
        while (InFlightRequests.Oldest is { Value: var request } && After(request.RequestedAt, _options.ReplyLost) <= now)
        {
            _tracker.Close(request);
            _tracker.RecordSlowResponse(request, now);
            Peers.RecordYield(request.PeerIndex, served: false, RequestTracker.YieldWeight);
            _tracker.MarkTried(request);
        }

        _retries.BeginDue(now);
    }

    /// <summary>Works out who can be asked now. To be called once in each step, before <see cref="SendRequests"/>.</summary>
    public void RefreshPeers(TimeSpan now) => _peersGained |= Peers.Refresh(now);

    /// <summary>Hands out what is wanted: the cursor's height first, then second copies, since each frees the slot of a request
    /// that takes long, then the rest in order.</summary>
    /// <param name="cursorOnly">Nothing beyond the cursor would be of use now.</param>
    public void SendRequests(bool cursorOnly, TimeSpan now)
    {
        if (Window.Next > Window.Base) Peers.Within = new BlockRange(_order.At(Window.Next - 1), _order.At(Window.Base));
        UnparkForNewPeers();
        _tracker.BeginStep();
        _hedger.BeginStep();
        if (IsPaused || now < Bytes.LowMemoryUntil) return;
        _rate.Advance(now);

        // The cursor's height may pass the limits, or a full quarantine would wait for it for ever. But if linked blocks fill the
        // window alone, it waits too: those leave by the store, and the store sets the pace.
        long cursor = Window.Cursor;
        while (Window.Contains(cursor) && Window.Wanted[cursor] && Bytes.Linked < Bytes.Allowed && Bytes.FitsCursor
            && TrySend(cursor, RequestUrgency.Cursor, TimeSpan.MaxValue, now))
        {
            // Of a disputed height, all that are free are asked.
        }

        if (cursorOnly) return;
        if (MayHedge) _hedger.HedgeCursor(now);
        _hedger.HedgeOldest(MayHedge, now);
        long from = _scanFrom;
        _scanFrom = -1;
        Scan(Window.Base, now);
        if (_scanFrom >= 0 && from >= _scanFrom) Scan(from, now);
    }

    /// <summary>When <see cref="Expire"/> or <see cref="SendRequests"/> will have something to do, if nothing else happens.</summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = _retries.NextDue;
        if (InFlightRequests.Oldest is { Value: var oldest }) due = Min(due, After(oldest.RequestedAt, _options.ReplyLost));
        if (IsPaused) return due;
        due = Min(due, _hedger.NextDue);
        if (Window.Wanted.Count + Window.Parked.Count == 0) return due;
        if (_scanFrom >= 0) due = Min(due, After(now, RescanDelay));
        if (Bytes.LowMemoryUntil > now) due = Min(due, Bytes.LowMemoryUntil);
        return Min(due, Peers.NextCooldownEnd(now));
    }

    private InFlightTable InFlightRequests => _tracker.InFlight;

    /// <summary>Heights that nobody gave are asked for at once when somebody new may have them.</summary>
    private void UnparkForNewPeers()
    {
        if (!_peersGained) return;
        _peersGained = false;
        for (long at = Window.Base - 1; (at = Window.Parked.Next(at + 1, Window.Next)) >= 0;)
        {
            if (!Window[at].IsLocallyBlocked && _picker.AnyLeft(at, Window.Tried(at))) Window.SetParked(at, false);
        }
    }

    /// <summary>Asks for wanted heights from an offset on.</summary>
    /// <remarks>Where many heights wait for peers that are busy, only so many of them are looked at in one step. The next step
    /// looks at the first ones again, and then goes on where this one ended.</remarks>
    private void Scan(long from, TimeSpan now)
    {
        int left = MissesMax;
        long end = _tracker.End;
        for (long offset = Math.Max(from, Window.Base); (offset = Window.Wanted.Next(offset, end)) >= 0; offset++)
        {
            if (!Peers.AnyFree || InFlightRequests.IsFull || !_tracker.Fits(Bytes.SizeExpected)) return;
            if (left == 0)
            {
                _scanFrom = offset;
                return;
            }

            TimeSpan needed = NeededIn(offset);
            RequestUrgency urgency = offset - Window.Cursor < NearBlocks ? RequestUrgency.Near
                : needed < NearMedians * _tracker.Hedging.Median ? RequestUrgency.Soon : RequestUrgency.Far;
            if (urgency != RequestUrgency.Near && !Peers.AnyBatchReady) return;
            while (Window.Wanted[offset])
            {
                if (TrySend(offset, urgency, urgency == RequestUrgency.Far ? needed : NearLatencyLimit(needed), now)) continue;
                left--;
                break;
            }
        }
    }

    /// <summary>A peer that takes longer than this is not asked for what is needed soon, if others may be. The cursor would wait
    /// for it, and a second copy would use up what others can give.</summary>
    private TimeSpan NearLatencyLimit(TimeSpan needed)
    {
        if (!_tracker.Hedging.IsKnown) return TimeSpan.MaxValue;
        TimeSpan few = NearMedians * _tracker.Hedging.Median * Peers.Weight(Bytes.SizeExpected);
        return needed < TimeSpan.MaxValue && needed > few ? needed : few;
    }

    /// <summary>When the cursor will come to an offset, at the present rate.</summary>
    private TimeSpan NeededIn(long offset)
    {
        if (!_rate.IsKnown || _rate.Blocks < 1) return TimeSpan.MaxValue;
        return TimeSpan.FromSeconds(Math.Max(0, offset - Window.Cursor) / _rate.Blocks);
    }

    private bool TrySend(long offset, RequestUrgency urgency, TimeSpan within, TimeSpan now)
    {
        ReadOnlySpan<ulong> tried = Window.Tried(offset);
        int peer = _picker.Pick(offset, tried, urgency, within);
        if (peer >= 0)
        {
            _tracker.Send(offset, peer, isHedge: false, now);
            return true;
        }

        HeightRequests height = Window[offset];
        if (height.Open == height.Abandoned && Peers.AnyAvailable && !_picker.AnyLeft(offset, tried)) _retries.Park(offset, now);
        return false;
    }
}
