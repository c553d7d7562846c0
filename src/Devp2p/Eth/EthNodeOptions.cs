using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Settings of a devp2p eth node.</summary>
public sealed record EthNodeOptions
{
    /// <summary>Name and version that peers see.</summary>
    public string ClientName { get; init; } = "OpSync";

    /// <summary>Maximum number of inbound peers, at least 1.</summary>
    public int InboundMax { get; init; } = 40;

    /// <summary>
    /// Maximum number of inbound peers from one IPv4 address or IPv6 /64, so that one host cannot take all slots. Allows a fleet
    /// of 20 clients behind one address.
    /// </summary>
    public int InboundPerHostMax { get; init; } = 24;

    /// <summary>Slots out of <see cref="InboundMax"/> that are reserved for clients far behind, which need them most.</summary>
    public int InboundKeptForBehind { get; init; } = 8;

    /// <summary>
    /// Lag in blocks at which a client counts as far behind. reth announces its range every 384 s, in which Base produces 1,920
    /// blocks.
    /// </summary>
    public ulong BehindBy { get; init; } = 2_500;

    /// <summary>Maximum number of outbound peers, at least 1.</summary>
    public int OutboundMax { get; init; } = 16;

    /// <summary>
    /// Maximum number of pending inbound handshakes, at least 1. At the limit, one from the subnet with the most is evicted; a
    /// new connection from such a subnet is closed instead.
    /// </summary>
    public int HandshakesMax { get; init; } = 50;

    /// <summary>When all slots are taken, a peer idle for this long can be evicted for a new one.</summary>
    public TimeSpan IdleAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Time to connect to an address.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for the Status exchange. geth allows 5 s, reth 10 s.</summary>
    public TimeSpan StatusTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long to wait for the peer to send Status first. If we send first, half of the clients that reject us disconnect before
    /// sending theirs, and operators need to see their fork IDs.
    /// </summary>
    public TimeSpan StatusGracePeriod { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The same wait for a multi-chain node, which needs the peer's Status to select the chain.</summary>
    public TimeSpan MultiChainStatusGracePeriod { get; init; } = TimeSpan.FromSeconds(3);

    public RlpxOptions Rlpx { get; init; } = new();
}
