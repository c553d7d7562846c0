using OpSync.Libp2p.Noise;
using OpSync.Libp2p.Yamux;

namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Limits and identification of a swarm. Timeouts are per attempt; counts are per process unless stated otherwise.
/// </summary>
public sealed record SwarmOptions
{
    /// <summary>Maximum number of connections, 1 to 10,000.</summary>
    public int ConnectionsMax { get; init; } = 256;

    /// <summary>
    /// Maximum number of inbound connections; the remainder of <see cref="ConnectionsMax"/> is reserved for outbound peers. At
    /// the limit, an authenticated new peer evicts the least useful connection, if one is idle or belongs to a subnet with far
    /// more connections.
    /// </summary>
    public int InboundConnectionsMax { get; init; } = 192;

    /// <summary>
    /// Maximum number of connections per peer, at least 1. Defaults to 2 because both sides may dial simultaneously. A further
    /// authenticated connection replaces the oldest, which may be dead.
    /// </summary>
    public int ConnectionsPerPeerMax { get; init; } = 2;

    /// <summary>Inbound connections from one IPv4 address or one IPv6 /64, handshakes included.</summary>
    public int ConnectionsPerAddressMax { get; init; } = 32;

    /// <summary>Inbound connections from one IPv4 /24 or one IPv6 /48, handshakes included.</summary>
    public int ConnectionsPerSubnetMax { get; init; } = 64;

    /// <summary>
    /// Idle time after which an inbound connection can be evicted, when all slots are taken, for a peer whose subnet has equally
    /// many connections. op-node's connection manager allows 30 s.
    /// </summary>
    public TimeSpan IdleGrace { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The same idle time if the new peer's subnet has fewer connections.</summary>
    public TimeSpan CrowdGrace { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Maximum number of pending inbound handshakes. At the limit, a new connection evicts the oldest if that has exceeded
    /// <see cref="HandshakeGrace"/>, and is otherwise closed unread.
    /// </summary>
    public int HandshakesMax { get; init; } = 64;

    /// <summary>Time during which a handshake cannot be evicted: enough for 3 intercontinental round trips.</summary>
    public TimeSpan HandshakeGrace { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Maximum number of concurrent handshakes from one address, so that one host cannot take all slots.</summary>
    public int HandshakesPerAddressMax { get; init; } = 16;

    /// <summary>Maximum number of concurrent handshakes from one subnet.</summary>
    public int HandshakesPerSubnetMax { get; init; } = 32;

    /// <summary>
    /// Sustained handshakes per second across all addresses; each costs about 1 ms of CPU time. Excess connections are closed
    /// unread.
    /// </summary>
    public int HandshakeRate { get; init; } = 256;

    /// <summary>Handshake burst size across all addresses.</summary>
    public int HandshakeBurst { get; init; } = 512;

    /// <summary>Sustained handshakes per second from one subnet.</summary>
    public int HandshakeRatePerSubnet { get; init; } = 32;

    /// <summary>Handshake burst size per subnet.</summary>
    public int HandshakeBurstPerSubnet { get; init; } = 128;

    /// <summary>Maximum number of concurrent dials. Further dials return <see cref="DialOutcome.LimitReached"/>.</summary>
    public int DialsMax { get; init; } = 32;

    /// <summary>Socket addresses tried in one dial; the rest is ignored.</summary>
    public int DialAddressesMax { get; init; } = 16;

    /// <summary>
    /// Inbound streams handled at a time over all connections; more are reset. A subnet gets no more than a quarter of what is
    /// free, so that there is always some left for the next. <see cref="YamuxOptions.InboundStreamsMax"/> bounds one connection.
    /// </summary>
    public int InboundStreamsTotalMax { get; init; } = 2_048;

    /// <summary>Received, unread bytes over all connections. A stream that would go above is reset.</summary>
    public long BufferedBytesTotalMax { get; init; } = 128 * 1024 * 1024;

    /// <summary>
    /// Maximum unread bytes of inbound streams across all connections, so that unsolicited data cannot displace responses to our
    /// requests.
    /// </summary>
    public long InboundBufferedBytesTotalMax { get; init; } = 32 * 1024 * 1024;

    /// <summary>Connections the operating system holds for us until they are accepted.</summary>
    public int ListenBacklog { get; init; } = 128;

    /// <summary>
    /// Time of one dial over all of the peer's addresses, name resolution and handshake included. op-node: 10 s.
    /// </summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time an inbound connection has for handshake and muxer. op-node: 10 s.</summary>
    public TimeSpan UpgradeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time to agree on the protocol of a stream, opened by either side. op-node: 5 s.</summary>
    public TimeSpan NegotiateTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Time for one identify exchange.</summary>
    public TimeSpan IdentifyTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Time for a remote to close its half of a stream after the handler has responded. The stream is then reset.
    /// </summary>
    public TimeSpan LingerTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Time that running handlers have to finish when the swarm is disposed.</summary>
    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Client name and version reported by identify.</summary>
    public string AgentVersion { get; init; } = $"opsync/{typeof(SwarmOptions).Assembly.GetName().Version?.ToString(3)}";

    /// <summary>Limits of the noise handshake.</summary>
    public NoiseOptions Noise { get; init; } = NoiseOptions.Default;

    /// <summary>Limits of each connection's muxer.</summary>
    public YamuxOptions Muxer { get; init; } = new();
}
