using OpSync.Contracts.Nodes;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation.WholeService;

/// <summary>A fault, or a piece of an operator's work.</summary>
internal enum ServiceEventKind
{
    /// <summary>The sequencer stops, and afterward produces the missed blocks quickly.</summary>
    Halt,

    /// <summary>The sequencer replaces its latest unsafe blocks.</summary>
    Reorg,

    /// <summary>L1 drops the latest batch, and the sequencer replaces its blocks.</summary>
    L1Reorg,

    SourceLost,
    StoreOutage,

    /// <summary>OpSync is killed, and started again later.</summary>
    ServiceRestart,

    /// <summary>A client takes 4 s per block.</summary>
    SlowClient,

    Crash,

    /// <summary>A client is stopped, and starts from an older snapshot.</summary>
    Restore,

    DeadOpNode,

    /// <summary>OpSync's calls to the Engine API time out. Users and the op-node still reach the client.</summary>
    EngineLost,

    PortClosed,

    /// <summary>The port that users call returns 502.</summary>
    PortFailing,

    PortHanging,
    Pause,
    Drain,

    /// <summary>The operator drains or pauses a replica, stops it, starts it, and returns it to service.</summary>
    Maintenance,

    RollingRestart,
}

/// <param name="At">Seconds from the start.</param>
/// <param name="Replica">Index of the affected replica; null for all.</param>
/// <param name="Size">A number from 0 to 999 that selects a depth or a variant.</param>
internal sealed record ServiceEvent(int At, ServiceEventKind Kind, int Seconds, int? Replica = null, int Size = 0)
{
    public int End => At + Seconds;

    public bool Affects(int replica) => Replica is null || Replica == replica;

    public override string ToString()
    {
        bool hasTarget = Kind is >= ServiceEventKind.SlowClient and < ServiceEventKind.RollingRestart;
        string target = hasTarget ? $" of {(Replica is { } index ? $"replica-{index}" : "all replicas")}" : "";
        return $"{At,4} to {End,4} s  {Kind}{target}, size {Size}";
    }
}

/// <param name="Driver">The <c>driver</c> setting. Only with <c>opsync</c> does the client have no op-node.</param>
/// <param name="HasRpc">True if the <c>rpc</c> setting names the port that users call.</param>
internal sealed record ReplicaPlan(string? Driver, bool HasRpc = true, ClientKind Client = ClientKind.Reth)
{
    /// <summary>True for an observed client whose Engine API is not configured.</summary>
    public bool HasOnlyRpc { get; init; }

    /// <summary>True if a proxy in front of the port caches the latest block for a second.</summary>
    public bool IsCached { get; init; }
}

/// <summary>The setup and the events of one run of the whole service.</summary>
internal sealed record ServicePlan(ReplicaPlan[] Replicas, ServiceEvent[] Events)
{
    /// <summary>All events have ended after this many seconds.</summary>
    public const int QuietAt = 600;

    private const int FirstEventAt = 60;

    public int Seed { get; init; }

    public int Seconds { get; init; } = QuietAt + 1_200;

    public bool HasGossip { get; init; } = true;

    /// <summary>True if the source's op-node and client are observed nodes, as in the file that <c>init</c> writes.</summary>
    public bool ListsSource { get; init; }

    /// <summary>Draws the setup, the faults and the operator's work independently, so that they overlap.</summary>
    public static ServicePlan FromSeed(int seed)
    {
        Random random = new(seed);
        string?[] drivers = [NodeSetup.Observe, null, NodeSetup.SoleDriver];
        if (random.Next(2) == 0) drivers = [drivers[random.Next(drivers.Length)]];

        ReplicaPlan[] replicas = [.. Enumerable.Range(0, random.Next(2, 5)).Select(_ => DrawReplica(random, drivers))];
        IEnumerable<ServiceEvent> faults = Draw(random.Next(0, 7), ServiceEventKind.Halt, ServiceEventKind.PortHanging);
        IEnumerable<ServiceEvent> work = Draw(random.Next(0, 4), ServiceEventKind.Pause, ServiceEventKind.RollingRestart);
        return new ServicePlan(replicas, [.. faults.Concat(work).OrderBy(static e => e.At)])
        {
            Seed = seed,
            HasGossip = random.Next(4) > 0,
            ListsSource = random.Next(2) == 0,
        };

        IEnumerable<ServiceEvent> Draw(int count, ServiceEventKind first, ServiceEventKind last)
        {
            for (int i = 0; i < count; i++)
            {
                ServiceEventKind kind = (ServiceEventKind)random.Next((int)first, (int)last + 1);
                int seconds = kind switch
                {
                    ServiceEventKind.Reorg or ServiceEventKind.L1Reorg => 0,
                    ServiceEventKind.ServiceRestart => random.Next(1, 60),
                    ServiceEventKind.Maintenance => random.Next(90, 200),
                    ServiceEventKind.RollingRestart => random.Next(200, 500),
                    _ => random.Next(5, 300),
                };
                int? replica = random.Next(4) == 0 && kind != ServiceEventKind.Maintenance ? null : random.Next(replicas.Length);
                yield return new ServiceEvent(
                    random.Next(FirstEventAt, QuietAt - seconds), kind, seconds, replica, random.Next(1_000));
            }
        }
    }

    public override string ToString() => string.Join('\n', (IEnumerable<string>)[
        $"  gossip: {HasGossip}, source listed as nodes: {ListsSource}",
        .. Replicas.Select(static (replica, index) => $"  replica-{index}: {replica}"),
        .. Events.Select(static e => $"  {e}"),
    ]);

    private static ReplicaPlan DrawReplica(Random random, string?[] drivers)
    {
        string? driver = drivers[random.Next(drivers.Length)];
        bool hasRpc = random.Next(4) > 0;
        return new ReplicaPlan(driver, hasRpc, random.Next(3) == 0 ? ClientKind.Geth : ClientKind.Reth)
        {
            HasOnlyRpc = hasRpc && driver == NodeSetup.Observe && random.Next(2) == 0,
            IsCached = random.Next(4) == 0,
        };
    }
}
