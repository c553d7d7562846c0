namespace OpSync.Contracts.Peers;

/// <summary>Number of peers that serve blocks and have their grain on a silo.</summary>
/// <param name="OpSyncPeers">Other OpSync instances. They are balanced separately, because they may deliver far more.</param>
/// <param name="OtherPeers">All other libp2p peers.</param>
[GenerateSerializer, Immutable, Alias("opsync.hosted-peer-counts")]
public sealed record HostedPeerCounts([property: Id(0)] int OpSyncPeers, [property: Id(1)] int OtherPeers);

/// <summary>One silo's request that another take over a peer.</summary>
/// <param name="Addresses">The peer's multiaddrs.</param>
/// <param name="IsOpSync">True for another OpSync instance.</param>
/// <param name="SenderCount">Number of peers of this kind on the offering silo, including this one.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-move-offer")]
public sealed record PeerMoveOffer(
    [property: Id(0)] string PeerId, [property: Id(1)] string[] Addresses, [property: Id(2)] bool IsOpSync,
    [property: Id(3)] int SenderCount);

/// <summary>A silo's response to a <see cref="PeerMoveOffer"/>.</summary>
public enum PeerMoveResult
{
    /// <summary>The move would not make the silos more even.</summary>
    NotNeeded = 0,

    /// <summary>The silo failed to connect to the peer.</summary>
    Unreachable = 1,

    /// <summary>The silo is connected to the peer, and counts it as its own for a while.</summary>
    Accepted = 2,
}
