using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;
using static OpSync.Sync.Asking.Monotonic;

namespace OpSync.Sync.Asking;

/// <summary>Decides whom to ask for which heights, and how much at once. What a block proves is its owner's to say.</summary>
/// <remarks>
/// The owner says which heights are needed (<see cref="RequestWindow.SetNeeded"/>) and where its cursor is, tells what became of
/// each request, and calls <see cref="Ask"/> once in each step. Heights are numbered from the highest down
/// (<see cref="HeightOrder"/>):
/// <code>
/// offset   0          Base          Cursor                                  Next            Count
///          |- done ---|- has block -|- needed first -- soon -- later -------|- not yet -----|
/// peers                              the fastest       fast    who has most free slots
/// </code>
/// Each part owns its state: <see cref="PeerTable"/> the peers, <see cref="RequestWindow"/> what was asked for each height,
/// <see cref="RequestAccounts"/> the requests, <see cref="WindowBudget"/> the bytes, <see cref="LateRequests"/> the requests that
/// take too long. All of it belongs to one sync and is used by one thread at a time.
/// </remarks>
internal sealed class RequestScheduler
{
    /// <summary>Heights after the cursor that are always asked of the fastest peers.</summary>
    private const int NearBlocks = 16;

    /// <summary>What is needed within so many median answers is needed soon.</summary>
    private const int NearMedians = 4;

    /// <summary>After so many answers without a block, a sync lets others go first.</summary>
    private const int VainMin = 3;

    /// <summary>Heights looked at in vain in one step, so that no event costs the whole window.</summary>
    private const int MissesMax = 64;

    /// <summary>A step that left heights unseen comes again after this time.</summary>
    private static readonly TimeSpan ScanAgain = TimeSpan.FromMilliseconds(10);

    private readonly RequestOptions _options;
    private readonly HeightOrder _order;
    private readonly RequestAccounts _open;
    private readonly PeerPicker _picker;
    private readonly LateRequests _late;
    private readonly RetryRounds _rounds;
    private readonly List<int> _numbers = [];
    private RateMeter _rate;
    private long _scanFrom = -1;
    private bool _peersGained;
    private int _vain;   // answers without a block since the last one with a block

