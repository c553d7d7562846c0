using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;
using GossipMember = OpSync.Libp2p.Protocols.Gossipsub.Gossipsub;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>A loopback swarm with gossipsub whose heartbeats the test triggers. Accepted messages can be read.</summary>
internal sealed class GossipNode : IGossipHandler, ISwarmObserver, IAsyncDisposable
{
    public const string Topic = "/blocks";

    private static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Ed25519);
    private readonly FakeTime? _time;
    private readonly GossipsubOptions _options;
    private readonly Channel<(PeerId From, byte[] Data)> _received = Channel.CreateBounded<(PeerId, byte[])>(1_000);

    private GossipNode(GossipsubOptions? options, bool isRealTime)
    {
        _time = isRealTime ? null : new FakeTime();
        _options = (options ?? new GossipsubOptions()) with
        {
            GossipReadTimeout = options?.GossipReadTimeout ?? Patience,
            GossipWriteTimeout = Patience,
            ValidationTimeout = Patience,
        };
        Swarm = new Swarm(Patient.Swarm, _identity, NullLogger.Instance, TimeProvider.System, this);
        Gossip = new GossipMember(Swarm, _options, this, _time ?? TimeProvider.System, NullLogger.Instance);
    }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public Swarm Swarm { get; }

    public GossipMember Gossip { get; }

    public PeerId Id => Swarm.LocalPeer;

    public ConcurrentQueue<(PeerId Peer, GossipFault Fault)> Faults { get; } = [];

    /// <summary>Validates messages. Accepts all by default.</summary>
    public Func<GossipMessage, CancellationToken, ValueTask<GossipVerdict>> Validator { get; set; } =
        static (_, _) => ValueTask.FromResult(GossipVerdict.Accept);

    /// <summary>Starts a listening node.</summary>
    /// <param name="topic">Topic to subscribe to.</param>
    /// <param name="options">Limits. By default, timeouts that a busy machine could hit are much longer.</param>
    /// <param name="isRealTime">Whether heartbeats run automatically.</param>
    public static async Task<GossipNode> StartAsync(
        string? topic = Topic, GossipsubOptions? options = null, bool isRealTime = false)
    {
        GossipNode node = new(options, isRealTime);
        if (topic is not null) node.Gossip.Subscribe(topic);
        node.Gossip.Start();
        await node.Swarm.ListenAsync(Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 0)), Ct);
        return node;
    }

    /// <summary>Connects and waits until each side knows the other's subscription.</summary>
    public async Task ConnectAsync(GossipNode other)
    {
        await DialAsync(other);
        await UntilAsync(() => Knows(other) && other.Knows(this));
    }

    public async Task DialAsync(GossipNode other)
    {
        DialResult result = await Swarm.DialAsync(other.Id, [other.Swarm.ListenAddresses[0]], Ct);
        Assert.True(result.IsConnected, $"{result.Outcome}: {result.Detail}");
    }

    public bool Knows(GossipNode other) => Gossip.StatusOf(Topic).Subscribers.Contains(other.Id);

    public bool Meshes(GossipNode other) => Gossip.StatusOf(Topic).Mesh.Contains(other.Id);

    public void Beat(int times = 1) => _time?.Advance(times * _options.HeartbeatInterval);

    /// <summary>Grafts and waits until both sides are in each other's mesh.</summary>
    public async Task MeshAsync(GossipNode other)
    {
        Beat();
        await UntilAsync(() => Meshes(other) && other.Meshes(this));
    }

    public ValueTask<bool> PublishAsync(string text) => PublishAsync(Encoding.ASCII.GetBytes(text));

    public ValueTask<bool> PublishAsync(byte[] data) => Gossip.PublishAsync(Topic, data, Ct);

    public ValueTask<(PeerId From, byte[] Data)> NextAsync() => _received.Reader.ReadAsync(Ct);

    public async ValueTask<string> NextTextAsync() => Encoding.ASCII.GetString((await NextAsync()).Data);

    /// <summary>Polls a condition, because work on other threads is not driven by the test's clock.</summary>
    public static Task UntilAsync(Func<bool> condition) => TestTime.SpinUntilAsync(condition);

    public GossipId IdOf(string topic, ReadOnlySpan<byte> data) => new(SHA256.HashData(data).AsSpan(0, GossipId.SizeMax));

    async ValueTask<GossipVerdict> IGossipHandler.ValidateAsync(GossipMessage message, CancellationToken cancellationToken)
    {
        GossipVerdict verdict = await Validator(message, cancellationToken);
        if (verdict == GossipVerdict.Accept) _received.Writer.TryWrite((message.From, message.Data.ToArray()));
        return verdict;
    }

    void IGossipHandler.Misbehaved(PeerId peer, GossipFault fault) => Faults.Enqueue((peer, fault));

    void ISwarmObserver.Connected(ConnectionInfo connection) => Gossip.Connected(connection);

    void ISwarmObserver.Disconnected(ConnectionInfo connection, string reason) => Gossip.Disconnected(connection, reason);

    void ISwarmObserver.Identified(PeerId peer, IdentifyInfo info) => Gossip.Identified(peer, info);

    public async ValueTask DisposeAsync()
    {
        await Gossip.DisposeAsync();
        await Swarm.DisposeAsync();
        _identity.Dispose();
    }
}
