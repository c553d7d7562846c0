namespace OpSync.Contracts.Heads;

/// <summary>The libp2p peers of one silo or of all, without the cluster's own silos.</summary>
/// <param name="IsConfigured">True if discovery is on, or the chain has a configured libp2p peer.</param>
/// <param name="Connected">Number of connected peers, of any chain.</param>
/// <param name="Subscribers">Number of peers that subscribe to each of the chain's block topics, oldest version first.</param>
[GenerateSerializer, Immutable, Alias("opsync.gossip-peer-counts")]
public sealed record GossipPeerCounts(
    [property: Id(0)] bool IsConfigured, [property: Id(1)] int Connected, [property: Id(2)] int[] Subscribers);

/// <summary>The status of a chain's gossip since its head grain was activated.</summary>
[GenerateSerializer, Immutable, Alias("opsync.gossip-report")]
public sealed record GossipReport
{
    /// <summary>The highest counts of any silo. A sum would count a peer once for each silo.</summary>
    [Id(0)] public required GossipPeerCounts Peers { get; init; }

    /// <summary>Time since the last gossiped block, or since the activation if there was none.</summary>
    [Id(1)] public TimeSpan SilentFor { get; init; }

    /// <summary>True if any block has arrived by gossip.</summary>
    [Id(2)] public bool HasReceived { get; init; }

    /// <summary>True if a recent block was signed by an address other than the known signer.</summary>
    [Id(3)] public bool HasUnknownSigner { get; init; }

    /// <summary>Number of blocks that extended the chain after arriving by gossip.</summary>
    [Id(4)] public long GossipedBlocks { get; init; }

    /// <summary>Number of blocks that extended the chain after being fetched.</summary>
    [Id(5)] public long FetchedBlocks { get; init; }
}
