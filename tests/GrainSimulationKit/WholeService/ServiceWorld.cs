using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService.Oracles;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.SimulationKit.Derivation;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Runs the instances of OpSync among sequencers, sources, replicas, load balancers and an operator.</summary>
/// <remarks>The oracles compare what those see with the truth of this world, and call no rule of the product.</remarks>
internal sealed class ServiceWorld
{
    /// <summary>Gossip rejects older blocks.</summary>
    private const ulong GossipAgeMax = 60;

    /// <summary>After this many quiet seconds, no deadline is shorter than minutes, so the views are polled less often.</summary>
    private const int SettleSeconds = 180;

    /// <summary>The usual deadline of an incident, so that a late one still opens.</summary>
    private const int RecoveredSeconds = 120;

    /// <summary>A replica's own op-node is closer to the sequencer, and gets each block earlier.</summary>
    private static readonly TimeSpan GossipDelay = TimeSpan.FromMilliseconds(60);

    private static readonly DateTimeOffset Start = new EventScheduler(TimeSpan.Zero).Wall;

    private readonly TagOracle _tags;
    private readonly AlertOracle _alerts;
    private readonly WarningOracle _warnings;
    private readonly IsolationOracle _isolation;
    private readonly PairOracle _pair;

    public ServiceWorld(ServicePlan plan)
    {
        Plan = plan;
        QuietSince = plan.Events.Select(static e => e.End).Append(plan.QuietAt).Max();
        Random = new Random(plan.Seed);
        Timeline = new Timeline(this);
        Violations = new ViolationLog(this);
        Chains = [.. Enumerable.Range(0, plan.ChainCount).Select(i => new TrueChain(10 + (ulong)i, TimeAt(0), plan.Timing))];
        Sources = [.. Chains.SelectMany(chain => plan.Sources.Select((_, index) => new TrustedSource(this, chain, index)))];
        Replicas = [.. plan.Replicas.Select((replica, index) => new Replica(this, replica, index))];
        SourceClient = new Replica(this, new ReplicaPlan(NodeSetup.Observe) { HasOnlyRpc = true }, index: null);
        Clients = plan.ListsSource ? [.. Replicas, SourceClient] : Replicas;
        OpNodes = [.. plan.OpNodes.Select((kind, index) => new DrivenOpNode(this, kind, index))];
        Sidecars = Replicas.Where(_ => plan.HasSidecars).ToDictionary(static r => r, r => new Sidecar(this, r));
        Operator = new FleetOperator(this);
        Heads = new HeadOracle(this);
        Drivers = new DriverOracle(this);
        Traffic = new TrafficOracle(this);
        Control = new ControlOracle(this);
        _tags = new TagOracle(this);
        _alerts = new AlertOracle(this);
        _warnings = new WarningOracle(this);
        _isolation = new IsolationOracle(this);
        _pair = new PairOracle(this);
        foreach (TrueChain chain in Chains) chain.Signed += block => Gossip(chain, block);
    }

    /// <summary>Raised after the checks of each second.</summary>
    public event Action? SecondEnded;

    public ServicePlan Plan { get; }

    /// <summary>Records the sync status that the first instance serves; null to record nothing.</summary>
    public GatewayRecording? Recording { get; init; }

    /// <summary>The gateway that responds in place of the plan's sources, or null.</summary>
    public GatewayRecording? Upstream { get; init; }

    public EventScheduler Scheduler { get; } = new(TimeSpan.Zero);

    /// <summary>Decides the races of the other programs.</summary>
    public Random Random { get; }

    public TrueChain[] Chains { get; }

    /// <summary>The sources of all chains and instances.</summary>
    public TrustedSource[] Sources { get; }

    public Replica[] Replicas { get; }

    /// <summary>The client of the first chain's source.</summary>
    public Replica SourceClient { get; }

    /// <summary>The replicas, and the source's client if it is listed.</summary>
    public Replica[] Clients { get; }

    public DrivenOpNode[] OpNodes { get; }

    public Dictionary<Replica, Sidecar> Sidecars { get; }

