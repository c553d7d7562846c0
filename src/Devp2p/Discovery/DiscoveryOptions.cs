using System.Net;
using System.Text;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Address, limits and timeouts of a <see cref="DiscoveryService"/>.</summary>
public sealed record DiscoveryOptions
{
    /// <summary>The id of most networks.</summary>
    public const string DefaultProtocolId = "discv5";

    /// <summary>The id of Base's execution clients. The consensus clients of Base use the other one.</summary>
    public const string BaseProtocolId = "basev0";

    /// <summary>Network identifier of 6 ASCII characters. Nodes with a different ID do not respond.</summary>
    public string ProtocolId { get; init; } = DefaultProtocolId;

    /// <summary>Address and UDP port to listen on; port 0 picks a free one. An IPv6 address also serves IPv4.</summary>
    public IPEndPoint Listen { get; init; } = new(IPAddress.Any, 30303);

    /// <summary>
    /// The external address, if known. Otherwise the record starts with the listen address, or <see cref="Guess"/> if that is a
    /// wildcard, and later uses the address that most nodes observe.
    /// </summary>
    public IPAddress? Advertise { get; init; }

    /// <summary>An address of this machine, or null.</summary>
    public IPAddress? Guess { get; init; }

    /// <summary>TCP port advertised in the local record, for devp2p, libp2p or both. Null for none.</summary>
    public int? TcpPort { get; init; }

    public IReadOnlyList<Bootnode> Bootnodes { get; init; } = [];

    /// <summary>Response timeout. The specification recommends 500 ms; geth uses 700 ms.</summary>
    public TimeSpan ReplyTimeout { get; init; } = TimeSpan.FromMilliseconds(700);

    /// <summary>Timeout for the remote node's part of a handshake.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Maximum number of sessions, at least 1. The least recently used session is evicted and needs a new handshake.
    /// </summary>
    public int SessionsMax { get; init; } = 1_024;

    /// <summary>Maximum number of pending inbound handshakes, at least 1. The oldest is evicted.</summary>
    public int ChallengesMax { get; init; } = 2_048;

    /// <summary>Inbound handshakes verified per second, at least 1. Each costs about 0.3 ms.</summary>
    public int HandshakeRate { get; init; } = 256;

    /// <summary>
    /// Inbound handshakes per second from one IPv4 address or IPv6 /64, so that a few hosts cannot exhaust the global rate.
    /// </summary>
    public int HandshakeRatePerHost { get; init; } = 16;

    /// <summary>
    /// Sustained packets per second from one IPv4 address or IPv6 /64. Many nodes may share an address, each sending about 10.
    /// </summary>
    public int PacketRatePerHost { get; init; } = 200;

    /// <summary>Packet burst size per host.</summary>
    public int PacketBurstPerHost { get; init; } = 400;

    /// <summary>Interval between PINGs, so that a full table is not pinged all at once.</summary>
    public TimeSpan CheckPause { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Interval after which a responsive node is pinged again.</summary>
    public TimeSpan RecheckTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Interval between the first two lookups. Grows by 10% per lookup, up to <see cref="SearchPauseMax"/>.</summary>
    public TimeSpan SearchPauseMin { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Maximum interval between lookups. op-node and op-reth wait 20 s when they have enough peers.</summary>
    public TimeSpan SearchPauseMax { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Maximum number of discovered records queued for the reader, at least 1. Further records are dropped until rediscovered.
    /// </summary>
    public int FoundMax { get; init; } = 256;

    /// <summary>Interval after which the same record is reported again, because the reader may have lost the node.</summary>
    public TimeSpan RepeatTime { get; init; } = TimeSpan.FromMinutes(10);

    public void Validate()
    {
        if (ProtocolId.Length != Packet.ProtocolIdSize || !Ascii.IsValid(ProtocolId))
            throw new ArgumentException($"{nameof(ProtocolId)} must have {Packet.ProtocolIdSize} ASCII characters.");
        if (TcpPort is < 1 or > IPEndPoint.MaxPort) throw new ArgumentException($"{nameof(TcpPort)} is not a valid port.");
        ArgumentOutOfRangeException.ThrowIfLessThan(SessionsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ChallengesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(HandshakeRate, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(HandshakeRatePerHost, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(PacketRatePerHost, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(PacketBurstPerHost, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(FoundMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ReplyTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(HandshakeTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(CheckPause, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(RecheckTime, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(SearchPauseMin, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(SearchPauseMax, SearchPauseMin);
        ArgumentOutOfRangeException.ThrowIfLessThan(RepeatTime, TimeSpan.Zero);
    }
}
