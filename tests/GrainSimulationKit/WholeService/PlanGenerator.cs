using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.SimulationKit.Fleet;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Draws the setup, the faults and the operator's work of a seed independently, so that they overlap.</summary>
internal sealed class PlanGenerator
{
    private const int FirstEventAt = 60;

    /// <summary>The events of the whole service. Each other preset has its own list.</summary>
    private static readonly ServiceEventKind[] ServiceKinds =
    [
        Halt, ServiceEventKind.Reorg, L1Reorg, SourceLost, StoreOutage, FlakyStore, Kill, Partition, LostActivation,
        DuplicateActivation, DnsOutage, SlowClient, Crash, Restore, DeadOpNode, EngineLost, PortClosed, PortFailing, PortHanging,
        WrongToken, ListedTwice, ChainDataLost, BrokenRollup,
        .. Enum.GetValues<ServiceEventKind>().Where(static kind => kind >= Pause),
    ];

    private readonly Random _random;

    private PlanGenerator(int seed) => _random = new Random(seed);

    public static ServicePlan FromSeed(int seed, Preset preset = Preset.Service)
    {
        PlanGenerator generator = new(seed);
        ServicePlan plan = preset == Preset.Service
            ? generator.AddEvents(generator.DrawSetup())
            : new PresetPlans(generator._random).Draw(preset);
        plan = new SourceGenerator(seed).AddTo(plan);
        if (preset == Preset.Service) plan = new RecurringFaultGenerator(seed).AddTo(plan);
        return plan with { Seed = seed, Preset = preset, Events = [.. plan.Events.OrderBy(static e => e.At)] };
    }

    private ServicePlan DrawSetup()
    {
        string?[] drivers = [NodeSetup.Observe, null, NodeSetup.SoleDriver];
        if (OneIn(2)) drivers = [Pick(drivers)];

        ReplicaPlan? pod = OneIn(2) ? DrawReplica(drivers) with { Origin = ReplicaOrigin.Dns } : null;
        List<ReplicaPlan> replicas = [];
        for (int count = _random.Next(2, 5); count > 0; count--)
            replicas.Add(pod is not null && !OneIn(4) ? pod : DrawReplica(drivers));
        if (OneIn(5)) replicas.AddRange(DrawReplica(drivers) with { Chain = 1 }, DrawReplica(drivers) with { Chain = 1 });

        Deployment deployment = Pick([Deployment.Standalone, Deployment.Pair, Deployment.Pair, Deployment.Cluster]);
        return new ServicePlan([.. replicas], Events: [])
        {
            Deployment = deployment,
            HasGossip = !OneIn(4),
            HasSidecars = OneIn(2),
            ListsSource = OneIn(3),
            HasPodNames = OneIn(2),
            HasTwoNetworks = deployment == Deployment.Pair && OneIn(4),
        };
    }

    private ReplicaPlan DrawReplica(string?[] drivers)
    {
        string? driver = Pick(drivers);
        bool hasRpc = !OneIn(4);
        return new ReplicaPlan(driver, hasRpc, OneIn(3) ? ClientKind.Geth : ClientKind.Reth)
        {
            Origin = OneIn(3) ? ReplicaOrigin.Command : ReplicaOrigin.File,
            HasOnlyRpc = hasRpc && driver == NodeSetup.Observe && OneIn(2),
            IsCached = OneIn(4),
        };
    }

    /// <remarks>
    /// Most seeds use only a few kinds of events (swarm testing), so that rare combinations recur within a run. Some have no
    /// faults, because only planned work by itself must open no warning.
    /// </remarks>
    private ServicePlan AddEvents(ServicePlan setup)
    {
        ServiceEventKind[] kinds = [.. ServiceKinds.Where(kind => IsPossible(kind, setup))];
        _random.Shuffle(kinds);
        int variety = OneIn(3) ? kinds.Length : _random.Next(1, 4);
        ServiceEventKind[] faults = [.. kinds.Where(static kind => kind < Pause).Take(variety)];
        ServiceEventKind[] work = [.. kinds.Where(static kind => kind >= Pause).Take(variety)];
        List<ServiceEvent> events = [];
        for (int count = OneIn(4) ? 0 : _random.Next(1, 8); count > 0; count--)
            events.Add(DrawEvent(Pick(faults), setup, events));
        for (int count = _random.Next(0, 7); count > 0; count--) events.Add(DrawEvent(Pick(work), setup, events));
        return setup with { Events = [.. events] };
    }

    /// <remarks>Half of the events follow the start or the end of an earlier one within seconds, on the same replica.</remarks>
    private ServiceEvent DrawEvent(ServiceEventKind kind, ServicePlan setup, List<ServiceEvent> earlier)
    {
        int seconds = kind switch
        {
            ServiceEventKind.Reorg or L1Reorg or LostActivation or DuplicateActivation => 0,
            Kill or GracefulRestart => _random.Next(2, OneIn(2) ? 20 : 200),
            Maintenance => _random.Next(90, 200),
            RollingRestart => _random.Next(200, 500),
            ReplacePod or RotateSecret => _random.Next(30, 120),
            _ => _random.Next(5, 300),
        };
        int at = _random.Next(FirstEventAt, setup.QuietAt - seconds);
        int replica = Pick([.. Enumerable.Range(0, setup.Replicas.Length).Where(i => CanTarget(kind, setup.Replicas[i]))]);
        if (earlier.Count > 0 && OneIn(2))
        {
            ServiceEvent other = earlier[_random.Next(earlier.Count)];
            at = Math.Min((OneIn(2) ? other.At : other.End) + _random.Next(15), setup.QuietAt - seconds);
            if (other.Replica is { } same && CanTarget(kind, setup.Replicas[same])) replica = same;
        }

        ServiceEvent e = new(at, kind, seconds, Size: _random.Next(1_000));
        bool targetsAll = OneIn(4) && kind is <= Drain and not ListedTwice;
        return e with
        {
            Chain = setup.Replicas[replica].Chain,
            Replica = e.TargetsReplica && !targetsAll ? replica : null,
            Instance = e.TargetsInstance && setup.InstanceCount > 1 && !OneIn(4) ? _random.Next(setup.InstanceCount) : null,
        };
    }

    private static bool IsPossible(ServiceEventKind kind, ServicePlan setup) => kind switch
    {
        Partition => setup.Deployment == Deployment.Pair,
        LostActivation or DuplicateActivation => setup.Deployment == Deployment.Cluster,
        ChainDataLost or BrokenRollup => setup.ChainCount > 1,
        WrongToken => setup.HasSidecars,
        _ => setup.Replicas.Any(replica => CanTarget(kind, replica)),
    };

    private static bool CanTarget(ServiceEventKind kind, ReplicaPlan replica) => kind switch
    {
        DnsOutage or ReplacePod => replica.Origin == ReplicaOrigin.Dns,
        RemoveNode => replica.Origin != ReplicaOrigin.Dns,
        ListedTwice => replica is { Origin: not ReplicaOrigin.Dns, Driver: NodeSetup.Observe },
        DeadOpNode => replica.HasOpNode,
        _ => true,
    };

    private bool OneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(T[] values) => values[_random.Next(values.Length)];
}
