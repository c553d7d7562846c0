using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Peers;

/// <summary>What all silos share: whom they keep out, and who they are. There is one, reached by <see cref="ClusterGrainKey"/>.</summary>
[Alias("opsync.IClusterGrain"), Version(1)]
public interface IClusterGrain : IGrainWithIntegerKey
{
    /// <summary>A silo asks for changes, about once a second. This also shows that the silo is there.</summary>
    /// <param name="knownVersion">Version that it knows; 0 for none.</param>
    [Alias("read")]
    Task<BlocklistDelta> Read(long knownVersion, SiloPresence self);

    /// <summary>All that is kept out, for people.</summary>
    [Alias("list")]
    Task<BlockedList> List();

    /// <summary>An operator keeps an address or a subnet out. An earlier block of the same network is replaced. Persisted before
    /// it returns. Silos learn of it with their next <see cref="Read"/>.</summary>
    /// <param name="network">The address or subnet, as <see cref="NetworkText"/> reads it.</param>
    /// <param name="until">When the block ends; null for until further notice.</param>
    [Alias("block-network")]
    Task<BlockVerdict> BlockNetwork(string network, DateTimeOffset? until);

    /// <summary>An operator lifts the block of exactly this network. Persisted before it returns.</summary>
    /// <returns>False if there was none.</returns>
    [Alias("unblock-network")]
    Task<bool> UnblockNetwork(string network);

    /// <summary>A peer is banned or blocked, or no longer is. May be lost, repeated or late.</summary>
    [Alias("peer-standing"), OneWay]
    Task ReportPeerBan(PeerBanUpdate update);

    /// <summary>The silos that asked within the last seconds, by name.</summary>
    [Alias("silos")]
    Task<SiloPresenceList> GetSilos();
}

/// <summary>Reaches the one grain of what all silos share.</summary>
public static class ClusterGrainKey
{
    /// <summary>The grain.</summary>
    public static IClusterGrain GetCluster(this IGrainFactory grains) => grains.GetGrain<IClusterGrain>(0);
}

/// <summary>A silo as other peers see it.</summary>
/// <param name="Name">Its name among the members of the cluster; empty for one that is alone.</param>
/// <param name="PeerId">Its libp2p identity in base58.</param>
/// <param name="NodeId">The id of its key in Ethereum's discovery, 64 hex digits; empty if the key is of another kind than
/// secp256k1.</param>
/// <param name="Agent">User agent that it tells.</param>
/// <param name="ProtocolVersion">Protocol version that it tells.</param>
/// <param name="Addresses">Multiaddrs that it listens on, with its peer id.</param>
/// <param name="Protocols">Protocols that it serves, of all chains.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-presence")]
public sealed record SiloPresence(
    [property: Id(0)] string Name,
    [property: Id(1)] string PeerId,
    [property: Id(2)] string NodeId,
    [property: Id(3)] string Agent,
    [property: Id(4)] string ProtocolVersion,
    [property: Id(5)] string[] Addresses,
    [property: Id(6)] string[] Protocols);

/// <summary>The silos that are there.</summary>
[GenerateSerializer, Immutable, Alias("opsync.silo-presence-list")]
public sealed record SiloPresenceList([property: Id(0)] SiloPresence[] Silos);

/// <summary>Changes to the list of peers and networks that the silos keep out.</summary>
/// <param name="Version">What the reader knows from now on.</param>
/// <param name="IsFullList">True if the entries are the whole list: nobody else is kept out any more. False if they are only the new
/// and changed ones: the rest stays as it was.</param>
/// <param name="Entries">In no order. Entries that have ended by themselves are left out: their end was told with them.</param>
[GenerateSerializer, Immutable, Alias("opsync.access-changes")]
public sealed record BlocklistDelta(
    [property: Id(0)] long Version,
    [property: Id(1)] bool IsFullList,
    [property: Id(2)] BlockedEntry[] Entries);

/// <summary>A peer or a network that all silos keep out.</summary>
/// <param name="Subject">Base58 peer id, or a network as <see cref="NetworkText"/> writes it.</param>
/// <param name="IsPeer">True for a peer, false for a network.</param>
/// <param name="Until">When that ends; null for until further notice.</param>
/// <param name="From">IP addresses that are kept out together with a peer, at most 16; none for a network.</param>
/// <param name="ByOperator">False for a peer that is banned for what it did.</param>
[GenerateSerializer, Immutable, Alias("opsync.kept-out")]
public sealed record BlockedEntry(
    [property: Id(0)] string Subject,
    [property: Id(1)] bool IsPeer,
    [property: Id(2)] DateTimeOffset? Until,
    [property: Id(3)] string[] From,
    [property: Id(4)] bool ByOperator);

/// <summary>Whom the silos keep out.</summary>
[GenerateSerializer, Immutable, Alias("opsync.kept-out-list")]
public sealed record BlockedList([property: Id(0)] BlockedEntry[] Entries);

/// <summary>The answer to an operator who blocks a network.</summary>
public enum BlockVerdict : byte
{
    /// <summary>It is kept out, and that is durable.</summary>
    Done = 0,

    /// <summary>Refused: as many networks are blocked already as the list can hold.</summary>
    Full = 1,

    /// <summary>The text is no network.</summary>
    Malformed = 2,
}

/// <summary>Whether a peer is banned or blocked, as its grain has decided.</summary>
/// <param name="PeerId">Base58 peer id.</param>
/// <param name="IsBanned">True while it is kept out.</param>
/// <param name="Until">When that ends; null for until further notice.</param>
/// <param name="From">IP addresses that are kept out with it.</param>
/// <param name="ByOperator">True if an operator blocked it.</param>
/// <param name="Sequence">Rises with each notice of a peer. It starts at the time when the peer's grain was activated, in
/// milliseconds since 1970.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-standing")]
public sealed record PeerBanUpdate(
    [property: Id(0)] string PeerId,
    [property: Id(1)] bool IsBanned,
    [property: Id(2)] DateTimeOffset? Until,
    [property: Id(3)] string[] From,
    [property: Id(4)] bool ByOperator,
    [property: Id(5)] long Sequence);
