using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>
/// Decides which heights to request from which peers, and how many concurrently. The owner verifies the blocks.
/// </summary>
/// <remarks>
/// The owner marks the needed heights (<see cref="RequestWindow.SetNeeded"/>), sets the cursor, reports each request's outcome,
/// and calls <see cref="SendRequests"/> once per step. Heights are numbered from the highest down (<see cref="HeightOrder"/>):
/// <code>
/// offset   0          Base          Cursor                                  Next            Count
///          |- done ---|- has block -|- needed first -- soon -- later -------|- not yet -----|
/// peers                              the fastest       fast    least loaded
/// </code>
/// Each component owns its state: <see cref="PeerTable"/> the peers, <see cref="RequestWindow"/> the request state of each
/// height, <see cref="RequestTracker"/> the requests, <see cref="WindowBudget"/> the bytes, and <see cref="HedgedRequests"/> the
/// hedging. All of them belong to one sync and are not thread-safe.
/// </remarks>
internal sealed class RequestScheduler
{
    /// <summary>Number of heights after the cursor that always go to the fastest peers.</summary>
    private const int NearBlocks = 16;

    /// <summary>Number of heights from the cursor that never wait for their hashes, so that short gaps are not delayed.</summary>
    private const int UnhashedBlocksMax = 32;

    /// <summary>A height counts as needed soon if it is needed within this many median response times.</summary>
    private const int NearMedians = 4;

    /// <summary>After this many consecutive responses without a block, a sync yields to other syncs.</summary>
    private const int EmptyStreakMin = 3;

    /// <summary>
    /// Maximum number of heights examined without finding a peer in one step, so that no event scans the entire window.
    /// </summary>
    private const int MissesMax = 64;

    /// <summary>Delay before the next step when a scan was cut short.</summary>
    private static readonly TimeSpan RescanDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>A cluster needs longer than this to declare a silo dead, so that silo has accepted no newer request.</summary>
    private static readonly TimeSpan SiloLossDelayMin = TimeSpan.FromSeconds(2);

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
    private int _emptyStreak;   // consecutive responses without a block

    /// <param name="seed">Breaks ties between equally loaded peers.</param>
    /// <param name="batches">Receives the requests to send.</param>
    /// <param name="cancels">Receives the requests to cancel.</param>
    public RequestScheduler(
        RequestOptions options, HeightOrder order, int seed, List<RequestBatch> batches, List<RequestCancellation> cancels)
    {
        _options = options;
        _order = order;
        Peers = new PeerTable(options.PeersMax, seed);
        Window = new RequestWindow(options.WindowBlocksMax, order.Count, Peers.Words);
        Bytes = new WindowBudget(options.WindowBytesMax, options.SizeExpectedFirst);
        _tracker = new RequestTracker(options, order, Window, Peers, Bytes, batches, cancels);
        _picker = new PeerPicker(order, Window, Peers, Bytes, seed);
        _hedger = new HedgedRequests(options, Window, Peers, Bytes, _picker, _tracker);
        _retries = new RetryQueue(options, order, Window, Peers);
        Stalls = new StallExplainer(order, Window, Peers, Bytes);
    }

    /// <summary>The peers available to this sync.</summary>
    public PeerTable Peers { get; }

    /// <summary>The heights that may be requested.</summary>
    public RequestWindow Window { get; }

    /// <summary>The peer to use first whenever possible, or null.</summary>
    public PeerKey? Preferred
    {
        set => _picker.Preferred = value;
    }

    /// <summary>The byte budget of the window.</summary>
    public WindowBudget Bytes { get; }

    /// <summary>Produces human-readable reasons why heights are not being requested.</summary>
    public StallExplainer Stalls { get; }

    public int InFlight => _tracker.InFlight.Count;

    /// <summary>Number of requests sent, including hedged requests.</summary>
    public long Sent => _tracker.Hedging.Sent;

    /// <summary>Number of hedged requests sent.</summary>
    public long Hedges => _tracker.Hedging.Hedges;

    /// <summary>A copy of the meter for the rate at which blocks are stored.</summary>
    public RateMeter Rate => _rate;

    /// <summary>Returns the expected block hash for an offset, or zero if it is unknown.</summary>
    public Func<long, Hash32> HashOf { set => _tracker.HashOf = value; }

