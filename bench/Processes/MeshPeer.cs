using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;

namespace OpSync.Bench.Processes;

/// <summary>A peer of the measured silo. Subscribes to all topics and skips validation to keep its own cost low.</summary>
internal sealed class MeshPeer : IGossipHandler, ISwarmObserver, IAsyncDisposable
{
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Secp256k1);
    private readonly GossipedBlockReader _reader;
    private readonly Swarm _swarm;
    private readonly Gossipsub _gossip;

    public MeshPeer(ChainSpec chain, IEnumerable<string> topics)
    {
        _reader = new GossipedBlockReader(chain);
        _swarm = new Swarm(new SwarmOptions(), _identity, NullLogger.Instance, TimeProvider.System, this);
        _gossip = new Gossipsub(_swarm, new GossipsubOptions(), this, TimeProvider.System, NullLogger.Instance);
        _gossip.Start();
        foreach (string topic in topics) _gossip.Subscribe(topic);
    }

    /// <summary>Called with each new message.</summary>
    public Action<GossipMessage>? Received { get; init; }

    public async Task<Multiaddr> ListenAsync()
    {
        await _swarm.ListenAsync(Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 0)), CancellationToken.None);
        return _swarm.ListenAddresses[0];
    }

    public async Task DialAsync(Multiaddr silo)
    {
        DialResult dial = await _swarm.DialAsync(silo.PeerId!, [silo], CancellationToken.None);
        if (!dial.IsConnected) throw new IOException($"{dial.Outcome} {dial.Detail}");
    }

    public ValueTask<bool> PublishAsync(string topic, byte[] message) =>
        _gossip.PublishAsync(topic, message, CancellationToken.None);

    public GossipId IdOf(string topic, ReadOnlySpan<byte> data)
    {
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        lock (_reader) _reader.WriteId(topic, data, id);
        return new GossipId(id);
    }

    public ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken)
    {
        Received?.Invoke(message);
        return ValueTask.FromResult(GossipVerdict.Accept);
    }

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
