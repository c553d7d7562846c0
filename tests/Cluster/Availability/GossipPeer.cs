using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>A peer that gossips blocks and serves none, like a current op-node.</summary>
internal sealed class GossipPeer : IGossipHandler, ISwarmObserver, IAsyncDisposable
{
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Secp256k1);
    private readonly GossipedBlockReader _reader;
    private readonly Swarm _swarm;
    private readonly Gossipsub _gossip;

    private GossipPeer(ChainSpec chain)
    {
        _reader = new GossipedBlockReader(chain);
        _swarm = new Swarm(new SwarmOptions(), _identity, NullLogger.Instance, TimeProvider.System, this);
        _gossip = new Gossipsub(_swarm, new GossipsubOptions(), this, TimeProvider.System, NullLogger.Instance);
        _gossip.Start();
        foreach (PayloadVersion version in BlockTopic.Versions) _gossip.Subscribe(BlockTopic.Name(chain.ChainId, version));
    }

    /// <summary>Multiaddr with the peer ID.</summary>
    public string Address => _swarm.ListenAddresses[0].ToString();

    public static async Task<GossipPeer> StartAsync(ChainSpec chain, IPAddress address)
    {
        GossipPeer peer = new(chain);
        Assert.True(Multiaddr.TryParse($"/ip4/{address}/tcp/0", out Multiaddr? listen));
        await peer._swarm.ListenAsync(listen, CancellationToken.None);
        return peer;
    }

    public ValueTask<bool> PublishAsync(string topic, byte[] message) =>
        _gossip.PublishAsync(topic, message, CancellationToken.None);

    public GossipId IdOf(string topic, ReadOnlySpan<byte> data)
    {
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        lock (_reader) _reader.WriteId(topic, data, id);
        return new GossipId(id);
    }

    public ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken) =>
        ValueTask.FromResult(GossipVerdict.Accept);

    public void Misbehaved(PeerId peer, GossipFault fault)
    {
    }

    public void Connected(ConnectionInfo connection) => _gossip.Connected(connection);

    public void Disconnected(ConnectionInfo connection, string reason) => _gossip.Disconnected(connection, reason);

    public void Identified(PeerId peer, IdentifyInfo info) => _gossip.Identified(peer, info);

    public async ValueTask DisposeAsync()
    {
        await _gossip.DisposeAsync();
        await _swarm.DisposeAsync();
        _identity.Dispose();
    }
}
