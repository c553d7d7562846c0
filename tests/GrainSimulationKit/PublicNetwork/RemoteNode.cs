using System.Net;
using System.Security.Cryptography;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Peers;

namespace OpSync.GrainSimulationKit.PublicNetwork;

internal enum RemoteBehavior
{
    TimesOut,

    /// <summary>Closes the connection after the handshake.</summary>
    Full,
    NeverSubscribes,
    Late,
    Good,

    /// <summary>Subscribes and joins the mesh, but sends no block.</summary>
    Silent,
}

/// <summary>A simulated node. Its address only labels datagrams in memory.</summary>
internal sealed class RemoteNode
{
    public RemoteNode(int number, ulong chainId, Random random)
    {
        using SeededBytes bytes = new(random);
        IPEndPoint endpoint = new(new IPAddress([10, (byte)(number >> 16), (byte)(number >> 8), (byte)number]), 9222);
        NodeRecordBuilder entries = new NodeRecordBuilder().SetEndpoint(endpoint.Address, endpoint.Port, endpoint.Port);
        Key = NodeKey.Create(bytes);
        Address = UdpAddress.From(endpoint);
        Local = new LocalRecord(Key, entries.SetOpStack(chainId), 1);
        Salt = random.Next() | 1;
        Latency = TimeSpan.FromMilliseconds(random.Next(10, 120));
        Id = Libp2pPoolTransport.ToCandidate(Record, chainId)!.Id;
        Peer = PeerId.TryParse(Id, out PeerId? peer) ? peer : throw new SimulationException($"Invalid peer ID {Id}.");
    }

    public string Id { get; }

    public PeerId Peer { get; }

    public NodeKey Key { get; }

    public UdpAddress Address { get; }

    public LocalRecord Local { get; }

    public NodeRecord Record => Local.Record;

    /// <summary>Determines which nodes are in its routing table.</summary>
    public int Salt { get; }

    /// <summary>One-way latency.</summary>
    public TimeSpan Latency { get; }

    public RemoteBehavior Behavior { get; set; }

    public bool Delivers => Behavior is RemoteBehavior.Good or RemoteBehavior.Late;
}

internal sealed class SeededBytes(Random random) : RandomNumberGenerator
{
    public override void GetBytes(byte[] data) => random.NextBytes(data);

    public override void GetBytes(Span<byte> data) => random.NextBytes(data);
}
