using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Fetching;

/// <summary>Creates and closes requests, and keeps the per-height, per-peer, byte and hedge counters consistent.</summary>
/// <param name="window">The request state of each height.</param>
/// <param name="batches">Receives the requests to send.</param>
/// <param name="cancels">Receives the requests to cancel.</param>
internal sealed class RequestTracker(
    RequestOptions options, HeightOrder order, RequestWindow window, PeerTable peers, WindowBudget bytes,
    List<RequestBatch> batches, List<RequestCancellation> cancels)
{
    /// <summary>
    /// Weight of one response or failure in a peer's yield. After 5 consecutive failures, the peer is no longer considered
    /// useful.
    /// </summary>
    public const double YieldWeight = 0.25;

    /// <summary>
    /// The weight for a request that was canceled because another peer was faster while this one was unresponsive.
    /// </summary>
    private const double YieldWeightLost = 1.0 / 8;

    private readonly List<BlockRequest>?[] _itemsOf = new List<BlockRequest>?[peers.Words * 64];
    private readonly List<int> _requestedPeers = [];
    private ulong _lastId;

    /// <summary>The in-flight requests.</summary>
    public InFlightTable InFlight { get; } = new(2 * (options.WindowBlocksMax + RequestWindow.DisputedRequestsMax));

    /// <summary>The hedging policy.</summary>
    public HedgingPolicy Hedging { get; } = new(options.HedgeShareMax, RequestOptions.HedgeAfterMin, options.HedgeAfterMax);

    /// <summary>Returns the expected block hash for an offset, or zero if it is unknown.</summary>
    public Func<long, Hash32> HashOf { get; set; } = static _ => default;

    /// <summary>The offset after the last one that was ever requested.</summary>
    public long RequestedEnd { get; private set; }

    /// <summary>The first offset that may not be requested yet, because the memory is shared with other syncs.</summary>
    public long End => Math.Min(window.Next, window.Base + bytes.Share.Blocks);

    /// <summary>
    /// True if only hedged requests can be sent: the window is full, or all remaining heights are already requested.
    /// </summary>
    public bool IsIdle => !Fits(bytes.SizeExpected) || window.Wanted.Next(window.Base, End) < 0;

    /// <summary>Returns true if this many more bytes may be requested.</summary>
    public bool Fits(int size) => bytes.Fits(size, InFlight.Count);

    /// <summary>Starts new batches for this step. Lists from earlier steps belong to their recipients.</summary>
    public void BeginStep()
    {
        foreach (int peer in _requestedPeers) _itemsOf[peer] = null;
        _requestedPeers.Clear();
    }

    /// <summary>Requests a height from a peer.</summary>
    public void Send(long offset, int peer, bool isHedge, TimeSpan now)
    {
        ref HeightRequests height = ref window[offset];
        PeerKey key = peers[peer].Key;
        int expected = bytes.SizeExpected;
        InFlightRequest request = height.Newest = new InFlightRequest
        {
            Id = ++_lastId,
            Peer = key,
            PeerIndex = peer,
            Offset = offset,
            Expected = expected,
            RequestedAt = now,
            BytesBefore = peers[peer].Bytes,
            IsHedge = isHedge,
            Sibling = height.Newest,
        };
        InFlight.Add(request);
        height.Open++;
        RequestedEnd = Math.Max(RequestedEnd, offset + 1);
        peers.OnRequestStarted(peer, expected);
        bytes.Requested += expected;
        Hedging.Count(1, isHedge);

        // The first height may be requested from several peers concurrently, but not twice from the same one. The request's
        // outcome decides whether the mark stays.
        if (offset == 0) window.MarkTried(offset, peer);
        window.Update(offset);

        List<BlockRequest>? items = _itemsOf[peer];
        if (items is null || items.Count == RequestOptions.BatchItemsMax)
        {
            if (items is null) _requestedPeers.Add(peer);
            _itemsOf[peer] = items = [];
            batches.Add(new RequestBatch(key, items));
        }

        items.Add(new BlockRequest(request.Id, order.At(offset), offset == window.Cursor, expected, Trusted: HashOf(offset)));
    }

    /// <summary>Closes a request that has ended, if it is still tracked.</summary>
    public bool TryClose(ulong id, PeerKey peer, [NotNullWhen(true)] out InFlightRequest? request)
    {
        if (!InFlight.TryFind(id, peer, out request)) return false;
        Close(request);
        return true;
    }

    /// <summary>Reverts the accounting for a request that was never sent.</summary>
    public void Uncount(InFlightRequest request) => Hedging.Count(-1, request.IsHedge);

    /// <summary>Excludes the request's peer from this height for the rest of the round.</summary>
    public void MarkTried(InFlightRequest request)
    {
        if (window.Contains(request.Offset)) window.MarkTried(request.Offset, request.PeerIndex);
    }

    /// <summary>Cancels a request without penalizing the peer.</summary>
    public void Cancel(InFlightRequest request)
    {
        Close(request);
        foreach (RequestCancellation known in cancels)
        {
            if (known.Peer != request.Peer) continue;
            ((List<ulong>)known.RequestIds).Add(request.Id);
            return;
        }

        cancels.Add(new RequestCancellation(request.Peer, new List<ulong> { request.Id }));
    }

    /// <summary>Cancels all requests for a height whose block has arrived.</summary>
    public void CancelLosers(long offset, TimeSpan now)
    {
        while (window[offset].Newest is { } request)
        {
            // A peer that lost the race is at least this slow. If only its fast responses were sampled, it would always appear
            // fast.
            if (IsSilent(request, now)) peers.RecordYield(request.PeerIndex, served: false, YieldWeightLost);
            RecordSlowResponse(request, now);
            Hedging.AddSample((now - request.RequestedAt) / peers.Weight(request.Expected));
            Cancel(request);
        }
    }

    /// <summary>Records a successful response to an in-flight request.</summary>
    public void RecordSuccess(InFlightRequest request, int size, TimeSpan now)
    {
        TimeSpan taken = now - request.RequestedAt;
        Hedging.AddSample(taken / peers.Weight(size));
        peers.RecordYield(request.PeerIndex, served: true, YieldWeight);
        ref PeerEntry peer = ref peers[request.PeerIndex];
        peer.Blocks++;
        peer.Bytes += size;
        peers.RecordResponse(request.PeerIndex, size, peer.Bytes - request.BytesBefore, taken);
    }

    /// <summary>Records the request's age as a lower bound for the peer's response time.</summary>
    public void RecordSlowResponse(InFlightRequest request, TimeSpan now) =>
        peers.RecordSlowResponse(request.PeerIndex, request.Expected, now - request.RequestedAt);

    /// <summary>Abandons a request, so that the height is requested elsewhere. A late response is still used.</summary>
    public void Abandon(InFlightRequest request)
    {
        request.IsAbandoned = true;
        bytes.Requested -= request.Expected;
        window[request.Offset].Abandoned++;
        window.MarkTried(request.Offset, request.PeerIndex);
        window.Update(request.Offset);
    }

    /// <summary>Closes a request.</summary>
    public void Close(InFlightRequest request)
    {
        InFlight.Remove(request);
        peers.OnRequestEnded(request.PeerIndex, request.Expected);
        if (!request.IsAbandoned) bytes.Requested -= request.Expected;
        if (!window.Contains(request.Offset)) return;
        ref HeightRequests height = ref window[request.Offset];
        height.Open--;
        if (request.IsAbandoned) height.Abandoned--;
        if (height.Newest == request) height.Newest = request.Sibling;
        for (InFlightRequest? later = height.Newest; later is not null; later = later.Sibling)
        {
            if (later.Sibling == request) later.Sibling = request.Sibling;
        }

        if (request.Offset == 0) window.ClearTried(0, request.PeerIndex);
        window.Update(request.Offset);
    }

    /// <summary>
    /// Returns true if the peer has sent no response since the request, for far longer than its expected response time.
    /// </summary>
    private bool IsSilent(InFlightRequest request, TimeSpan now) => peers[request.PeerIndex].LastResponseAt < request.RequestedAt
        && now - request.RequestedAt > 2 * peers.EstimateResponseTime(request.PeerIndex, request.Expected);
}
