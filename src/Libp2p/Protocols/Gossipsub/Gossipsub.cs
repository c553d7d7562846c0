using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A gossipsub 1.0 to 1.2 node with full mesh participation, without message signatures or peer exchange.</summary>
/// <remarks>
/// <code>
/// inbound stream ─► GossipReceiver ─► IGossipHandler.ValidateAsync
///                        │                     │ verdict
///                        ▼                     ▼
///                   GossipRouter (decides, under the lock of GossipCore)
///                        │ commands
///                        ▼
///                   OutboundQueue of each peer ─► GossipLink ─► outbound stream
/// </code>
/// Thread-safe. The swarm's owner forwards its observer events to this instance. Start it before the swarm listens or dials, so
/// that identify advertises it. Dispose it before the swarm, which otherwise waits for its streams.
/// </remarks>
public sealed class Gossipsub : ISwarmObserver, IAsyncDisposable, ILimitSource
{
    private readonly Swarm _swarm;
    private readonly GossipsubOptions _options;
    private readonly IGossipHandler _handler;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly GossipCore _core;
    private readonly GossipReceiver _receiver;
    private ITimer? _heartbeat;

    /// <summary>Creates an instance without starting it.</summary>
    /// <param name="swarm">The underlying swarm. The caller retains ownership.</param>
    /// <param name="handler">Computes message IDs and validates messages.</param>
    /// <param name="time">Clock for heartbeats and timeouts.</param>
    public Gossipsub(Swarm swarm, GossipsubOptions options, IGossipHandler handler, TimeProvider time, ILogger log)
    {
        _swarm = swarm;
        _options = options;
        _handler = handler;
        _time = time;
        _logger = log;
        GossipRouter router = new(options, options.Seed ?? RandomNumberGenerator.GetInt32(int.MaxValue));
        _core = new GossipCore(swarm, router, options, handler, time, log);
        _receiver = new GossipReceiver(_core, options, handler, time, log, _stop.Token);
    }

    /// <summary>Registers the protocols with the swarm and starts the heartbeat. Once.</summary>
    public void Start()
    {
        if (_heartbeat is not null)
            throw new InvalidOperationException("Gossipsub has already been started.");
        foreach (string protocol in GossipProtocols.All)
            _swarm.Handle(protocol, _receiver.ServeAsync);
        _heartbeat = _time.CreateTimer(
            static self => ((Gossipsub)self!).OnHeartbeat(), this, _options.HeartbeatInterval, _options.HeartbeatInterval);
        LimitMetrics.Register(this);
    }

    /// <summary>Subscribes to a topic. Messages on other topics are dropped. May be called before <see cref="Start"/>.</summary>
    /// <exception cref="InvalidOperationException">There are already <see cref="GossipsubOptions.TopicsMax"/> topics.</exception>
    public void Subscribe(string topic)
    {
        CheckTopic(topic);
        _core.Apply((router, now) => router.Subscribe(topic, now));
    }

    public void Unsubscribe(string topic) => _core.Apply((router, now) => router.Unsubscribe(topic, now));

    /// <summary>Publishes a message to the mesh, or to fanout peers if we are not subscribed.</summary>
    /// <param name="data">Copied before this returns.</param>
    /// <param name="cancellationToken">Checked once; the call does not wait for peers.</param>
    /// <returns>False if the message was already seen, from any source.</returns>
    /// <exception cref="ArgumentException">The message is too large or the topic is invalid.</exception>
    public ValueTask<bool> PublishAsync(string topic, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        CheckTopic(topic);
        GossipFrame frame = GossipFrame.Create(_handler.IdOf(topic, data.Span), topic, data.Span);
        if (frame.Bytes.Length > _options.GossipSizeMax)
            throw new ArgumentException($"{data.Length} bytes are more than {nameof(_options.GossipSizeMax)}.", nameof(data));
        bool isNew = false;
        _core.Apply((router, now) =>
        {
            isNew = router.Publish(frame, now, out IReadOnlyList<GossipCommand> commands);
            return commands;
        });
        return ValueTask.FromResult(isNew);
    }

    /// <summary>Returns a topic's known subscribers and mesh. Empty for a topic that we do not use.</summary>
    public TopicStatus StatusOf(string topic) => _core.Query((router, _) => router.Find(topic) is { } known
        ? new TopicStatus([.. known.Subscribers.Select(static p => p.Id)], [.. known.Mesh.Select(static p => p.Id)])
        : new TopicStatus([], []));

    public bool IsSubscribed(string topic) => _core.Query((router, _) => router.Find(topic) is { IsSubscribed: true });

    /// <summary>Returns the peers that subscribe to any of the topics.</summary>
    public Dictionary<PeerId, SubscriberStatus> GetSubscribers(IReadOnlyCollection<string> topics) =>
        _core.Query((router, now) => router.GetSubscribers(topics, now));

    /// <summary>Returns whether a peer subscribes to a topic; null if that is unknown, because this node does not.</summary>
    public bool? IsSubscriber(PeerId peer, string topic) => _core.Query<bool?>((router, _) =>
        router.Find(topic) is { IsSubscribed: true } known ? known.Subscribers.Any(p => p.Id == peer) : null);

    /// <summary>Does nothing: <see cref="Identified"/> determines whether the peer supports gossipsub.</summary>
    public void Connected(ConnectionInfo connection)
    {
    }

    /// <summary>Removes the peer from all meshes when its last connection closes.</summary>
    public void Disconnected(ConnectionInfo connection, string reason) => _core.RemoveLink(connection.Peer);

    /// <summary>Opens a stream to a peer that supports gossipsub.</summary>
    public void Identified(PeerId peer, IdentifyInfo info)
    {
        if (_heartbeat is not null && GossipProtocols.BestOf(info.Protocols) is { } version)
            _core.GetOrAddLink(peer, version);
    }

    /// <summary>Ends all streams and waits for running validations.</summary>
    public async ValueTask DisposeAsync()
    {
        LimitMetrics.Unregister(this);
        if (_heartbeat is not null)
            await _heartbeat.DisposeAsync();
        await _stop.CancelAsync();
        await _core.StopAsync();
    }

    IEnumerable<LimitUse> ILimitSource.Measure() =>
        [new(nameof(_options.GossipPeersMax), _core.LinkCount, _options.GossipPeersMax), .. _receiver.Measure()];

    private void OnHeartbeat()
    {
        try
        {
            _core.Heartbeat();
        }
#pragma warning disable CA1031 // an exception in a timer callback would terminate the process; the next heartbeat retries
        catch (Exception e)
#pragma warning restore CA1031
        {
            Log.GossipFailed(_logger, e);
        }
    }

    private static void CheckTopic(string topic)
    {
        if (topic.Length == 0 || Encoding.UTF8.GetByteCount(topic) > GossipRpc.TopicSizeMax)
            throw new ArgumentException($"A topic must have 1 to {GossipRpc.TopicSizeMax} bytes.", nameof(topic));
    }
}

/// <summary>A peer's contribution to a group of topics.</summary>
/// <param name="SinceDelivery">Time since its last valid message; null if it never sent one.</param>
/// <param name="IsInMesh">True if it is in the mesh of the topic that had the latest message.</param>
public readonly record struct SubscriberStatus(TimeSpan? SinceDelivery, bool IsInMesh);

/// <summary>The peers of a topic.</summary>
/// <param name="Subscribers">Connected peers that subscribed to it.</param>
/// <param name="Mesh">Peers to which every message is forwarded immediately.</param>
public sealed record TopicStatus(IReadOnlyList<PeerId> Subscribers, IReadOnlyList<PeerId> Mesh);