    /// <param name="seed">Decides which of equally loaded peers is asked first.</param>
    /// <param name="asks">Receives the requests to make.</param>
    /// <param name="cancels">Receives the requests to reset.</param>
    public RequestScheduler(RequestOptions options, HeightOrder order, int seed, List<Ask> asks, List<Cancellation> cancels)
    {
        (_options, _order) = (options, order);
        Peers = new PeerTable(options.PeersMax, seed);
        Window = new RequestWindow(options.WindowBlocksMax, order.Count, Peers.Words);
        Bytes = new WindowBudget(options.WindowBytesMax, options.SizeExpectedFirst);
        _open = new RequestAccounts(options, order, Window, Peers, Bytes, asks, cancels);
        _picker = new PeerPicker(order, Window, Peers, Bytes, seed);
        _late = new LateRequests(options, Window, Peers, Bytes, _picker, _open);
        _rounds = new RetryRounds(options, order, Window, Peers);
        Stalls = new RequestStalls(order, Window, Peers, Bytes);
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
    public RequestStalls Stalls { get; }

    public int InFlight => _open.Flights.Count;

    /// <summary>Requests made, second copies included.</summary>
    public long Made => _open.Late.Made;

    /// <summary>Second copies among them.</summary>
    public long Copies => _open.Late.Copies;

    /// <summary>The rate at which blocks are used up. A copy.</summary>
    public RateMeter Rate => _rate;

    /// <summary>Tells the hash that the block of an offset must have, or zero where that is not known.</summary>
    public Func<long, Hash32> HashOf { set => _open.HashOf = value; }

    /// <summary>True while nobody is to be asked for anything.</summary>
    public bool IsPaused { get; set; }

    /// <summary>False while second copies would be of no use, since nothing can be stored.</summary>
    public bool MayCopy { get; set; } = true;

    /// <summary>What this sync could use of the memory of the process: enough for what is left of it, within its
    /// options.</summary>
    /// <param name="left">Heights that have not left the window yet.</param>
    public WindowShare RoomWanted(long left)
    {
        long blocks = Math.Min(_options.WindowBlocksMax, left);
        long bytes = Math.Min(_options.WindowBytesMax, Math.Max(Bytes.Quarantined, 2 * blocks * Bytes.SizeExpected));
        return new WindowShare(bytes, (int)blocks);
    }

    /// <summary>How urgent this sync is beside others: less than all of them while it gets no blocks.</summary>
    /// <param name="priority">As urgent as it would be otherwise.</param>
    public int PriorityOf(int priority) => _vain < VainMin ? priority : PeerClaim.Last;

    /// <summary>The same at one peer: those whom it gives blocks go first.</summary>
    public int PriorityAt(PeerKey peer, int priority) =>
        Peers.TryFind(peer, out int number) && Peers[number] is { Blocks: > 0, InVain: < VainMin }
            ? priority : PeerClaim.InVain(priority);

    /// <summary>Replaces the set of peers. What was asked of those that left is asked elsewhere.</summary>
    public void SetPeers(IReadOnlyList<PeerOffer> offers)
    {
        _numbers.Clear();
        Peers.Dismiss(offers, _numbers);
        if (_numbers.Count > 0)
        {
            for (LinkedListNode<Flight>? at = Flights.Oldest, next; at is not null; at = next)
            {
                next = at.Next;
                if (Peers[at.Value.PeerIndex].IsPresent) continue;
                _open.Close(at.Value);
                _open.EndTurn(at.Value);
            }
        }

        _numbers.Clear();
        Peers.Enrol(offers, _numbers);
        foreach (int number in _numbers) Window.ForgetPeer(number);

        // What the peers offer may have changed as well.
        _peersGained = true;
    }

    /// <summary>A peer did not take some requests.</summary>
    /// <param name="retryAfter">Not to be asked again before this has passed.</param>
    public void OnRefused(PeerKey peer, IReadOnlyList<ulong> requestIds, TimeSpan retryAfter, RefusalReason reason, TimeSpan now)
    {
        foreach (ulong id in requestIds)
        {
            if (!_open.TryClose(id, peer, out Flight? flight)) continue;
            _open.TakeBack(flight);

            // A peer that comes and goes must not keep others from their turn.
            if (reason is not (RefusalReason.RateLimited or RefusalReason.InFlightFull)) _open.EndTurn(flight);
        }

        if (!Peers.TryFind(peer, out int number)) return;
        if (reason == RefusalReason.Unsupported) Peers.Exclude(number, now);
        Peers.Rest(number, After(now, Pauses.AfterRefusal(retryAfter)), reason);
    }

    /// <summary>Closes the request that a reply belongs to, and learns what the reply says of the peer's speed.</summary>
    /// <returns>False if it is not open any more. Its block may be of use all the same.</returns>
    public bool TryClose(in FetchReply reply, TimeSpan now, [NotNullWhen(true)] out Flight? flight)
    {
        if (!_open.TryClose(reply.RequestId, reply.Peer, out flight)) return false;
        if (reply.Outcome is not (FetchOutcome.Timeout or FetchOutcome.OurFault or FetchOutcome.NotAsked))
            Peers[flight.PeerIndex].HeardAt = now;
        if (reply.Block is { } block)
        {
            _open.LearnGood(flight, block.Size, now);
            _vain = Peers[flight.PeerIndex].InVain = 0;
            _peersGained |= Peers[flight.PeerIndex].Lacks.OnGiven(reply.Number);
            if (Window.Contains(flight.Offset)) _rounds.OnGiven(flight.Offset, now);
        }

        return true;
    }

    /// <summary>A request ended without a block.</summary>
    public void OnFailure(Flight flight, FetchOutcome outcome, TimeSpan now)
    {
        switch (outcome)
        {
            case FetchOutcome.RateLimited:
                // Its own policy knows for how long, and says so when it is asked again.
                Peers.Rest(flight.PeerIndex, After(now, Pauses.AfterRefusal(default)), RefusalReason.RateLimited);
                break;
            case FetchOutcome.OurFault:
                Bytes.OnMemoryShort(now);
                if (Window.Contains(flight.Offset)) _rounds.ParkForUs(flight.Offset, now);
                break;
            case FetchOutcome.NotAsked:
                _open.TakeBack(flight);
                _open.EndTurn(flight);
                Peers.Rest(flight.PeerIndex, After(now, Pauses.NotConnected), RefusalReason.NotConnected);
                break;
            case FetchOutcome.Unsupported:
                Peers.Exclude(flight.PeerIndex, now);
                break;
            default:
                if (outcome == FetchOutcome.Timeout) _open.LearnSlower(flight, now);

                // A peer that lacks one block may well have the next.
                if (outcome != FetchOutcome.NotFound)
                    Peers.LearnYield(flight.PeerIndex, gave: false, RequestAccounts.YieldWeight);
                _open.EndTurn(flight);
                _vain++;
                if (outcome != FetchOutcome.NotFound) break;
                Peers[flight.PeerIndex].InVain++;   // who is only late may well have the rest
                Peers[flight.PeerIndex].Lacks.OnLacking(_order.At(flight.Offset));
                if (Window.Contains(flight.Offset)) Window.MarkLacking(flight.Offset, flight.PeerIndex);
                break;
        }
    }

    /// <summary>A peer gave a block that helps nobody: others go first, as if it had given none.</summary>
    public void OnUseless(PeerKey peer)
    {
        _vain = VainMin;
        if (Peers.TryFind(peer, out int number)) Peers[number].InVain = VainMin;
    }

    /// <summary>The store took a block.</summary>
    public void OnStored(int size, TimeSpan now)
    {
        _rate.Add(now, 1, size);
        Bytes.OnStored(size);
    }

    /// <summary>Gives up what is asked for a height that has its block.</summary>
    public void CancelLosers(long offset, TimeSpan now) => _open.CancelLosers(offset, now);

    /// <summary>Gives up all that a peer was asked for.</summary>
    public void CancelAllOf(int peer)
    {
        for (LinkedListNode<Flight>? at = Flights.Oldest, next; at is not null; at = next)
        {
            next = at.Next;
            if (at.Value.PeerIndex == peer) _open.Cancel(at.Value);
        }
    }

    /// <summary>Gives up requests from an offset on, the newest first, until the window keeps within its bytes.</summary>
    /// <returns>True if it does.</returns>
    public bool TryMakeRoom(long from)
    {
        for (LinkedListNode<Flight>? at = Flights.Newest, older; at is not null && !Bytes.HasRoomFor(0); at = older)
        {
            older = at.Previous;
            if (at.Value.Offset >= from && !at.Value.IsWrittenOff) _open.Cancel(at.Value);
        }

        return Bytes.HasRoomFor(0);
    }

    /// <summary>Closes every request: the sync has ended.</summary>
    public void CloseAll()
    {
        while (Flights.Oldest is { } at) _open.Close(at.Value);
    }

    /// <summary>Does what time alone makes due.</summary>
    public void Expire(TimeSpan now)
    {
        while (Flights.Oldest is { Value: var flight } && After(flight.AskedAt, _options.ReplyLost) <= now)
        {
            _open.Close(flight);
            _open.LearnSlower(flight, now);
            Peers.LearnYield(flight.PeerIndex, gave: false, RequestAccounts.YieldWeight);
            _open.EndTurn(flight);
        }

        _rounds.BeginDue(now);
    }

    /// <summary>Works out who can be asked now. To be called once in each step, before <see cref="Ask"/>.</summary>
    public void RefreshPeers(TimeSpan now) => _peersGained |= Peers.Refresh(now);

    /// <summary>Hands out what is wanted: the cursor's height first, then second copies, since each frees the slot of a request
    /// that takes long, then the rest in order.</summary>
    /// <param name="cursorOnly">Nothing beyond the cursor would be of use now.</param>
    public void Ask(bool cursorOnly, TimeSpan now)
    {
        if (Window.Next > Window.Base) Peers.Within = new BlockRange(_order.At(Window.Next - 1), _order.At(Window.Base));
        UnparkForNewcomers();
        _open.BeginStep();
        _late.BeginStep();
        if (IsPaused || now < Bytes.ShortUntil) return;
        _rate.Advance(now);

        // The cursor's height may pass the limits, or a full quarantine would wait for it for ever. But if linked blocks fill the
        // window alone, it waits too: those leave by the store, and the store sets the pace.
        long cursor = Window.Cursor;
        while (Window.Contains(cursor) && Window.Wanted[cursor] && Bytes.Linked < Bytes.Allowed && Bytes.FitsCursor
            && TryAsk(cursor, PickFor.Cursor, TimeSpan.MaxValue, now))
        {
            // Of a disputed height, all that are free are asked.
        }

        if (cursorOnly) return;
        if (MayCopy) _late.CopyCursor(now);
        _late.LookAtOldest(MayCopy, now);
        long from = _scanFrom;
        _scanFrom = -1;
        Scan(Window.Base, now);
        if (_scanFrom >= 0 && from >= _scanFrom) Scan(from, now);
    }

    /// <summary>When <see cref="Expire"/> or <see cref="Ask"/> will have something to do, if nothing else happens.</summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = _rounds.NextDue;
        if (Flights.Oldest is { Value: var oldest }) due = Min(due, After(oldest.AskedAt, _options.ReplyLost));
        if (IsPaused) return due;
        due = Min(due, _late.NextDue);
        if (Window.Wanted.Count + Window.Parked.Count == 0) return due;
        if (_scanFrom >= 0) due = Min(due, After(now, ScanAgain));
        if (Bytes.ShortUntil > now) due = Min(due, Bytes.ShortUntil);
        return Min(due, Peers.NextRestEnd(now));
    }

