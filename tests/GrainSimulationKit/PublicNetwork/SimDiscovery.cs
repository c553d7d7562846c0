using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.GrainSimulationKit.PublicNetwork;

/// <summary>Runs the production discv5 core among the chain's nodes and 4,950 others, which have full routing tables.</summary>
internal sealed class SimDiscovery : IDisposable
{
    private const double Loss = 0.05;

    private static readonly DiscoveryOptions Options = new();

    /// <summary>Shared by all runs, because signing the records takes seconds.</summary>
    private static readonly Lazy<Dictionary<UdpAddress, RemoteNode>> OtherChains = new(static () =>
    {
        Random random = new(int.MaxValue);
        return Enumerable.Range(1, 4_950).Select(n => new RemoteNode(n, NetworkWorld.ChainId + 1, random))
            .ToDictionary(static n => n.Address);
    });

    private readonly NetworkWorld _world;
    private readonly Random _random;
    private readonly SeededBytes _bytes;
    private readonly RecordFeed _feed;
    private readonly Dictionary<RemoteNode, SessionLayer> _sessions = [];

    public SimDiscovery(NetworkWorld world, RecordFeed feed, int seed)
    {
        _world = world;
        _feed = feed;
        _random = new Random(seed);
        _bytes = new SeededBytes(_random);
        Core = new DiscoveryCore(world.Self.Key, world.Self.Local, Options, _bytes);
        foreach (RemoteNode bootnode in OtherChains.Value.Values.Take(3))
            Core.AddBootnode(new NodeContact(bootnode.Key.PublicKey, bootnode.Address));
        world.Every(TimeSpan.FromMilliseconds(100), () =>
        {
            Core.Tick(Now);
            Flush();
        });
    }

    public DiscoveryCore Core { get; }

    /// <summary>Number of records of the chain that lookups returned, including repeats.</summary>
    public int Matches { get; private set; }

    private TimeSpan Now => _world.Scheduler.Now;

    public void Dispose()
    {
        Core.Dispose();
        _bytes.Dispose();
        foreach (SessionLayer sessions in _sessions.Values) sessions.Dispose();
    }

    private void Flush()
    {
        foreach ((UdpAddress to, byte[] packet) in Core.Outbox)
        {
            RemoteNode? node = OtherChains.Value.GetValueOrDefault(to) ?? _world.Nodes.Find(n => n.Address == to);
            if (node is not null && _random.NextDouble() >= Loss)
                _world.Scheduler.After(2 * node.Latency, () => Exchange(node, packet));
        }

        Core.Outbox.Clear();
        IReadOnlyList<NodeRecord> found = Core.TakeFound();
        Matches += found.Count(static r => r.OpStackChainId == NetworkWorld.ChainId);
        _feed.Offer(found, Now);
    }

    private void Exchange(RemoteNode node, byte[] request)
    {
        if (!_sessions.TryGetValue(node, out SessionLayer? sessions))
        {
            sessions = new SessionLayer(node.Key, node.Local, new NodeTable(node.Record.Id, default), Options, _bytes);
            _sessions.Add(node, sessions);
        }

        if (sessions.Receive(request, _world.Self.Address, Now) is { } received) Respond(node, sessions, received);
        foreach ((_, byte[] packet) in sessions.Outbox) Core.Receive(packet.ToArray(), node.Address, Now);
        sessions.Outbox.Clear();
        Flush();
    }

    private void Respond(RemoteNode node, SessionLayer sessions, ReceivedMessage received)
    {
        if (!MessageReader.TryRead(received.Message, out MessageReader message)) return;
        int[] distances = new int[NodeDistance.BitsMax + 1];
        if (message.Type == MessageType.Ping)
        {
            sessions.SendResponse(received.Session, MessageWriter.Pong(message.Id, node.Record.Seq, _world.Self.Address));
        }
        else if (message.TryReadDistances(distances, out int count))
        {
            IEnumerable<NodeRecord> records = distances.Take(count).SelectMany(distance => BucketOf(node, distance));
            NodesResponse.Send(sessions, received.Session, message.Id, records.Take(NodesResponse.RecordsMax));
        }
    }

    private IEnumerable<NodeRecord> BucketOf(RemoteNode node, int distance) => OtherChains.Value.Values.Concat(_world.Nodes)
        .Where(other => NodeDistance.Between(node.Record.Id, other.Record.Id).Bits == distance)
        .OrderBy(other => unchecked(other.Salt * node.Salt)).Take(NodeTable.BucketSize).Select(static other => other.Record);
}
