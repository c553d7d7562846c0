namespace OpSync.Libp2p.Multiaddrs;

public enum HostKind : byte
{
    /// <summary>No host: the address is only a peer ID.</summary>
    None,

    Ip4,

    Ip6,

    /// <summary>A name that may resolve to both families.</summary>
    Dns,

    /// <summary>A name resolved to IPv4 addresses.</summary>
    Dns4,

    /// <summary>A name resolved to IPv6 addresses.</summary>
    Dns6,

    /// <summary>A name whose TXT records list the addresses, with their ports.</summary>
    DnsAddr,
}
