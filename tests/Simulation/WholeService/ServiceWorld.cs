using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Simulation.Nodes;
using OpSync.SimulationKit;
using OpSync.Sync.Heads;

namespace OpSync.Simulation.WholeService;

/// <summary>Runs one OpSync instance among a sequencer, a source, replicas, a load balancer and an operator.</summary>
internal sealed class ServiceWorld
{
    private const string SourcePeer = "source";

    /// <summary>Gossip rejects older blocks.</summary>
    private const ulong GossipAgeMax = 60;

    /// <summary>A replica's own op-node is closer to the sequencer, and gets each block earlier.</summary>
    private static readonly TimeSpan GossipDelay = TimeSpan.FromMilliseconds(60);

    private static readonly string[] GrainTypes =
    [
        .. typeof(NodeServices).Assembly.GetTypes().SelectMany(static type => type.CustomAttributes)
            .Where(static attribute => attribute.AttributeType == typeof(Orleans.GrainTypeAttribute))
            .Select(static attribute => (string)attribute.ConstructorArguments[0].Value!),
    ];

    private readonly GrainWorld _host;
    private readonly Replica _sourceClient;
    private readonly Replica[] _clients;

    public ServiceWorld(ServicePlan plan)
    {
        Plan = plan;
        Chain = new TrueChain(TimeAt(0));
        Oracles = new Oracles(this);
        _host = new GrainWorld(new WorldPlan
        {
            Seed = plan.Seed,
            Chains = [Chain.Blocks],
            Peers = [Scenario.Open(SourcePeer, seconds: 0.002) with { Configured = true, Lacks = n => n > Chain.Tip.Number }],
            Following = new FollowOptions
            {
                Signer = plan.HasGossip ? new Address(Fleet.Secret.AsSpan(0, Address.Size)) : null,
                Sources = [new SourceEndpoint(new Uri("http://source:9545/"), SourceKind.OpNode, [])],
            },
            Starting = host => Process = new ServiceProcess(this, host),
        }.Unhurried());

        Replicas = [.. plan.Replicas.Select((replica, index) => new Replica(this, replica, index))];
        _sourceClient = new Replica(this, new ReplicaPlan(NodeSetup.Observe) { HasOnlyRpc = true }, index: null);
        _clients = plan.ListsSource ? [.. Replicas, _sourceClient] : Replicas;
        Views = Replicas.ToDictionary(static r => r, static _ => new ReplicaView());
        Operator = new FleetOperator(this);
        _host.Store().Before = (_, _) =>
        {
            if (IsActive(ServiceEventKind.StoreOutage)) throw new IOException("The store is unavailable.");
        };
        Chain.Produced += Gossip;
    }

    public ServicePlan Plan { get; }

    public TrueChain Chain { get; }

    public Replica[] Replicas { get; }

    public Dictionary<Replica, ReplicaView> Views { get; }

    public FleetOperator Operator { get; }

    public Oracles Oracles { get; }

    /// <summary>Null while OpSync is down.</summary>
    public ServiceProcess? Process { get; private set; }

    /// <summary>Whole seconds since the start.</summary>
    public int Now { get; private set; }

    public EventScheduler Scheduler => _host.Scheduler;

    public TimeProvider Time => _host.Time;

    public static DateTimeOffset TimeAt(int second) => new EventScheduler(TimeSpan.FromSeconds(second)).Wall;

    public Replica ClientAt(Uri url) => _clients.First(client => client.Name == url.Host);

    public bool IsActive(ServiceEventKind kind, int? replica = null) => FindActive(kind, replica) is not null;

    public ServiceEvent? FindActive(ServiceEventKind kind, int? replica = null)
    {
        foreach (ServiceEvent e in Plan.Events)
        {
            if (e.Kind == kind && e.At <= Now && Now < e.End && (replica is null || e.Affects(replica.Value))) return e;
        }

        return null;
    }

