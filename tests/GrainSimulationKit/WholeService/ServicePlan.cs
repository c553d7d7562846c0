using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

internal enum Deployment
{
    Standalone,
    Pair,

    /// <summary>One grain directory whose activations can be lost or duplicated. Membership is not simulated.</summary>
    Cluster,

    /// <summary>Two instances that do not know of each other. The guarantees except G1 do not cover them.</summary>
    Unpaired,
}

/// <summary>The setup and the events of one run of the whole service.</summary>
internal sealed record ServicePlan(ReplicaPlan[] Replicas, ServiceEvent[] Events)
{
    public int Seed { get; init; }

    public Preset Preset { get; init; }

    /// <summary>All drawn events have ended after this many seconds.</summary>
    public int QuietAt { get; init; } = 600;

    public int Seconds { get; init; } = 1_800;

    /// <summary>True to end the run once it has recovered from its events, which skips most checks of finality.</summary>
    public bool EndsWhenRecovered { get; init; }

    public ChainTiming Timing { get; init; } = ChainTiming.Mainnet;

    /// <summary>The op-nodes of the first chain to which OpSync sends blocks. They take no user traffic.</summary>
    public OpNodeKind[] OpNodes { get; init; } = [];

    /// <summary>The trusted sources. Each instance has at least one.</summary>
    public SourcePlan[] Sources { get; init; } = [new()];

    public Deployment Deployment { get; init; }

    public bool HasGossip { get; init; } = true;

    /// <summary>True if each replica has a sidecar, whose readiness a second load balancer follows.</summary>
    public bool HasSidecars { get; init; }

    /// <summary>True if the source's op-node and client are observed nodes, as in the file that <c>init</c> writes.</summary>
    public bool ListsSource { get; init; }

    /// <summary>True if discovered replicas are named after their pods, and false if after their addresses.</summary>
    public bool HasPodNames { get; init; }

    /// <summary>True if the second instance of a pair reaches the replicas of its file by other addresses.</summary>
    public bool HasTwoNetworks { get; init; }

    /// <summary>False if the instances of a pair only read each other's node lists, as two clusters do.</summary>
    public bool HasHeartbeats { get; init; } = true;

    public Sabotage Sabotage { get; init; }

    public int ChainCount => Replicas.Max(static r => r.Chain) + 1;

    public int InstanceCount => Deployment is Deployment.Pair or Deployment.Unpaired ? 2 : 1;

    /// <summary>Omits a kind of event, so that a seed has the plan with which it once found a fault.</summary>
    public ServicePlan Without(ServiceEventKind kind) => this with { Events = Array.FindAll(Events, e => e.Kind != kind) };

    /// <summary>True if an event targets a replica. An edit of one discovered replica applies to all of them.</summary>
    public bool Affects(ServiceEvent e, int replica)
    {
        if (!e.TargetsReplica) return false;
        if (e.Replica is not { } target) return Replicas[replica].Chain == e.Chain;

        bool isSameEntry = Replicas[target].Origin == ReplicaOrigin.Dns && Replicas[replica].Origin == ReplicaOrigin.Dns;
        return target == replica || (e.IsEdit && isSameEntry);
    }

    public override string ToString() => string.Join('\n', (IEnumerable<string>)[
        $"  {Deployment}; gossip: {HasGossip}, sidecars: {HasSidecars}, source listed: {ListsSource}, "
            + $"pod names: {HasPodNames}, two networks: {HasTwoNetworks}, heartbeats: {HasHeartbeats}",
        $"  {Timing.BlockMilliseconds} ms blocks; op-nodes: [{string.Join(", ", OpNodes)}]",
        .. Sources.Select(static (source, index) => $"  source {index}: {source}"),
        .. Replicas.Select(static (replica, index) => $"  replica {index}: {replica}"),
        .. Events.Select(static e => $"  {e}"),
    ]);
}