    public List<Instance> Instances { get; } = [];

    public FleetOperator Operator { get; }

    public HeadOracle Heads { get; }

    public DriverOracle Drivers { get; }

    public TrafficOracle Traffic { get; }

    public ControlOracle Control { get; }

    public ViolationLog Violations { get; }

    public OracleCoverage Coverage { get; } = new();

    public Timeline Timeline { get; }

    /// <summary>Whole seconds since the start.</summary>
    public int Now { get; private set; }

    /// <summary>The second from which no event is active.</summary>
    public int QuietSince { get; }

    /// <summary>Seconds for which all instances have been up, with their stores, and able to reach each other.</summary>
    public int ConnectedFor => Instances.Min(static i => i.ConnectedFor);

    public static DateTimeOffset TimeAt(int second) => Start.AddSeconds(second);

    /// <summary>Returns the client that a host name or an address leads to, or null.</summary>
    public Replica? ClientAt(string host)
    {
        ReadOnlySpan<char> name = host.EndsWith(ConfigFiles.OtherNetwork, StringComparison.Ordinal)
            ? host.AsSpan(0, host.Length - ConfigFiles.OtherNetwork.Length)
            : host;
        foreach (Replica client in Clients)
        {
            string? own = client.Plan.Origin == ReplicaOrigin.Dns ? client.Address?.ToString() : client.Name;
            if (name.SequenceEqual(own)) return client;
        }

        return null;
    }

    public bool Has(ServiceEventKind kind, TrueChain? chain = null) => Find(kind, chain) is not null;

    /// <summary>True while the sequencer produces no valid blocks.</summary>
    public bool IsHalted(TrueChain chain) => Has(ServiceEventKind.Halt, chain) || Has(ServiceEventKind.InvalidBlock, chain);

    /// <summary>Returns the active event of a kind, or null.</summary>
    public ServiceEvent? Find(ServiceEventKind kind, TrueChain? chain = null)
    {
        foreach (ServiceEvent e in Plan.Events)
        {
            if (e.Kind == kind && e.IsActiveAt(Now) && (chain is null || Chains[e.Chain] == chain)) return e;
        }

        return null;
    }

    /// <summary>Runs the plan, and returns the first violation of each rule. An exception ends the run, and is one too.</summary>
    public IReadOnlyList<Violation> Run()
    {
        try
        {
            // The start of each instance takes a second.
            while (Instances.Count < Plan.InstanceCount) Instances.Add(new Instance(this, Instances.Count));
            for (int second = Instances.Count; second <= Plan.Seconds && !MayEnd(); second++) RunSecond(second);
        }
        catch (Exception e)
        {
            Violations.Fail("Exception", e.GetType().Name, $"{e}");
        }

        return Violations.All;
    }

    private bool MayEnd() => Plan.EndsWhenRecovered && _warnings.RecoveredFor >= RecoveredSeconds;

    private void RunSecond(int second)
    {
        RunUntil(second);
        Now = second;
        ApplyEvents();
        foreach (TrueChain chain in Chains) chain.AdvanceL1(Scheduler.Wall);
        foreach (TrustedSource source in Sources) source.OnSecond();
        for (TimeSpan delay = default; delay.TotalSeconds < 1; delay += Plan.Timing.BlockTime)
            Scheduler.AfterAnyway(delay, ProduceBlocks);

        RunUntil(second + 0.4);
        foreach (Replica client in Clients) client.CachedHead = client.Model.Head;
        bool isConnected = !Has(ServiceEventKind.Partition) && Instances.TrueForAll(static i => i.IsListening);
        foreach (Instance instance in Instances)
            instance.ConnectedFor = isConnected && instance.HasWorkingStore ? instance.ConnectedFor + 1 : 0;

        Operator.OnSecond();
        Recording?.Record(this);
        if (Now < QuietSince + SettleSeconds || Now % 5 == 0) Instances.ForEach(static instance => instance.RefreshViews());

        RunUntil(second + 0.9);
        foreach (Sidecar sidecar in Sidecars.Values) sidecar.Poll();
        Timeline.OnSecond();
        CheckGuarantees();
        Coverage.EndSecond(hasFault: Array.Exists(Plan.Events, e => e.IsFault && e.IsActiveAt(Now)));
        SecondEnded?.Invoke();
    }

