using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit.PublicNetwork;

/// <summary>One OpSync process on a public network, in virtual time. The seed determines the whole run.</summary>
internal sealed class NetworkWorld : IDisposable
{
    public const ulong ChainId = 10;

    /// <summary>Assumed shares of the chain's nodes, by <see cref="RemoteBehavior"/>. A seed scales each by 0.5 to 1.5.</summary>
    private static readonly int[] Percentages = [40, 30, 15, 5, 10];

    private static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(2);

    private readonly Random _random;
    private readonly GrainWorld _host;
    private int _lastNumber = 10_000;

    public NetworkWorld(int seed)
    {
        _random = new Random(seed);
        _host = new GrainWorld(new WorldPlan { Seed = seed, Chains = [new SimChain(ChainId, static _ => 1_000)] });
        Self = new RemoteNode(_lastNumber, ChainId, _random);
    }

    /// <summary>True to select peers with <see cref="BaselinePeerFinder"/>.</summary>
    public bool IsBaseline { get; init; }

    /// <summary>
    /// True to run discv5, whose handshakes are too slow for a simulated day. Otherwise all of the chain's records are found
    /// every 10 s, which is the worst case for stored state and dials.
    /// </summary>
    public bool RunsDiscovery { get; init; }

    public bool IsChainHalted { get; set; }

    public RemoteNode Self { get; }

    /// <summary>The running nodes of the chain.</summary>
    public List<RemoteNode> Nodes { get; } = [];

    public EventScheduler Scheduler => _host.Scheduler;

    public StateDisk Disk => _host.Disk;

    public SimSilo Silo => _host.Silo;

    public SimSwarm Swarm { get; private set; } = null!;

    public RedialingLinks Links { get; private set; } = null!;

    public SimDiscovery? Discovery { get; private set; }

    public int PeerGrains => Silo.ActiveGrains.Count(IsPeer);

    public int PeerRows => Disk.StoredGrains.Count(IsPeer);

    /// <summary>True if three good peers are in the mesh, or all of them if there are fewer.</summary>
    public bool HasGoodMesh => Swarm.GoodMeshPeers >= Math.Min(3, Nodes.Count(static n => n.Behavior == RemoteBehavior.Good));

    public RemoteNode[] Add(int count, RemoteBehavior behavior)
    {
        for (int i = 0; i < count; i++) Nodes.Add(new RemoteNode(++_lastNumber, ChainId, _random) { Behavior = behavior });
        return [.. Nodes.TakeLast(count)];
    }

    /// <summary>Adds 50 nodes. After 30 to 90 minutes, each is replaced by one with the same behavior and a new key.</summary>
    public void AddPublicNodes()
    {
        double[] weights = [.. Percentages.Select(p => p * (0.5 + _random.NextDouble()))];
        for (int kind = 0; kind < weights.Length; kind++)
        {
            double total = Math.Round(50 * weights.Take(kind + 1).Sum() / weights.Sum());
            while (Nodes.Count < total) AddMortal((RemoteBehavior)kind, lifeLeft: _random.NextDouble());
        }
    }

    public void Stop(RemoteNode node)
    {
        Nodes.Remove(node);
        Swarm.Disconnect(node.Id);
    }

    /// <summary>Starts the process, after killing the previous one.</summary>
    public void Start()
    {
        _host.Disturb(DisturbanceKind.Restart);
        Links = new RedialingLinks(this);
        Swarm = new SimSwarm(this, _random.Next());
        Silo.Add<IPeerLinks>(Links);
        Silo.Sent = static _ => { };   // the host's checks are about ranges and the peers of its plan
        RecordFeed feed = IsBaseline ? new BaselinePeerFinder(this).Feed : StartPool();
        Discovery?.Dispose();
        if (RunsDiscovery) Discovery = new SimDiscovery(this, feed, _random.Next());
        else Every(TimeSpan.FromSeconds(10), () => feed.Offer(Nodes.Select(static n => n.Record), Scheduler.Now));
        Every(BlockTime, () =>
        {
            if (!IsChainHalted) Swarm.Publish();
        });
    }

    /// <summary>Runs until a condition holds, and returns the elapsed time; or null if it did not within the limit.</summary>
    public TimeSpan? Run(TimeSpan limit, Func<bool>? until = null)
    {
        TimeSpan start = Scheduler.Now;
        while (until?.Invoke() != true)
        {
            if (!Scheduler.TryStep(start + limit)) return null;
            Silo.ThrowIfFailed();
        }

        return Scheduler.Now - start;
    }

    /// <summary>Repeats an action until the process ends.</summary>
    public void Every(TimeSpan period, Action action)
    {
        Scheduler.After(TimeSpan.Zero, Repeat);

        void Repeat()
        {
            action();
            Scheduler.After(period, Repeat);
        }
    }

    public void Dispose() => Discovery?.Dispose();

    private static bool IsPeer(GrainId grain) => grain.Type.ToString() == "peer";

    private void AddMortal(RemoteBehavior behavior, double lifeLeft)
    {
        RemoteNode node = Add(1, behavior)[0];
        Scheduler.AfterAnyway(lifeLeft * TimeSpan.FromSeconds(_random.Next(1_800, 5_400)), () =>
        {
            Stop(node);
            AddMortal(behavior, lifeLeft: 1);
        });
    }

    private RecordFeed StartPool()
    {
        PeerPool pool = new(
            ChainId, Swarm, Silo.Grains, _host.Time, NullLogger.Instance, PeerSelector.SlotsMax, CancellationToken.None);
        RecordFeed feed = new(new DiscoveryOptions(), record => pool.WantsCandidates && Swarm.Match(record) is not null);
        Every(PeerPool.TickInterval, () =>
        {
            if (pool.IsShortOfPeers) Discovery?.Core.AccelerateSearch(Scheduler.Now);
            while (feed.Reader.TryRead(out NodeRecord? record)) pool.Offer(Swarm.Match(record)!);
            pool.Tick();
        });
        return feed;
    }
}
