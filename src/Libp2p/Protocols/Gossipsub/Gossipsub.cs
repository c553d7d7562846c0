using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A full member of gossipsub meshes, versions 1.0 to 1.2, without signatures and without peer exchange.</summary>
/// <remarks>
/// <code>
/// inbound stream ─► GossipReceiver ─► IGossipHandler.ValidateAsync
///                        │                     │ verdict
///                        ▼                     ▼
///                   GossipRouter (decides, behind the lock of GossipCore)
///                        │ commands
///                        ▼
///                   OutboundQueue of each peer ─► GossipLink ─► outbound stream
/// </code>
/// Thread-safe. The owner of the swarm passes on what its observer hears. Start it before the swarm listens or
/// dials, so that identify tells others of it, and dispose it before the swarm, which otherwise waits for its streams.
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

    /// <summary>Makes a member that does nothing yet.</summary>
    /// <param name="swarm">Carries it; stays the caller's.</param>
    /// <param name="handler">Names and judges messages.</param>
    /// <param name="time">Clock of heartbeats and deadlines.</param>
    public Gossipsub(Swarm swarm, GossipsubOptions options, IGossipHandler handler, TimeProvider time, ILogger log)
    {
        (_swarm, _options, _handler, _time, _logger) = (swarm, options, handler, time, log);
        GossipRouter router = new(options, options.Seed ?? RandomNumberGenerator.GetInt32(int.MaxValue));
        _core = new GossipCore(swarm, router, options, handler, time, log);
        _receiver = new GossipReceiver(_core, options, handler, time, log, _stop.Token);
    }

    /// <summary>Registers the protocols with the swarm and starts the heartbeat. Once.</summary>
    public void Start()
    {
        if (_heartbeat is not null)
            throw new InvalidOperationException("Gossipsub was started before.");
        foreach (string protocol in GossipProtocols.All)
            _swarm.Handle(protocol, _receiver.ServeAsync);
        _heartbeat = _time.CreateTimer(
            static self => ((Gossipsub)self!).OnHeartbeat(), this, _options.HeartbeatInterval, _options.HeartbeatInterval);
        LimitMetrics.Register(this);
    }

    /// <summary>Takes part in a topic. Messages of others are dropped. May be called before <see cref="Start"/>.</summary>
    /// <exception cref="InvalidOperationException">There are <see cref="GossipsubOptions.TopicsMax"/> already.</exception>
    public void Subscribe(string topic)
    {
        CheckTopic(topic);
        _core.Apply((router, now) => router.Subscribe(topic, now));
    }

    public void Unsubscribe(string topic) => _core.Apply((router, now) => router.Unsubscribe(topic, now));

    /// <summary>Sends a message of our own to the mesh or, without a subscription, to some subscribers.</summary>
    /// <param name="data">Copied before this returns.</param>
    /// <param name="cancellationToken">Asked once; nothing here waits for peers.</param>
    /// <returns>False where the message was seen before, ours or another's.</returns>
    /// <exception cref="ArgumentException">The message is too large, or the topic is none.</exception>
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

    /// <summary>Who takes part in a topic, as far as we know. Empty where it is none of ours.</summary>
    public TopicStatus StatusOf(string topic) => _core.Query((router, _) => router.Find(topic) is { } known
        ? new TopicStatus([.. known.Subscribers.Select(static p => p.Id)], [.. known.Mesh.Select(static p => p.Id)])
        : new TopicStatus([], []));

    /// <summary>Nothing yet: <see cref="Identified"/> tells whether the peer speaks gossipsub.</summary>
    public void Connected(ConnectionInfo connection)
    {
    }

    /// <summary>The peer leaves all meshes with its last connection.</summary>
    public void Disconnected(ConnectionInfo connection, string reason) => _core.RemoveLink(connection.Peer);

    /// <summary>A peer that speaks gossipsub gets a stream.</summary>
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
#pragma warning disable CA1031 // an exception of a timer would end the process; the next beat tries again
        catch (Exception e)
#pragma warning restore CA1031
        {
            Log.GossipFailed(_logger, e);
        }
    }

    private static void CheckTopic(string topic)
    {
        if (topic.Length == 0 || Encoding.UTF8.GetByteCount(topic) > GossipRpc.TopicSizeMax)
            throw new ArgumentException($"A topic has 1 to {GossipRpc.TopicSizeMax} bytes.", nameof(topic));
    }
}

/// <summary>Who takes part in a topic.</summary>
/// <param name="Subscribers">Connected peers that subscribed to it.</param>
/// <param name="Mesh">Those that get every message at once.</param>
public sealed record TopicStatus(IReadOnlyList<PeerId> Subscribers, IReadOnlyList<PeerId> Mesh);
