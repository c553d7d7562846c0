using System.Net;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using OpSync.PeerKit.Discovery;

namespace OpSync.Devp2p.Tests.Discovery.Kit;

/// <summary>A datagram in transit.</summary>
internal sealed record Datagram(UdpAddress From, UdpAddress To, byte[] Bytes);

/// <summary>The core of a node at an address, without a socket.</summary>
internal sealed class CoreNode : IDisposable
{
    private readonly SeededRandom _random;
    private readonly NodeKey _key;

    /// <param name="number">Seed for the key and all randomness.</param>
    /// <param name="address">Listen address.</param>
    /// <param name="options">Limits. The address is set by this constructor.</param>
    /// <param name="isKnown">Whether the node knows its own address from the start.</param>
    public CoreNode(int number, string address, DiscoveryOptions? options = null, bool isKnown = true)
    {
        IPEndPoint endpoint = IPEndPoint.Parse(address);
        Address = UdpAddress.From(endpoint);
        _key = Keys.Create(number);
        _random = new SeededRandom(number);
        NodeRecordBuilder entries = new();
        if (isKnown) entries.SetEndpoint(endpoint.Address, endpoint.Port, endpoint.Port);
        options = (options ?? new DiscoveryOptions()) with { Listen = endpoint, TcpPort = endpoint.Port };
        options.Validate();
        Core = new DiscoveryCore(_key, new LocalRecord(_key, entries, 1), options, _random);
    }

    public DiscoveryCore Core { get; }

    public UdpAddress Address { get; }

    public NodeRecord Record => Core.Local.Record;

    public NodeContact Contact => new(_key.PublicKey, Address);

    /// <summary>Delivers a datagram to the node and returns what it sends.</summary>
    public List<Datagram> Receive(Datagram datagram, TimeSpan now)
    {
        Core.Receive([.. datagram.Bytes], datagram.From, now);
        return TakeSent();
    }

    /// <summary>Advances the node's time and returns what it sends.</summary>
    public List<Datagram> Tick(TimeSpan now)
    {
        Core.Tick(now);
        return TakeSent();
    }

    public void Dispose()
    {
        Core.Dispose();
        _random.Dispose();
        _key.Dispose();
    }

    private List<Datagram> TakeSent()
    {
        List<Datagram> sent = [.. Core.Outbox.Select(sent => new Datagram(Address, sent.To, sent.Packet))];
        Core.Outbox.Clear();
        return sent;
    }
}
