namespace OpSync.Sync.Fetching;

/// <summary>A batch of requests for one peer.</summary>
/// <param name="Items">The requests, most urgent first.</param>
public sealed record RequestBatch(PeerKey Peer, IReadOnlyList<BlockRequest> Items);

/// <summary>Requests to one peer that are not wanted any more, through no fault of the peer.</summary>
public sealed record RequestCancellation(PeerKey Peer, IReadOnlyList<ulong> RequestIds);