    private FlightTable Flights => _open.Flights;

    /// <summary>Heights that nobody gave are asked for at once when somebody new may have them.</summary>
    private void UnparkForNewcomers()
    {
        if (!_peersGained) return;
        _peersGained = false;
        for (long at = Window.Base - 1; (at = Window.Parked.Next(at + 1, Window.Next)) >= 0;)
        {
            if (!Window[at].WaitsForUs && _picker.AnyLeft(at, Window.Tried(at))) Window.SetParked(at, false);
        }
    }

    /// <summary>Asks for wanted heights from an offset on.</summary>
    /// <remarks>Where many heights wait for peers that are busy, only so many of them are looked at in one step. The next step
    /// looks at the first ones again, and then goes on where this one ended.</remarks>
    private void Scan(long from, TimeSpan now)
    {
        int left = MissesMax;
        long end = _open.End;
        for (long offset = Math.Max(from, Window.Base); (offset = Window.Wanted.Next(offset, end)) >= 0; offset++)
        {
            if (!Peers.AnyFree || Flights.IsFull || !_open.Fits(Bytes.SizeExpected)) return;
            if (left == 0)
            {
                _scanFrom = offset;
                return;
            }

            TimeSpan needed = NeededIn(offset);
            PickFor what = offset - Window.Cursor < NearBlocks ? PickFor.Near
                : needed < NearMedians * _open.Late.Median ? PickFor.Soon : PickFor.Far;
            if (what != PickFor.Near && !Peers.AnyRoomy) return;
            while (Window.Wanted[offset])
            {
                if (TryAsk(offset, what, what == PickFor.Far ? needed : NearPatience(needed), now)) continue;
                left--;
                break;
            }
        }
    }

