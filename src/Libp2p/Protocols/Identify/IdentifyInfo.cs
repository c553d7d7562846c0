using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Libp2p.Protocols.Identify;

/// <summary>What a peer reports about itself (libp2p identify spec). Only its key is verified.</summary>
public sealed record IdentifyInfo
{
    /// <summary>Protocols of a peer that are kept: a service with 128 chains has some 800.</summary>
    public const int ProtocolsMax = 1_024;

    /// <summary>Characters of all protocol ids together that are kept.</summary>
    public const int ProtocolsLengthMax = 64 * 1024;

    /// <summary>Longest protocol id kept, in characters.</summary>
    public const int ProtocolLengthMax = 256;

    /// <summary>Listen addresses of a message that are kept.</summary>
    public const int AddressesMax = 32;

    /// <summary>Characters of a version text that are kept.</summary>
    public const int VersionLengthMax = 128;

    /// <summary>Protocol family, such as <c>ipfs/0.1.0</c>; empty if not reported.</summary>
    public string ProtocolVersion { get; init; } = "";

    /// <summary>Client name and version in printable ASCII; empty if not reported.</summary>
    public string AgentVersion { get; init; } = "";

    /// <summary>Protocols the peer serves.</summary>
    public IReadOnlyList<string> Protocols { get; init; } = [];

    /// <summary>Where the peer listens; addresses that cannot be dialled over TCP are left out.</summary>
    public IReadOnlyList<Multiaddr> ListenAddresses { get; init; } = [];

    /// <summary>Our address as the peer sees it.</summary>
    public Multiaddr? ObservedAddress { get; init; }
}