    /// <summary>Runs the plan, and returns the first violation of each guarantee.</summary>
    public IReadOnlyList<Violation> Run()
    {
        foreach (Replica client in _clients) AddNode(client.Name, client.Setup);
        if (Plan.ListsSource)
        {
            AddNode("source", _sourceClient.Setup with
            {
                Kind = NodeKind.OpNode,
                Url = _sourceClient.UrlOf(Replica.OpNodePort),
                Rpc = null,
            });
        }

        for (int second = 2; second <= Plan.Seconds; second++)
        {
            RunUntil(second);
            Now = second;
            ApplyEvents();
            Chain.AdvanceTo((ulong)Scheduler.Wall.ToUnixTimeSeconds(), blocksMax: IsActive(ServiceEventKind.Halt) ? 0 : 10);
            foreach (Replica client in _clients) client.RunOpNode();

            RunUntil(second + 0.4);
            foreach (Replica client in _clients) client.CachedHead = client.Model.Head;
            Operator.OnSecond(Process);
            if (Process is { } process) ReplicaView.Refresh(process, Views);

            RunUntil(second + 0.9);
            Oracles.OnSecond();
        }

        return Oracles.Violations;
    }

    private void RunUntil(double second) => _host.RunOn(TimeSpan.FromSeconds(second) - Scheduler.Now);

    private void AddNode(string name, NodeSetup setup)
    {
        _host.Wait(_host.Grains.GetNodeRegistry().Add(name));
        _host.Wait(_host.Grains.GetNode(name).Configure(setup));
    }

    private void Gossip(L2BlockRef block)
    {
        if (!Plan.HasGossip || block.Timestamp + GossipAgeMax < (ulong)Scheduler.Wall.ToUnixTimeSeconds()) return;

        Scheduler.AfterAnyway(GossipDelay, () => Process?.OnGossip(block));
    }

    private void ApplyEvents()
    {
        foreach (ServiceEvent e in Plan.Events)
        {
            if (e.At == Now) Begin(e);
            if (e.End == Now) Array.ForEach(StoppedBy(e), static client => client.Start());
        }

        bool isStoreDown = IsActive(ServiceEventKind.StoreOutage);
        _host.IsDiskFull = isStoreDown;
        if (isStoreDown) _host.Disk.Unwritable.UnionWith(GrainTypes);
        else _host.Disk.Unwritable.Clear();

        // The process cannot start without its store.
        if (Process is null && !isStoreDown && !IsActive(ServiceEventKind.ServiceRestart)) _host.Restart();

        bool isSourceUp = !IsActive(ServiceEventKind.SourceLost);
        if (Process is not null && _host.Record(SourcePeer).IsReachable != isSourceUp)
            _host.Disturb(isSourceUp ? DisturbanceKind.Reconnect : DisturbanceKind.Disconnect, SourcePeer);
    }

    private void Begin(ServiceEvent e)
    {
        foreach (Replica client in StoppedBy(e))
            client.Stop(lostBlocks: e.Kind == ServiceEventKind.Restore ? 100 + (e.Size / 4) : e.Size % 3);

        switch (e.Kind)
        {
            case ServiceEventKind.Reorg:
                Chain.Reorg(depth: 1 + ((ulong)e.Size % 8));
                break;
            case ServiceEventKind.L1Reorg:
                Chain.ReorgL1();
                break;
            case ServiceEventKind.ServiceRestart:
                Scheduler.EndLife();
                Process = null;
                foreach (ReplicaView view in Views.Values) view.Clear();
                break;
        }
    }

    private Replica[] StoppedBy(ServiceEvent e) => e.Kind switch
    {
        ServiceEventKind.Crash or ServiceEventKind.Restore => [.. Replicas.Where(r => e.Affects(r.Index!.Value))],
        ServiceEventKind.SourceLost => [_sourceClient],
        _ => [],
    };
}