    /// <summary>
    /// Until this time, heights without a known hash wait for it. Their blocks would go through quarantine, which costs several
    /// times the CPU of a block that goes straight to the store.
    /// </summary>
    public TimeSpan HashesExpectedUntil { get; set; } = TimeSpan.MinValue;

    /// <summary>True while no requests may be sent.</summary>
    public bool IsPaused { get; set; }

    /// <summary>Why no requests may be sent until more disk space is free, or null.</summary>
    public string? DiskWait { get; set; }

    private bool IsStopped => IsPaused || DiskWait is not null;

    /// <summary>False while hedging is pointless because nothing can be stored.</summary>
    public bool MayHedge { get; set; } = true;

    /// <summary>
    /// Returns the share of the process's memory that this sync could use: enough for its remaining heights, within its
    /// configured limits.
    /// </summary>
    /// <param name="left">Heights that have not left the window yet.</param>
    public WindowShare DesiredShare(long left)
    {
        long blocks = Math.Min(_options.WindowBlocksMax, left);
        long bytes = Math.Min(_options.WindowBytesMax, Math.Max(Bytes.Quarantined, 2 * blocks * Bytes.SizeExpected));
        return new WindowShare(bytes, (int)blocks);
    }

    /// <summary>Returns this sync's effective priority, which is the lowest while it receives no blocks.</summary>
    /// <param name="priority">The base priority.</param>
    public int PriorityOf(int priority) => _emptyStreak < EmptyStreakMin ? priority : RangePriority.Lowest;

    /// <summary>Returns true if this sync receives blocks from a peer. Such syncs go first at that peer.</summary>
    /// <remarks>A gap of the fleet is often only a few blocks long, so it need not receive one before it goes first.</remarks>
    public bool IsProductiveAt(PeerKey peer, int priority) =>
        Peers.TryFind(peer, out int number) && Peers[number] is { NotFoundStreak: < EmptyStreakMin } entry
        && (entry.Blocks > 0 || RangePriority.IsFleet(priority));

    /// <summary>Replaces the set of peers. Requests to removed peers are retried elsewhere.</summary>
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