    private void CheckGuarantees()
    {
        Heads.OnSecond();
        _tags.OnSecond();
        Drivers.OnSecond();
        if (Coverage.ExemptsAllButHeads(Exemption.UnsupportedDeployment, Plan.Deployment == Deployment.Unpaired)) return;

        Traffic.OnSecond();
        Control.OnSecond();
        _alerts.OnSecond();
        _warnings.OnSecond();
        _isolation.OnSecond();
        if (Plan.Deployment == Deployment.Pair) _pair.OnSecond();
    }

    private void RunUntil(double second) => Instances[0].Host.RunOn(TimeSpan.FromSeconds(second) - Scheduler.Now);

    private void ProduceBlocks()
    {
        foreach (TrueChain chain in Chains)
        {
            if (Has(ServiceEventKind.InvalidBlock, chain)) chain.SignInvalidBlock(Scheduler.Wall);
            else if (!Has(ServiceEventKind.Halt, chain)) chain.ProduceUntil(Scheduler.Wall);
        }

        foreach (TrustedSource source in Sources) source.OnGossip();
        foreach (Replica client in Clients)
        {
            client.Model.Bad.UnionWith(client.Chain.Invalid);
            client.RunOpNode();
            if (client.Plan.HasLateOpNode) Scheduler.AfterAnyway(Replica.LateGossip, client.RunOpNode);
        }
    }

    private void Gossip(TrueChain chain, L2BlockRef block)
    {
        if (!Plan.HasGossip || block.Timestamp + GossipAgeMax < (ulong)Scheduler.Wall.ToUnixTimeSeconds()) return;

        foreach (DrivenOpNode node in OpNodes.Where(node => node.Chain == chain)) node.OnGossip(block);
        if (Has(ServiceEventKind.LostGossip, chain) && block.Id.Number % 7 == 0) return;
        if (Has(ServiceEventKind.GossipOutage, chain)) return;

        foreach (Instance instance in Instances)
            Scheduler.AfterAnyway(GossipDelay * (1 + (instance.Index / 10.0)), () => instance.Process?.OnGossip(chain, block));
    }

    private void ApplyEvents()
    {
        foreach (ServiceEvent e in Plan.Events)
        {
            if (e.At == Now) Begin(e);
            if (e.End != Now || e.Seconds == 0) continue;

            Timeline.Add($"{e.Kind} ends");
            if (e is { Kind: ServiceEventKind.SourceLost, Chain: 0, Instance: null }) SourceClient.Start();
        }

        foreach (Replica replica in Replicas) replica.OnSecond();
        foreach (DrivenOpNode node in OpNodes) node.OnSecond();
        foreach (Instance instance in Instances) instance.OnSecond();
    }

    private void Begin(ServiceEvent e)
    {
        Timeline.Add($"{e.Kind} begins");
        RollupBlock oldTip = Chains[e.Chain].Rollup.Tip;
        if (e.Kind == ServiceEventKind.Reorg) Chains[e.Chain].Reorg(depth: 1 + ((ulong)e.Size % 8));
        if (e.Kind == ServiceEventKind.L1Reorg) Chains[e.Chain].ReorgL1();
        if (e.Kind == ServiceEventKind.DeepReorg) Chains[e.Chain].DropBatches(1 + (e.Size % 6));
        if (e.Kind == ServiceEventKind.BranchReturn) Chains[e.Chain].ReturnToReplacedBranch();
        if (e.IsReorg || e.Kind == ServiceEventKind.InvalidBlock)
            Heads.OnReorg(Chains[e.Chain], forkPoint: oldTip.CommonAncestor(Chains[e.Chain].Rollup.Tip).Ref.Id.Number);
        if (e is { Kind: ServiceEventKind.SourceLost, Chain: 0, Instance: null }) SourceClient.Stop(lostBlocks: 0);
    }
}