    /// <summary>A peer that takes longer than this is not asked for what is needed soon, if others may be. The cursor would wait
    /// for it, and a second copy would use up what others can give.</summary>
    private TimeSpan NearPatience(TimeSpan needed)
    {
        if (!_open.Late.IsKnown) return TimeSpan.MaxValue;
        TimeSpan few = NearMedians * _open.Late.Median * Peers.Weight(Bytes.SizeExpected);
        return needed < TimeSpan.MaxValue && needed > few ? needed : few;
    }

    /// <summary>When the cursor will come to an offset, at the present rate.</summary>
    private TimeSpan NeededIn(long offset)
    {
        if (!_rate.IsKnown || _rate.Blocks < 1) return TimeSpan.MaxValue;
        return TimeSpan.FromSeconds(Math.Max(0, offset - Window.Cursor) / _rate.Blocks);
    }

    private bool TryAsk(long offset, PickFor what, TimeSpan within, TimeSpan now)
    {
        ReadOnlySpan<ulong> tried = Window.Tried(offset);
        int peer = _picker.Pick(offset, tried, what, within);
        if (peer >= 0)
        {
            _open.Send(offset, peer, isCopy: false, now);
            return true;
        }

        HeightRequests height = Window[offset];
        if (height.Open == height.WrittenOff && Peers.AnyAvailable && !_picker.AnyLeft(offset, tried)) _rounds.Park(offset, now);
        return false;
    }
}
