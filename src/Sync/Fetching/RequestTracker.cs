using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Fetching;

/// <summary>Makes requests, closes them, and keeps every account of them: of the height, of the peer, of the bytes, of the
/// copies.</summary>
/// <param name="window">What was asked for each height.</param>
/// <param name="batches">Receives the requests to make.</param>
/// <param name="cancels">Receives the requests to reset.</param>
internal sealed class RequestTracker(
    RequestOptions options, HeightOrder order, RequestWindow window, PeerTable peers, WindowBudget bytes,
    List<RequestBatch> batches, List<RequestCancellation> cancels)
{
    /// <summary>Weight of one answer, or one failure, in the share that a peer gives. After five failures in a row nobody counts
    /// on it.</summary>
    public const double YieldWeight = 0.25;

    /// <summary>The same for a request that was given up because another peer was quicker, while this one said nothing.</summary>
    private const double YieldWeightLost = 1.0 / 8;

    private readonly List<BlockRequest>?[] _itemsOf = new List<BlockRequest>?[peers.Words * 64];
    private readonly List<int> _requestedPeers = [];
    private ulong _lastId;

    /// <summary>The open requests.</summary>
    public InFlightTable InFlight { get; } = new(2 * (options.WindowBlocksMax + RequestWindow.DisputedRequestsMax));

    /// <summary>When a request is late, and how many second copies there may be.</summary>
    public HedgingPolicy Hedging { get; } = new(options.HedgeShareMax, RequestOptions.HedgeAfterMin, options.HedgeAfterMax);

    /// <summary>Tells the hash that the block of an offset must have, or zero where that is not known.</summary>
    public Func<long, Hash32> HashOf { get; set; } = static _ => default;

    /// <summary>Heights from here on may not be asked for now: other syncs share the memory.</summary>
    public long End => Math.Min(window.Next, window.Base + bytes.Share.Blocks);

    /// <summary>True if nothing can be asked for but second copies: the window is full, or all that is left is asked
    /// for.</summary>
    public bool IsIdle => !Fits(bytes.SizeExpected) || window.Wanted.Next(window.Base, End) < 0;

    /// <summary>True if so much more may be asked for.</summary>
    public bool Fits(int size) => bytes.Fits(size, InFlight.Count);

    /// <summary>Begins the requests of a new step: lists handed out before belong to who got them.</summary>
    public void BeginStep()
    {
        foreach (int peer in _requestedPeers) _itemsOf[peer] = null;
        _requestedPeers.Clear();
    }

    /// <summary>Asks a peer for a height.</summary>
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
        peers.OnRequestStarted(peer, expected);
        bytes.Requested += expected;
        Hedging.Count(1, isHedge);

        // The first height may be asked of several peers at once, but of none twice. What becomes of the request decides what
        // stays.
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

    /// <summary>Closes a request that has ended, if it is open.</summary>
    public bool TryClose(ulong id, PeerKey peer, [NotNullWhen(true)] out InFlightRequest? request)
    {
        if (!InFlight.TryFind(id, peer, out request)) return false;
        Close(request);
        return true;
    }

    /// <summary>A request was not made after all.</summary>
    public void Uncount(InFlightRequest request) => Hedging.Count(-1, request.IsHedge);

    /// <summary>Its peer is not asked for this height again in this round.</summary>
    public void MarkTried(InFlightRequest request)
    {
        if (window.Contains(request.Offset)) window.MarkTried(request.Offset, request.PeerIndex);
    }

    /// <summary>Gives up a request. That is nobody's fault.</summary>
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

    /// <summary>Gives up all that is asked for a height, since its block is here.</summary>
    public void CancelLosers(long offset, TimeSpan now)
    {
        while (window[offset].Newest is { } request)
        {
            // A peer that lost the race is at least as slow as this. If only its quick answers counted, it would look fast for
            // ever.
            if (IsSilent(request, now)) peers.RecordYield(request.PeerIndex, served: false, YieldWeightLost);
            RecordSlowResponse(request, now);
            Hedging.AddSample((now - request.RequestedAt) / peers.Weight(request.Expected));
            Cancel(request);
        }
    }

    /// <summary>Learns from a block that arrived in time.</summary>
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

    /// <summary>Learns that a peer takes longer than this request has been open.</summary>
    public void RecordSlowResponse(InFlightRequest request, TimeSpan now) =>
        peers.RecordSlowResponse(request.PeerIndex, request.Expected, now - request.RequestedAt);

    /// <summary>Counts on a request no more: the height is asked for elsewhere as if it were not open. If the answer comes after
    /// all, it is used.</summary>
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

    /// <summary>True if its peer gave no sign of life since it was asked, for far longer than its answers take.</summary>
    private bool IsSilent(InFlightRequest request, TimeSpan now) => peers[request.PeerIndex].LastResponseAt < request.RequestedAt
        && now - request.RequestedAt > 2 * peers.EstimateResponseTime(request.PeerIndex, request.Expected);
}