        // The capabilities of existing peers may have changed too.
        _peersGained = true;
    }

    /// <summary>Handles requests that a peer did not accept.</summary>
    /// <param name="retryAfter">Minimum delay before the next request to the peer.</param>
    public void OnRefused(PeerKey peer, IReadOnlyList<ulong> requestIds, TimeSpan retryAfter, RefusalReason reason, TimeSpan now)
    {
        foreach (ulong id in requestIds)
        {
            if (!_tracker.TryClose(id, peer, out InFlightRequest? request)) continue;
            _tracker.Uncount(request);

            // Mark the peer as tried, so that a flapping peer cannot keep other peers from being tried.
            if (reason is not (RefusalReason.RateLimited or RefusalReason.InFlightFull)) _tracker.MarkTried(request);
        }

        if (!Peers.TryFind(peer, out int number)) return;
        if (reason == RefusalReason.Unsupported) Peers.MarkUnsupported(number, now);
        Peers.StartCooldown(number, After(now, RetryBackoff.AfterRefusal(retryAfter)), reason);
    }

    /// <summary>Closes the request that a reply belongs to, and updates the peer's speed estimate.</summary>
    /// <returns>False if the request is no longer in flight. Its block may still be useful.</returns>
    public bool TryClose(in FetchReply reply, TimeSpan now, [NotNullWhen(true)] out InFlightRequest? request)
    {
        if (!_tracker.TryClose(reply.RequestId, reply.Peer, out request))
        {
            if (reply.Block is not { } late || !Peers.TryFind(reply.Peer, out int number)) return false;
            Peers[number].LateBlocks++;
            Peers[number].LateBytes += late.Size;
            return false;
        }

        if (reply.Outcome is not (FetchOutcome.Timeout or FetchOutcome.OurFault or FetchOutcome.NotAsked))
            Peers[request.PeerIndex].LastResponseAt = now;
        if (reply.Block is { } block)
        {
            _tracker.RecordSuccess(request, block.Size, now);
            Peers.OnSlotFreed(request.PeerIndex);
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
                // The peer's own policy knows the actual delay, and returns it with the next request.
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
                if (outcome == FetchOutcome.Malformed) Peers[request.PeerIndex].Malformed++;

                // A peer that lacks one block may well have the next.
                if (outcome != FetchOutcome.NotFound)
                    Peers.RecordYield(request.PeerIndex, served: false, RequestTracker.YieldWeight);
                _tracker.MarkTried(request);
                _emptyStreak++;
                if (outcome != FetchOutcome.NotFound) break;
                // Only "not found" counts: a peer that is merely slow may have the other blocks.
                Peers[request.PeerIndex].NotFoundStreak++;
                Peers[request.PeerIndex].MissingRange.OnNotFound(_order.At(request.Offset));
                if (Window.Contains(request.Offset)) Window.MarkLacking(request.Offset, request.PeerIndex);
                break;
        }
    }

    /// <summary>Handles a useless block from a peer: lowers this sync's priority as if no block had been served.</summary>
    public void OnUseless(PeerKey peer)
    {
        _emptyStreak = EmptyStreakMin;
        if (Peers.TryFind(peer, out int number)) Peers[number].NotFoundStreak = EmptyStreakMin;
    }

    /// <summary>Records that a block was stored.</summary>
    public void OnStored(int size, TimeSpan now)
    {
        _rate.Add(now, 1, size);
        Bytes.OnStored(size);
    }

    /// <summary>Cancels the remaining requests for a height that has its block.</summary>
    public void CancelLosers(long offset, TimeSpan now) => _tracker.CancelLosers(offset, now);

    /// <summary>Cancels all requests to a peer.</summary>
    public void CancelAllOf(int peer)
    {
        for (LinkedListNode<InFlightRequest>? at = InFlightRequests.Oldest, next; at is not null; at = next)
        {
            next = at.Next;
            if (at.Value.PeerIndex == peer) _tracker.Cancel(at.Value);
        }
    }

    /// <summary>Cancels the requests that a dead silo may have accepted, so that they are sent again without a penalty.</summary>
    public void OnSiloLost(TimeSpan now)
    {
        while (InFlightRequests.Oldest is { Value: var request } && After(request.RequestedAt, SiloLossDelayMin) <= now)
            _tracker.Cancel(request);
    }

    /// <summary>Cancels requests at or beyond an offset, the newest first, until the window is within its byte limit.</summary>
    /// <returns>True if the window is within the limit.</returns>
    public bool TryFreeBytes(long from)
    {
        for (LinkedListNode<InFlightRequest>? at = InFlightRequests.Newest, older;
            at is not null && !Bytes.HasCapacityFor(0);
            at = older)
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

    /// <summary>Expires lost requests and starts the retries that are due.</summary>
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

    /// <summary>Recomputes which peers are available. Call it once per step, before <see cref="SendRequests"/>.</summary>
    public void RefreshPeers(TimeSpan now) => _peersGained |= Peers.Refresh(now);

    /// <summary>
    /// Issues requests: first the cursor's height, then hedged requests, since each frees the slot of a slow request, then the
    /// other heights in order.
    /// </summary>
    /// <param name="cursorOnly">True if nothing beyond the cursor is currently useful.</param>
    public void SendRequests(bool cursorOnly, TimeSpan now)
    {
        if (Window.Next > Window.Base) Peers.Within = new BlockRange(_order.At(Window.Next - 1), _order.At(Window.Base));
        UnparkForNewPeers();
        _tracker.BeginStep();
        _hedger.BeginStep();
        if (IsStopped || now < Bytes.LowMemoryUntil) return;
        _rate.Advance(now);

        // The cursor's height may exceed the limits; otherwise a full quarantine would deadlock waiting for it. If linked blocks
        // alone fill the window, the cursor waits too: only the store drains them, and it applies backpressure.
        long cursor = Window.Cursor;
        bool mayExceedLimits = cursorOnly || !IsCursorSubjectToBackpressure;
        while (mayExceedLimits && Window.Contains(cursor) && Window.Wanted[cursor] && Bytes.Linked < Bytes.Allowed
            && Bytes.FitsCursor && TrySend(cursor, RequestUrgency.Cursor, TimeSpan.MaxValue, now))
        {
            // A disputed height is requested from several free peers concurrently.
        }

        if (cursorOnly) return;
        if (MayHedge) _hedger.HedgeCursor(now);
        _hedger.HedgeOldest(MayHedge, now);
        long from = _scanFrom;
        _scanFrom = -1;
        Scan(Window.Base, now);
        if (_scanFrom >= 0 && from >= _scanFrom) Scan(from, now);
    }

    /// <summary>
    /// When <see cref="Expire"/> or <see cref="SendRequests"/> will have something to do, if nothing else happens.
    /// </summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = _retries.NextDue;
        if (InFlightRequests.Oldest is { Value: var oldest }) due = Min(due, After(oldest.RequestedAt, _options.ReplyLost));
        if (IsStopped) return due;
        due = Min(due, _hedger.NextDue);
        if (Window.Wanted.Count + Window.Parked.Count == 0) return due;
        if (_scanFrom >= 0) due = Min(due, After(now, RescanDelay));
        if (HashesExpectedUntil > now) due = Min(due, HashesExpectedUntil);
        if (Bytes.LowMemoryUntil > now) due = Min(due, Bytes.LowMemoryUntil);
        return Min(due, Peers.NextCooldownEnd(now));
    }

    private InFlightTable InFlightRequests => _tracker.InFlight;

    /// <summary>
    /// A cursor that has caught up with the requests delays no other block. If it could use a saturated silo, the sync would
    /// continue there with one block per request.
    /// </summary>
    private bool IsCursorSubjectToBackpressure => Peers.AnySaturated && Window.Cursor >= _tracker.RequestedEnd;

    /// <summary>Retries parked heights immediately when a newly available peer may have them.</summary>
    private void UnparkForNewPeers()
    {
        if (!_peersGained) return;
        _peersGained = false;
        for (long at = Window.Base - 1; (at = Window.Parked.Next(at + 1, Window.Next)) >= 0;)
        {
            if (!Window[at].IsLocallyBlocked && _picker.AnyLeft(at, Window.Tried(at))) Window.SetParked(at, false);
        }
    }

    /// <summary>Requests the wanted heights, starting at an offset.</summary>
    /// <remarks>
    /// If many heights are waiting for busy peers, each step examines only a limited number. The next step rechecks the first
    /// ones and then resumes where this one stopped.
    /// </remarks>
    private void Scan(long from, TimeSpan now)
    {
        int left = MissesMax;
        long end = _tracker.End;
        for (long offset = Math.Max(from, Window.Base); (offset = Window.Wanted.Next(offset, end)) >= 0; offset++)
        {
            if (!Peers.AnyFree || InFlightRequests.IsFull || !_tracker.Fits(Bytes.SizeExpected)) return;
            if (AwaitsHash(offset, now)) return;
            if (left == 0)
            {
                _scanFrom = offset;
                return;
            }

            TimeSpan needed = NeededIn(offset);
            RequestUrgency urgency = UrgencyOf(offset, needed);
            if (urgency != RequestUrgency.Near && !Peers.AnyBatchReady) return;
            while (Window.Wanted[offset])
            {
                if (TrySend(offset, urgency, urgency == RequestUrgency.Far ? needed : NearLatencyLimit(needed), now)) continue;
                left--;
                break;
            }
        }
    }

    private bool AwaitsHash(long offset, TimeSpan now) =>
        now < HashesExpectedUntil && offset - Window.Cursor >= UnhashedBlocksMax && _tracker.HashOf(offset) == default;

    /// <summary>
    /// Returns the maximum expected response time for a height that is needed soon, if other peers are available. A slower peer
    /// would block the cursor, and hedging it would consume other peers' capacity.
    /// </summary>
    private TimeSpan NearLatencyLimit(TimeSpan needed)
    {
        if (!_tracker.Hedging.IsKnown) return TimeSpan.MaxValue;
        TimeSpan few = NearMedians * _tracker.Hedging.Median * Peers.Weight(Bytes.SizeExpected);
        return needed < TimeSpan.MaxValue && needed > few ? needed : few;
    }

    private RequestUrgency UrgencyOf(long offset, TimeSpan neededIn)
    {
        if (offset - Window.Cursor < NearBlocks) return RequestUrgency.Near;
        return neededIn < NearMedians * _tracker.Hedging.Median ? RequestUrgency.Soon : RequestUrgency.Far;
    }

    /// <summary>Returns the time until the cursor reaches an offset at the current rate.</summary>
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
