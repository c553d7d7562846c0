using OpSync.Devp2p.Records;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit.PublicNetwork;

/// <summary>Simulates the connections of one process, and runs the production gossip router over them.</summary>
internal sealed class SimSwarm : IPeerPoolTransport
{
    private const string Topic = "blocks";

    /// <summary>One-way trips for TCP, multistream, Noise and yamux.</summary>
    private const int HandshakeTrips = 8;

    private static readonly GossipsubOptions Options = new();
    private static readonly TimeSpan DialTimeout = new SwarmOptions().DialTimeout;
    private static readonly TimeSpan Lateness = TimeSpan.FromSeconds(3);

    private readonly NetworkWorld _world;
    private readonly GossipRouter _router;
    private readonly Dictionary<string, RemoteNode> _connected = [];

    public SimSwarm(NetworkWorld world, int seed)
    {
        _world = world;
        _router = new GossipRouter(Options, seed);
        _router.Subscribe(Topic, Now);
        world.Every(Options.HeartbeatInterval, () => _router.Heartbeat(Now));
    }

    public bool ExpectsGossip => true;

    public int Dials { get; private set; }

    public int BlocksReceived { get; private set; }

    public int BlocksMissed { get; private set; }

    public int GoodMeshPeers => _connected.Values.Count(n => n.Behavior == RemoteBehavior.Good && IsInMesh(n));

    private TimeSpan Now => _world.Scheduler.Now;

    public bool IsConnected(string id) => _connected.ContainsKey(id);

    public bool Owns(string id) => true;

    public PeerCandidate? Match(NodeRecord record) => Libp2pPoolTransport.ToCandidate(record, NetworkWorld.ChainId);

    public IReadOnlyDictionary<string, PeerActivity> GetConnected()
    {
        var subscribers = _router.GetSubscribers([Topic], Now);
        return _connected.Values.ToDictionary(
            static n => n.Id,
            n => subscribers.TryGetValue(n.Peer, out SubscriberStatus status)
                ? new PeerActivity(OffersBlocks: true, status.SinceDelivery, status.IsInMesh) : default);
    }

    public Task DialAsync(PeerCandidate peer, CancellationToken cancellationToken)
    {
        TaskCompletionSource ended = new();
        Dial(peer.Id, ended.SetResult);
        return ended.Task;
    }

    public void Dial(string id, Action ended)
    {
        if (IsConnected(id))
        {
            ended();
            return;
        }

        Dials++;
        if (_world.Nodes.Find(n => n.Id == id) is not { Behavior: not RemoteBehavior.TimesOut } node)
        {
            _world.Scheduler.After(DialTimeout, ended);
            return;
        }

        _world.Scheduler.After(HandshakeTrips * node.Latency, () =>
        {
            if (_world.Nodes.Contains(node) && _connected.TryAdd(id, node)) OnConnected(node);
            ended();
        });
    }

    public void Release(string id)
    {
        if (!_world.Links.Has(id)) Disconnect(id);
    }

    public void Disconnect(string id)
    {
        if (!_connected.Remove(id, out RemoteNode? node)) return;
        _router.Disconnect(node.Peer, Now);
        _world.Links.Report(id);
    }

    /// <summary>Makes mesh peers send a new block, and other subscribers announce it.</summary>
    public void Publish()
    {
        byte[] data = BitConverter.GetBytes(Now.Ticks);
        GossipFrame block = GossipFrame.Create(new GossipId(data), Topic, data);
        bool isReceived = false;
        foreach (RemoteNode node in _connected.Values.Where(static n => n.Delivers))
        {
            TimeSpan delay = node.Behavior == RemoteBehavior.Late ? Lateness : node.Latency;
            if (IsInMesh(node)) _world.Scheduler.After(delay, () => Send(node));
            else _world.Scheduler.After(delay + Options.HeartbeatInterval, () => Announce(node));
        }

        if (BlocksReceived > 0) _world.Scheduler.After(2 * Lateness, () => BlocksMissed += isReceived ? 0 : 1);

        void Announce(RemoteNode node)
        {
            GossipRpc rpc = new();
            rpc.IHaves.Add((Topic, [block.Id]));
            if (_router.Receive(node.Peer, rpc, Now).OfType<GossipCommand.IWant>().Any())
                _world.Scheduler.After(2 * node.Latency, () => Send(node));
        }

        void Send(RemoteNode node)
        {
            if (!IsConnected(node.Id)) return;
            GossipArrival arrival = _router.OnMessage(node.Peer, Topic, block.Id, data.Length, hasCapacity: true, Now, out _);
            if (arrival != GossipArrival.New) return;
            _router.OnValidated(block, GossipVerdict.Accept, Now);
            isReceived = true;
            BlocksReceived++;
        }
    }

    private bool IsInMesh(RemoteNode node) => _router.Find(Topic)!.Mesh.Any(p => p.Id == node.Peer);

    private void OnConnected(RemoteNode node)
    {
        _router.Connect(node.Peer, GossipVersion.V12, isOutbound: true);
        _world.Links.Report(node.Id);
        _world.Scheduler.After(4 * node.Latency, () =>
        {
            if (node.Behavior == RemoteBehavior.Full) Disconnect(node.Id);
            if (node.Behavior == RemoteBehavior.NeverSubscribes || !IsConnected(node.Id)) return;
            GossipRpc rpc = new();
            rpc.Subscriptions.Add((Topic, true));
            _router.Receive(node.Peer, rpc, Now);
        });
    }
}
