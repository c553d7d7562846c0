using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Peers;

/// <summary>
/// State shared by all silos: the blocklist and the silos' identities. A singleton, accessed through
/// <see cref="ClusterGrainKey"/>.
/// </summary>
[Alias("opsync.IClusterGrain"), Version(1)]
public interface IClusterGrain : IGrainWithIntegerKey
{
    /// <summary>Returns blocklist changes. Each silo polls about once a second, which also serves as its heartbeat.</summary>
    /// <param name="knownVersion">Blocklist version that the silo has; 0 for none.</param>
    [Alias("read")]
    Task<BlocklistDelta> Read(long knownVersion, SiloPresence self);

    /// <summary>Returns the complete blocklist, for display.</summary>
    [Alias("list")]
    Task<BlockedList> List();

    /// <summary>
    /// Blocks an address or subnet on an operator's request, replacing an earlier block of the same network. Persisted before it
    /// returns. Silos receive the change with their next <see cref="Read"/>.
    /// </summary>
    /// <param name="network">The address or subnet, in the format of <see cref="NetworkText"/>.</param>
    /// <param name="until">When the block expires; null for indefinite.</param>
    [Alias("block-network")]
    Task<BlockVerdict> BlockNetwork(string network, DateTimeOffset? until);

    /// <summary>An operator lifts the block of exactly this network. Persisted before it returns.</summary>
    /// <returns>False if there was none.</returns>
    [Alias("unblock-network")]
    Task<bool> UnblockNetwork(string network);

    /// <summary>Reports that a peer's ban or block started or ended. May be lost, duplicated or delayed.</summary>
    [Alias("peer-standing"), OneWay]
    Task ReportPeerBan(PeerBanUpdate update);

    /// <summary>Returns the silos that polled within the last few seconds, sorted by name.</summary>
    [Alias("silos")]
    Task<SiloPresenceList> GetSilos();
}

/// <summary>Builds the reference to the singleton cluster grain.</summary>
public static class ClusterGrainKey
{
    /// <summary>Returns the singleton grain.</summary>
    public static IClusterGrain GetCluster(this IGrainFactory grains) => grains.GetGrain<IClusterGrain>(0);
}

/// <summary>A silo's identity as seen by peers.</summary>
/// <param name="Name">Its cluster member name; empty for a standalone silo.</param>
/// <param name="PeerId">Its libp2p identity in base58.</param>
/// <param name="NodeId">Its Ethereum discovery node id, 64 hex digits; empty if the key is not secp256k1.</param>
/// <param name="Agent">Advertised user agent.</param>
/// <param name="ProtocolVersion">Advertised protocol version.</param>
/// <param name="Addresses">Multiaddrs that it listens on, with its peer id.</param>
/// <param name="Protocols">Protocols that it serves, across all chains.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-presence")]
public sealed record SiloPresence(
    [property: Id(0)] string Name,
    [property: Id(1)] string PeerId,
    [property: Id(2)] string NodeId,
    [property: Id(3)] string Agent,
    [property: Id(4)] string ProtocolVersion,
    [property: Id(5)] string[] Addresses,
    [property: Id(6)] string[] Protocols)
{
    /// <summary>The ENRs of the responsive nodes in its discovery table, at most 272. Null if discovery is off.</summary>
    [Id(7)] public string[]? DiscoveryTable { get; init; }
}

/// <summary>The active silos.</summary>
[GenerateSerializer, Immutable, Alias("opsync.silo-presence-list")]
public sealed record SiloPresenceList([property: Id(0)] SiloPresence[] Silos);

/// <summary>Changes to the cluster's blocklist of peers and networks.</summary>
/// <param name="Version">Blocklist version after applying the changes.</param>
/// <param name="IsFullList">
/// True if the entries replace the whole list. False if they are only the new and changed entries.
/// </param>
/// <param name="Entries">Unordered. Expired entries are omitted, because each entry carries its expiry time.</param>
[GenerateSerializer, Immutable, Alias("opsync.access-changes")]
public sealed record BlocklistDelta(
    [property: Id(0)] long Version,
    [property: Id(1)] bool IsFullList,
    [property: Id(2)] BlockedEntry[] Entries);

/// <summary>A peer or network that is banned or blocked on all silos.</summary>
/// <param name="Subject">Base58 peer id, or a network in the format of <see cref="NetworkText"/>.</param>
/// <param name="IsPeer">True for a peer, false for a network.</param>
/// <param name="Until">Expiry time; null for indefinite.</param>
/// <param name="From">IP addresses blocked together with a peer, at most 16; empty for a network.</param>
/// <param name="ByOperator">False for a peer that was banned for misbehavior.</param>
[GenerateSerializer, Immutable, Alias("opsync.kept-out")]
public sealed record BlockedEntry(
    [property: Id(0)] string Subject,
    [property: Id(1)] bool IsPeer,
    [property: Id(2)] DateTimeOffset? Until,
    [property: Id(3)] string[] From,
    [property: Id(4)] bool ByOperator);

/// <summary>The cluster's blocklist.</summary>
[GenerateSerializer, Immutable, Alias("opsync.kept-out-list")]
public sealed record BlockedList([property: Id(0)] BlockedEntry[] Entries);

/// <summary>Result of an operator's request to block a network.</summary>
public enum BlockVerdict : byte
{
    /// <summary>The network is blocked and the change is persisted.</summary>
    Done = 0,

    /// <summary>Rejected: the list of blocked networks is full.</summary>
    Full = 1,

    /// <summary>The string is not a valid address or subnet.</summary>
    Malformed = 2,
}

/// <summary>A peer's ban or block status, as decided by its grain.</summary>
/// <param name="PeerId">Base58 peer id.</param>
/// <param name="IsBanned">True while it is banned or blocked.</param>
/// <param name="Until">Expiry time; null for indefinite.</param>
/// <param name="From">IP addresses blocked together with it.</param>
/// <param name="ByOperator">True if an operator blocked it.</param>
/// <param name="Sequence">
/// Increases with each update for a peer. Starts at the activation time of the peer's grain, in Unix milliseconds.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.peer-standing")]
public sealed record PeerBanUpdate(
    [property: Id(0)] string PeerId,
    [property: Id(1)] bool IsBanned,
    [property: Id(2)] DateTimeOffset? Until,
    [property: Id(3)] string[] From,
    [property: Id(4)] bool ByOperator,
    [property: Id(5)] long Sequence);
