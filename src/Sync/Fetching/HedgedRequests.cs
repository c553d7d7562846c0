using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Asks a second peer for a height where the first is late. The first answer wins.</summary>
/// <remarks>
/// <code>
/// cursor        everything waits for this height          a copy when it is late (<see cref="HedgingPolicy"/>)
/// others        above all when nothing else can be sent   the same, the oldest first
/// silent peer   it never answered anything                written off: its heights are asked for anew
/// </code>
/// </remarks>
internal sealed class HedgedRequests(
    RequestOptions options, RequestWindow window, PeerTable peers, WindowBudget bytes, PeerPicker picker, RequestTracker tracker)
{
    /// <summary>Requests open at once for one height.</summary>
    private const int RequestsPerHeightMax = 3;

    /// <summary>Oldest requests looked at in one step.</summary>
    private const int ScanMax = 128;

    /// <summary>A height below the cursor's is late after this many times as long: it can wait,</summary>
    private const double OthersDelayFactor = 1.5;

    /// <summary>and such heights get only this part of the copies. The rest is the cursor's.</summary>
    private const double OthersPart = 0.25;

    /// <summary>The same while nothing else can be sent.</summary>
    private const double OthersPartIdle = 0.7;

    /// <summary>After this many times as long, an answer is stuck.</summary>
    private const int StuckDelayFactor = 4;

    /// <summary>A peer that never answered is silent after this many times as long as others are late.</summary>
    private const int SilentDelayFactor = 4;

    private readonly ulong[] _excluded = new ulong[peers.Words];
    private readonly InFlightTable _inFlight = tracker.InFlight;

    /// <summary>When the next request will be late, as far as the last step could tell.</summary>
    public TimeSpan NextDue { get; private set; }

    /// <summary>Forgets what was due: each step works it out anew.</summary>
    public void BeginStep() => NextDue = TimeSpan.MaxValue;

    /// <summary>Asks for the cursor's height once more, if it is late.</summary>
    public void HedgeCursor(TimeSpan now)
    {
        if (!window.Contains(window.Cursor) || !bytes.FitsCursor) return;
        if (window[window.Cursor].Newest is { } request && tracker.Hedging.Allows(1, tracker.IsIdle))
            Hedge(request, RequestUrgency.Cursor, HedgeDelay(request, isUrgent: true), now);
    }

    /// <summary>Writes off requests to silent peers, and asks for the oldest heights once more, if they are late.</summary>
    /// <param name="mayHedge">False if second copies would be of no use now.</param>
    public void HedgeOldest(bool mayHedge, TimeSpan now)
    {
        if (options.HedgeShareMax == 0) return;
        bool isIdle = tracker.IsIdle;
        int remaining = ScanMax;
        for (LinkedListNode<InFlightRequest>? at = _inFlight.Oldest; at is not null && remaining > 0; at = at.Next, remaining--)
        {
            InFlightRequest request = at.Value;
            if (request.IsAbandoned || !window.Contains(request.Offset)) continue;
            peers.RecordWait(request.PeerIndex, request.Expected, now - request.RequestedAt);
            if (peers[request.PeerIndex].LastResponseAt == TimeSpan.MinValue && TryAbandon(request, now)) continue;
            if (!mayHedge || request.Offset == window.Cursor || window[request.Offset].Newest != request) continue;
            if (tracker.Hedging.Allows(1, isIdle, isIdle ? OthersPartIdle : OthersPart) && tracker.Fits(request.Expected))
                Hedge(request, RequestUrgency.Near, OthersDelayFactor * HedgeDelay(request), now);
        }
    }

    private TimeSpan HedgeDelay(InFlightRequest request, bool isUrgent = false) =>
        tracker.Hedging.HedgeDelay(peers.Weight(request.Expected), isUrgent);

    /// <summary>If its peer is silent, a height is asked for elsewhere as if this request were not open.</summary>
    private bool TryAbandon(InFlightRequest request, TimeSpan now)
    {
        if (!IsDue(After(request.RequestedAt, Min(SilentDelayFactor * HedgeDelay(request), options.HedgeAfterMax)), now)) return false;
        if (!picker.AnyLeft(request.Offset, WithRequested(window.Tried(request.Offset), request.Offset))) return false;
        tracker.RecordSlowResponse(request, now);
        peers.RecordYield(request.PeerIndex, served: false, RequestTracker.YieldWeight);
        tracker.Abandon(request);
        return true;
    }

    /// <summary>Asks another peer for a height, if a request for it has been open for so long.</summary>
    private void Hedge(InFlightRequest request, RequestUrgency urgency, TimeSpan delay, TimeSpan now)
    {
        if (window[request.Offset].Open >= RequestsPerHeightMax || _inFlight.IsFull || !IsDue(After(request.RequestedAt, delay), now)) return;

        // A peer that failed may give the block now. One that lacks it will not.
        Span<ulong> lacking = window.Lacking(request.Offset);
        int peer = picker.Pick(request.Offset, WithRequested(lacking, request.Offset), urgency, TimeSpan.MaxValue);

        // A single answer may be stuck although its peer answers others: then even that peer may be asked again.
        if (peer < 0 && now >= After(request.RequestedAt, StuckDelayFactor * HedgeDelay(request)))
            peer = picker.Pick(request.Offset, WithRequested(lacking, request.Offset, onlySilent: true), urgency, TimeSpan.MaxValue);

        // A copy that would take far longer than the wait so far is likely to come second.
        if (peer >= 0 && peers.EstimateResponseTime(peer, bytes.SizeExpected) <= 2 * (now - request.RequestedAt))
            tracker.Send(request.Offset, peer, isHedge: true, now);
        else
            NextDue = Min(NextDue, Min(peers.NextCooldownEnd(now), After(now, delay)));
    }

    private bool IsDue(TimeSpan due, TimeSpan now)
    {
        if (due > now) NextDue = Min(NextDue, due);
        return due <= now;
    }

    /// <summary>These peers and those that have a request open for a height. Valid until the next call.</summary>
    /// <param name="onlySilent">Only those of the latter that have answered nothing since.</param>
    private ReadOnlySpan<ulong> WithRequested(ReadOnlySpan<ulong> these, long offset, bool onlySilent = false)
    {
        these.CopyTo(_excluded);
        for (InFlightRequest? request = window[offset].Newest; request is not null; request = request.Sibling)
        {
            int asked = request.PeerIndex;
            if (!onlySilent || peers[asked].LastResponseAt <= request.RequestedAt) _excluded[asked >> 6] |= 1UL << (asked & 63);
        }

        return _excluded;
    }
}
