using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Secp256k1;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>The P2P side of op-node v1.20 or later: it gossips signed blocks, and does not offer payload_by_number.</summary>
internal sealed class GossipOpNode : IGossipHandler, ISwarmObserver, IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Secp256k1);
    private readonly SampleSequencer _key;
    private readonly GossipedBlockReader _reader;
    private readonly Swarm _swarm;
    private readonly Gossipsub _gossip;

    private GossipOpNode(ChainSpec chain)
    {
        _chainId = chain.ChainId;
        _key = new SampleSequencer(chain.ChainId);
        _reader = new GossipedBlockReader(chain);
        SwarmOptions options = new() { AgentVersion = "optimism" };
        _swarm = new Swarm(options, _identity, NullLogger.Instance, PatientTime.Instance, this);
        _gossip = new Gossipsub(_swarm, new GossipsubOptions(), this, TimeProvider.System, NullLogger.Instance);
    }

    /// <summary>The multiaddr, including the peer ID.</summary>
    public string Address => $"{_swarm.ListenAddresses[0]}";

    public string PeerId => $"{_identity.Id}";

    /// <summary>The address that the block signatures recover to.</summary>
    public string Signer => $"{_key.Address}";

    /// <summary>True once a peer would receive a published block.</summary>
    public bool HasSubscriber => Topics.All(topic => _gossip.StatusOf(topic).Mesh.Count > 0);

    private IEnumerable<string> Topics => BlockTopic.Versions.Select(version => BlockTopic.Name(_chainId, version));

    /// <summary>Starts the node on a free port, by default of the loopback interface.</summary>
    public static async Task<GossipOpNode> StartAsync(ChainSpec chain, IPAddress? address = null)
    {
        GossipOpNode node = new(chain);
        node._gossip.Start();
        foreach (string topic in node.Topics) node._gossip.Subscribe(topic);
        Assert.True(Multiaddr.TryParse($"/ip4/{address ?? IPAddress.Loopback}/tcp/0", out Multiaddr? listen));
        await node._swarm.ListenAsync(listen, CancellationToken.None);
        return node;
    }

    /// <summary>Returns a copy of the identity's key, with which a discovery service can advertise this node.</summary>
    public NodeKey CopyNodeKey()
    {
        byte[] secret = new byte[PeerIdentity.PrivateKeySize];
        Assert.True(_identity.TryCopySecp256k1(secret));
        Assert.True(NodeKey.TryCreate(secret, out NodeKey? key));
        return key;
    }

    /// <summary>Signs and gossips a payload. Peers reject one that is older than a minute.</summary>
    public Task PublishAsync(PayloadVersion version, byte[] ssz) => Prepare(version, ssz)();

    /// <summary>Signs a payload, and returns the action that gossips it.</summary>
    public Func<Task> Prepare(PayloadVersion version, byte[] ssz)
    {
        byte[] message = SampleSequencer.Pack(_key.Sign(ssz), ssz);
        return async () => await _gossip.PublishAsync(BlockTopic.Name(_chainId, version), message, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await _gossip.DisposeAsync();
        await _swarm.DisposeAsync();
        _key.Dispose();
        _identity.Dispose();
    }

    GossipId IGossipHandler.IdOf(string topic, ReadOnlySpan<byte> data)
    {
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        lock (_reader) _reader.WriteId(topic, data, id);
        return new GossipId(id);
    }

    ValueTask<GossipVerdict> IGossipHandler.ValidateAsync(GossipMessage message, CancellationToken cancellationToken) =>
        ValueTask.FromResult(GossipVerdict.Accept);

    void IGossipHandler.Misbehaved(PeerId peer, GossipFault fault)
    {
    }

    void ISwarmObserver.Connected(ConnectionInfo connection) => _gossip.Connected(connection);

    void ISwarmObserver.Disconnected(ConnectionInfo connection, string reason) => _gossip.Disconnected(connection, reason);

    void ISwarmObserver.Identified(PeerId peer, IdentifyInfo info) => _gossip.Identified(peer, info);
}
