using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Sends a hedged request to a second peer when the first is late. The first response wins.</summary>
/// <remarks>
/// <code>
/// cursor              blocks all progress                    hedged when late (<see cref="HedgingPolicy"/>)
/// other heights       mainly when nothing else can be sent   hedged when late, the oldest first
/// unresponsive peer   has never responded                    abandoned: its heights are requested again
/// </code>
/// A block whose hash is known delays no other block, so it is hedged early only if both the download and the store would idle.
///
/// If two silos receive one block, the second one's commit waits for the first one's whole upload. A hedged request therefore
/// prefers a peer on the same silo, whose writer drops the duplicate.
/// </remarks>
internal sealed class HedgedRequests(
    RequestOptions options, RequestWindow window, PeerTable peers, WindowBudget bytes, PeerPicker picker, RequestTracker tracker)
{
    /// <summary>Maximum number of in-flight requests for one height.</summary>
    private const int RequestsPerHeightMax = 3;

    /// <summary>Maximum number of oldest requests examined in one step.</summary>
    private const int ScanMax = 128;

    /// <summary>Multiplier for the hedge delay of heights below the cursor, which are less urgent.</summary>
    private const double OthersDelayFactor = 1.5;

    /// <summary>
    /// Fraction of the hedge budget available to heights below the cursor. The remainder is reserved for the cursor.
    /// </summary>
    private const double OthersPart = 0.25;

    /// <summary>The same fraction while nothing else can be sent.</summary>
    private const double OthersPartIdle = 0.7;

    /// <summary>A request is considered stuck after this multiple of the hedge delay.</summary>
    private const int StuckDelayFactor = 4;

    /// <summary>A peer that has never responded is considered unresponsive after this multiple of the hedge delay.</summary>
    private const int SilentDelayFactor = 4;

    private readonly ulong[] _excluded = new ulong[peers.Words];
    private readonly InFlightTable _inFlight = tracker.InFlight;

    /// <summary>When the next request becomes late, as computed in the last step.</summary>
    public TimeSpan NextDue { get; private set; }

    /// <summary>Resets the due time, which each step recomputes.</summary>
    public void BeginStep() => NextDue = TimeSpan.MaxValue;

    /// <summary>Hedges the request for the cursor's height if it is late.</summary>
    public void HedgeCursor(TimeSpan now)
    {
        if (!window.Contains(window.Cursor) || !bytes.FitsCursor) return;
        bool isIdle = tracker.IsIdle;
        if (window[window.Cursor].Newest is not { } request || !tracker.Hedging.Allows(1, isIdle)) return;
        TimeSpan delay = DelaysOthers(request, isIdle) ? HedgeDelay(request, isUrgent: true) : options.HedgeAfterMax;
        Hedge(request, RequestUrgency.Cursor, delay, now);
    }

    /// <summary>Abandons requests to unresponsive peers, and hedges the oldest requests if they are late.</summary>
    /// <param name="mayHedge">False if hedging is currently pointless.</param>
    public void HedgeOldest(bool mayHedge, TimeSpan now)
    {
        if (options.HedgeShareMax == 0) return;
        bool isIdle = tracker.IsIdle;
        double part = isIdle ? OthersPartIdle : OthersPart;
        int remaining = ScanMax;
        for (LinkedListNode<InFlightRequest>? at = _inFlight.Oldest; at is not null && remaining > 0; at = at.Next, remaining--)
        {
            InFlightRequest request = at.Value;
            if (request.IsAbandoned || !window.Contains(request.Offset)) continue;
            peers.RecordWait(request.PeerIndex, request.Expected, now - request.RequestedAt);
            if (peers[request.PeerIndex].LastResponseAt == TimeSpan.MinValue && TryAbandon(request, now)) continue;
            if (!mayHedge || request.Offset == window.Cursor || window[request.Offset].Newest != request) continue;
            if (!tracker.Hedging.Allows(1, isIdle, part) || !tracker.Fits(request.Expected)) continue;
            TimeSpan delay = DelaysOthers(request, isIdle) ? HedgeDelay(request) : options.HedgeAfterMax;
            Hedge(request, RequestUrgency.Near, OthersDelayFactor * delay, now);
        }
    }

    private TimeSpan HedgeDelay(InFlightRequest request, bool isUrgent = false) =>
        tracker.Hedging.HedgeDelay(peers.Weight(request.Expected), isUrgent);

    /// <summary>Abandons a request if its peer is unresponsive, so that the height is requested elsewhere.</summary>
    private bool TryAbandon(InFlightRequest request, TimeSpan now)
    {
        if (!IsDue(After(request.RequestedAt, Min(SilentDelayFactor * HedgeDelay(request), options.HedgeAfterMax)), now))
            return false;
        if (!picker.AnyLeft(request.Offset, WithRequested(window.Tried(request.Offset), request.Offset))) return false;
        tracker.RecordSlowResponse(request, now);
        peers.RecordYield(request.PeerIndex, served: false, RequestTracker.YieldWeight);
        tracker.Abandon(request);
        return true;
    }

    /// <summary>Requests a height from another peer if its request has been in flight for the given delay.</summary>
    private void Hedge(InFlightRequest request, RequestUrgency urgency, TimeSpan delay, TimeSpan now)
    {
        if (window[request.Offset].Open >= RequestsPerHeightMax
            || _inFlight.IsFull || !IsDue(After(request.RequestedAt, delay), now))
        {
            return;
        }

        // A peer that failed earlier may serve the block this time, but a peer that lacks it will not.
        Span<ulong> lacking = window.Lacking(request.Offset);
        int peer = PickBySilo(request, urgency, now);
        if (peer < 0) peer = picker.Pick(request.Offset, WithRequested(lacking, request.Offset), urgency, TimeSpan.MaxValue);

        // One response may be stuck while the peer responds to other requests. In that case the same peer may be retried.
        if (peer < 0 && now >= After(request.RequestedAt, StuckDelayFactor * HedgeDelay(request)))
        {
            peer = picker.Pick(
                request.Offset, WithRequested(lacking, request.Offset, onlySilent: true), urgency, TimeSpan.MaxValue);
        }

        if (peer >= 0 && MayWin(peer, request, now))
            tracker.Send(request.Offset, peer, isHedge: true, now);
        else
            NextDue = Min(NextDue, Min(peers.NextCooldownEnd(now), After(now, delay)));
    }

    private bool DelaysOthers(InFlightRequest request, bool isIdle) =>
        tracker.HashOf(request.Offset) == default || (isIdle && !SiloLoad.HasBacklog(bytes.LinkedBlocks, bytes.Linked));

    /// <summary>A hedged request that takes far longer than the wait so far would probably lose.</summary>
    private bool MayWin(int peer, InFlightRequest request, TimeSpan now) =>
        peers.EstimateResponseTime(peer, bytes.SizeExpected) <= 2 * (now - request.RequestedAt);

    /// <summary>
    /// Selects a peer on the request's silo for the first hedged request. Selects one on another silo for the second, and if the
    /// request's silo may be frozen.
    /// </summary>
    /// <remarks>
    /// The peer is picked as for the cursor, because healthy silos are often saturated. Only the cursor may exceed its slots.
    /// </remarks>
    /// <returns>-1 if there is no such peer, and outside a cluster.</returns>
    private int PickBySilo(InFlightRequest request, RequestUrgency urgency, TimeSpan now)
    {
        if (peers[request.PeerIndex].Silo is not { } silo) return -1;

        // A silo can freeze after it has delivered other blocks, so only a recent response shows that it still runs.
        TimeSpan recently = Max(request.RequestedAt, now - HedgeDelay(request));
        bool staysOnSilo = window[request.Offset].Open == 1 && HasRespondedSince(silo, recently);
        WithRequested(window.Lacking(request.Offset), request.Offset);
        for (int number = 0; number < peers.Known.Length; number++)
        {
            ref readonly PeerEntry entry = ref peers[number];
            bool isCandidate = HasRequest(entry.Silo, request.Offset) == staysOnSilo && entry.Preference != PeerPreference.Last;
            bool hasRoom = entry.HasFreeSlot || urgency == RequestUrgency.Cursor;
            if (!isCandidate || !hasRoom || !MayWin(number, request, now)) _excluded[number >> 6] |= 1UL << (number & 63);
        }

        return picker.Pick(request.Offset, _excluded, RequestUrgency.Cursor, TimeSpan.MaxValue);
    }

    private bool HasRespondedSince(SiloLoad silo, TimeSpan time)
    {
        foreach (ref readonly PeerEntry entry in peers.Known)
        {
            if (entry.Silo == silo && entry.LastResponseAt > time) return true;
        }

        return false;
    }

    private bool HasRequest(SiloLoad? silo, long offset)
    {
        for (InFlightRequest? request = window[offset].Newest; request is not null; request = request.Sibling)
        {
            if (peers[request.PeerIndex].Silo == silo) return true;
        }

        return false;
    }

    private bool IsDue(TimeSpan due, TimeSpan now)
    {
        if (due > now) NextDue = Min(NextDue, due);
        return due <= now;
    }

    /// <summary>Returns the given peers plus those with an in-flight request for the height. Valid until the next call.</summary>
    /// <param name="onlySilent">True to add only peers that have sent no response since that request.</param>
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
