namespace OpSync.Contracts.Ranges;

/// <summary>A snapshot of a chain.</summary>
/// <param name="RangeIds">Open user-requested ranges.</param>
/// <param name="PeerIds">Every peer known for the chain, except the fleet's own nodes.</param>
/// <param name="UsablePeerIds">Peers that can currently take requests.</param>
/// <param name="BannedPeerIds">Peers last reported as banned or blocked.</param>
/// <param name="EndedRangeIds">Recently ended user-requested ranges, oldest first, at most 256.</param>
[GenerateSerializer, Immutable, Alias("opsync.chain-report")]
public sealed record ChainReport(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] Anchor[] Anchors,
    [property: Id(2)] string[] RangeIds,
    [property: Id(3)] string[] PeerIds,
    [property: Id(4)] string[] UsablePeerIds,
    [property: Id(5)] string[] BannedPeerIds,
    [property: Id(6)] string[] EndedRangeIds)
{
    /// <summary>
    /// Identities of the silos that serve or have served the chain. They never receive requests, even if they are added as peers.
    /// </summary>
    [Id(7)] public string[] SiloPeerIds { get; init; } = [];

    /// <summary>The available peers and their properties.</summary>
    [Id(8)] public AvailablePeer[] AvailablePeers { get; init; } = [];

    /// <summary>
    /// Unusable or rate-limited peers with the last reported reason, the operator's unusable peers first, at most 8.
    /// </summary>
    [Id(9)] public PeerProblem[] PeerProblems { get; init; } = [];

    /// <summary>Healthy peers that gossip new blocks but serve no old ones.</summary>
    [Id(11)] public string[] GossipOnlyPeerIds { get; init; } = [];

    /// <summary>The fleet's nodes that are data sources.</summary>
    [Id(12)] public string[] NodeSourceIds { get; init; } = [];

    /// <summary>The data sources that are unavailable only because of their cooldown for misbehavior.</summary>
    [Id(13)] public string[]? LastResortIds { get; init; }

    /// <summary>Blocks fetched for ranges and streams since the chain's activation, by token name.</summary>
    [Id(30)] public Dictionary<string, long> FetchedBlocks { get; init; } = [];

    /// <summary>Number of open streams on all gateways.</summary>
    [Id(20)] public int OpenStreams { get; init; }

    /// <summary>The open ranges of every kind.</summary>
    [Id(21)] public OpenRangeReport[] Ranges { get; init; } = [];

    /// <summary>The chunks that streams wait for, at most 128, ordered by cause and then by height.</summary>
    [Id(22)] public StreamWait[] StreamWaits { get; init; } = [];

    /// <summary>Blocks that chunks have recently stored per second, including the chunks that have ended.</summary>
    [Id(23)] public double StreamBlocksPerSecond { get; init; }

    /// <summary>The recent failures of posted ranges that still matter to their owners, oldest first.</summary>
    [Id(40)] public FailedRangeReport[] FailedRanges { get; init; } = [];

    /// <summary>Human-readable reason why callers' fetches are refused; null unless the caller quota is used up.</summary>
    [Id(60)] public string? QuotaRefusal { get; init; }

    /// <summary>Open internal ranges, except the chunks of streams.</summary>
    public string[] InternalRangeIds =>
        [.. Ranges.Where(static r => r.Kind.Rules.Listing == RangeListing.Own).Select(static r => r.Id)];

    /// <summary>The ranges of the chunks that streams wait for.</summary>
    public IEnumerable<string> AwaitedChunkIds => StreamWaits.Select(static w => w.RangeId).OfType<string>().Distinct();

    /// <summary>All data sources: peers, endpoints and nodes.</summary>
    public IEnumerable<string> SourceIds => PeerIds.Concat(NodeSourceIds);

    /// <summary>The nodes that can currently take requests.</summary>
    public IEnumerable<string> UsableNodeIds => AvailablePeers.Select(static p => p.Peer.Value).Where(NodeSourceKey.Is);

    /// <summary>All ranges that have not ended, except the chunks of streams.</summary>
    public IEnumerable<string> OpenRangeIds => RangeIds.Concat(InternalRangeIds);
}

/// <summary>An open range in a <see cref="ChainReport"/>. Its own grain reports its progress.</summary>
/// <param name="Owners">Names of the tokens for which it runs; empty for a range of OpSync itself.</param>
[GenerateSerializer, Immutable, Alias("opsync.open-range")]
public sealed record OpenRangeReport(
    [property: Id(0)] string Id,
    [property: Id(1)] RangeKind Kind,
    [property: Id(2)] BlockRange Heights,
    [property: Id(3)] string[] Owners)
{
    /// <summary>Height of the anchor, if it rests only on the caller that supplied it; otherwise null.</summary>
    [Id(40)] public ulong? CallersAnchor { get; init; }

    /// <summary>Its rate at the chain's latest poll; 0 before the first one.</summary>
    [Id(4)] public double BlocksPerSecond { get; init; }

    /// <summary>True if it was not progressing at that poll.</summary>
    [Id(5)] public bool IsStalled { get; init; }
}

/// <summary>A failed range in a <see cref="ChainReport"/>.</summary>
/// <param name="Text">Human-readable reason.</param>
/// <param name="Owners">Names of the tokens that posted it and have not withdrawn.</param>
/// <param name="IsMistake">True if the caller's own anchor, lower link or deadline ended it.</param>
[GenerateSerializer, Immutable, Alias("opsync.failed-range")]
public sealed record FailedRangeReport(
    [property: Id(0)] string Id,
    [property: Id(1)] BlockRange Heights,
    [property: Id(2)] DateTimeOffset Ended,
    [property: Id(3)] string Text,
    [property: Id(4)] string[] Owners,
    [property: Id(5)] bool IsMistake);

/// <summary>A chunk that streams need next and cannot read yet.</summary>
/// <param name="Text">Human-readable description of what they wait for.</param>
/// <param name="Streams">Number of waiting streams.</param>
/// <param name="Callers">Names of their tokens.</param>
/// <param name="RangeId">The range that fetches the chunk; null if it has not started.</param>
[GenerateSerializer, Immutable, Alias("opsync.stream-wait")]
public sealed record StreamWait(
    [property: Id(0)] BlockRange Heights,
    [property: Id(1)] StreamWaitCause Cause,
    [property: Id(2)] string Text,
    [property: Id(3)] int Streams,
    [property: Id(4)] string[] Callers,
    [property: Id(5)] string? RangeId);
