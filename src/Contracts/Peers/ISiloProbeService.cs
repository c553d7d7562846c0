using OpSync.Contracts.Monitoring;
using Orleans.CodeGeneration;
using Orleans.Services;

namespace OpSync.Contracts.Peers;

/// <summary>Responds on every silo, without the store or the grain directory.</summary>
/// <remarks>Orleans addresses a grain service by the full name of its interface, so this one must not be renamed.</remarks>
[Alias("opsync.ISiloProbeService"), Version(2)]
public interface ISiloProbeService : IGrainService
{
    /// <summary>Returns the silo's state from memory.</summary>
    [Alias("get")]
    Task<SiloProbeReport> GetReport();

    /// <summary>Returns true if a node responds to this silo.</summary>
    /// <param name="origin">Scheme, host and port of the node.</param>
    [Alias("can-reach")]
    Task<bool> CanReach(string origin);

    /// <summary>
    /// Asks the silo to take over a peer, to which it connects first. Call this only if it reports
    /// <see cref="SiloProbeReport.HostedPeers"/>.
    /// </summary>
    [Alias("offer-peer")]
    Task<PeerMoveResult> OfferPeer(PeerMoveOffer offer);

    /// <summary>
    /// Returns those of the caller's unreachable peers from which this silo can download without dialing. Call this only if it
    /// reports <see cref="SiloProbeReport.HostedPeers"/>.
    /// </summary>
    /// <param name="epochs">The epoch of each peer's grain, by peer ID.</param>
    [Alias("find-connected-peers")]
    Task<string[]> FindConnectedPeers(Dictionary<string, long> epochs);
}

/// <summary>The state that a silo reports to the other silos.</summary>
/// <param name="HasStore">False if the silo does not reach the database.</param>
/// <param name="IsStarted">True once the silo has started its swarm.</param>
/// <param name="IsStopping">True once a graceful stop has begun.</param>
/// <param name="GossipAddresses">The silo's libp2p listen addresses, with its peer ID.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-probe-report")]
public sealed record SiloProbeReport(
    [property: Id(0)] bool HasStore, [property: Id(1)] bool IsStarted, [property: Id(2)] bool IsStopping,
    [property: Id(3)] string[] GossipAddresses)
{
    /// <summary>Version of the last membership table that the silo has seen.</summary>
    [Id(4)] public long MembershipVersion { get; init; }

    /// <summary>Addresses of the silos that are not dead in that table.</summary>
    [Id(5)] public string[] Members { get; init; } = [];

    /// <summary>True if the latest probe of the database failed. <see cref="HasStore"/> tolerates one failure.</summary>
    [Id(6)] public bool HasMissedStoreProbe { get; init; }

    /// <summary>True if the silo has <c>alerts.heartbeat</c>.</summary>
    [Id(21)] public bool HasHeartbeat { get; init; }

    /// <summary>Null until the silo has counted its peers. It takes over no peers before that.</summary>
    [Id(40)] public HostedPeerCounts? HostedPeers { get; init; }

    /// <summary>The silo's work; null before its first measurement.</summary>
    [Id(50)] public SiloActivity? Activity { get; init; }

    /// <summary>The latest database outages that the silo has observed to their end.</summary>
    [Id(70)] public DatabaseOutage[] DatabaseOutages { get; init; } = [];
}

/// <summary>A period in which no silo was known to reach the database.</summary>
[GenerateSerializer, Immutable, Alias("opsync.database-outage")]
public sealed record DatabaseOutage([property: Id(0)] DateTimeOffset Began, [property: Id(1)] DateTimeOffset Ended);
