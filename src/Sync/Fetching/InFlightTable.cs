using System.Diagnostics.CodeAnalysis;

namespace OpSync.Sync.Fetching;

/// <summary>An in-flight request.</summary>
internal sealed class InFlightRequest
{
    public required ulong Id { get; init; }

    public required PeerKey Peer { get; init; }

    public required int PeerIndex { get; init; }

    public required long Offset { get; init; }

    public required int Expected { get; init; }

    public required TimeSpan RequestedAt { get; init; }

    /// <summary>Total bytes that the peer had served when the request was sent.</summary>
    public required long BytesBefore { get; init; }

    public required bool IsHedge { get; init; }

    /// <summary>Another request for the same height, made before this one.</summary>
    public InFlightRequest? Sibling { get; set; }

    /// <summary>
    /// True if the peer is unresponsive, so the height is requested elsewhere as if this request did not exist.
    /// </summary>
    public bool IsAbandoned { get; set; }
}

/// <summary>The in-flight requests, indexed by ID and ordered by send time.</summary>
internal sealed class InFlightTable(int max)
{
    private readonly Dictionary<ulong, LinkedListNode<InFlightRequest>> _byId = [];
    private readonly LinkedList<InFlightRequest> _inOrder = [];

    public int Count => _byId.Count;

    /// <summary>True if the table is at capacity.</summary>
    public bool IsFull => Count >= max;

    /// <summary>The oldest request. A removed list node loses its links, so read its neighbor before removing it.</summary>
    public LinkedListNode<InFlightRequest>? Oldest => _inOrder.First;

    /// <summary>The request made last.</summary>
    public LinkedListNode<InFlightRequest>? Newest => _inOrder.Last;

    /// <summary>Adds a request.</summary>
    public void Add(InFlightRequest request) => _byId.Add(request.Id, _inOrder.AddLast(request));

    /// <summary>Finds the request with this id if it is open and was made to this peer.</summary>
    public bool TryFind(ulong id, PeerKey peer, [NotNullWhen(true)] out InFlightRequest? request)
    {
        request = _byId.TryGetValue(id, out LinkedListNode<InFlightRequest>? node) && node.Value.Peer == peer ? node.Value : null;
        return request is not null;
    }

    /// <summary>Closes a request.</summary>
    public void Remove(InFlightRequest request)
    {
        if (_byId.Remove(request.Id, out LinkedListNode<InFlightRequest>? node)) _inOrder.Remove(node);
    }
}
