using OpSync.Contracts.Nodes;
using OpSync.SimulationKit.Fleet;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Draws the plans of the presets that concentrate on how nodes are driven.</summary>
internal sealed class PresetPlans(Random random)
{
    /// <summary>The fewest states that op-reth keeps, as in the recordings.</summary>
    private const ulong StatesMin = 64;

    /// <summary>On a devnet, OpSync has a finalized head by this second.</summary>
    private const int FinalizedAt = 150;

    private const int QuietAt = FinalizedAt + 150;

    private static readonly string[] HeldHeads = ["safe", "finalized", $"{ReplicaPlan.HeadDelaySeconds / 60}m"];

    /// <summary>One client of each kind, which only OpSync drives.</summary>
    public static ServicePlan OutageSetup(params ServiceEvent[] events) =>
        new([.. Enum.GetValues<ClientKind>().Select(static kind => new ReplicaPlan(NodeSetup.SoleDriver, Client: kind))], events)
        {
            Deployment = Deployment.Cluster,
            Timing = ChainTiming.Devnet(1_000),
            QuietAt = QuietAt,
            Seconds = QuietAt + 120,
        };

    public ServicePlan Draw(Preset preset) => preset switch
    {
        Preset.Nodes => DrawNodes(),
        Preset.Fleet => DrawFleet(),
        Preset.Drivers => DrawDrivers(),
        Preset.Pair => DrawPair(),
        _ => DrawOutage(),
    };

    private ServicePlan DrawNodes()
    {
        ReplicaPlan[] clients = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => DrawClient(hasOpNode: OneIn(5)))];
        ServicePlan setup = new(clients, []) { Timing = DrawTiming(), QuietAt = QuietAt, Seconds = QuietAt + 480 };
        List<ServiceEvent> events = DrawEvents(
            setup, ServiceEventKind.Reorg, L1Reorg, DeepReorg, InvalidBlock, SourceLost, Kill, UncleanCrash, FalseRejection,
            DeadOpNode);
        for (int replica = 0; replica < clients.Length; replica++)
        {
            if (!OneIn(3)) events.Add(new ServiceEvent(0, OldDatabase, 0, replica, OneIn(2) ? 999 : random.Next(1_000)));
            if (OneIn(4)) events.Add(new ServiceEvent(0, DeadDatabase, 0, replica, random.Next(1_000)));
        }

        return setup with { Events = [.. events] };
    }

    private ServicePlan DrawFleet()
    {
        ChainTiming timing = DrawTiming();
        int opNodes = timing.BlockMilliseconds < 1_000 ? 0 : random.Next(3);   // op-node is not used with 200 ms blocks
        ReplicaPlan[] clients = [.. Enumerable.Range(0, random.Next(2, 4)).Select(_ => DrawClient(hasOpNode: false))];
        ServicePlan setup = new(clients, [])
        {
            OpNodes = [.. Enumerable.Range(0, opNodes).Select(_ => OneIn(3) ? OpNodeKind.Base : OpNodeKind.OpNode)],
            Timing = timing,
            QuietAt = QuietAt,
            Seconds = QuietAt + 120,
        };
        List<ServiceEvent> events = DrawEvents(
            setup, ServiceEventKind.Reorg, L1Reorg, BranchReturn, OpNodeRestart, Kill, Crash, Reindex, Prune, MissedHardfork);
        return setup with { Events = [.. events] };
    }

    /// <remarks>OpSync takes over later each time that a driver flaps, so the op-node's outages are far apart.</remarks>
    private ServicePlan DrawDrivers()
    {
        bool hasOpNode = OneIn(2);
        ReplicaPlan client = new(Driver: null) { HasOpNode = hasOpNode, HasLateOpNode = hasOpNode && OneIn(2) };
        ServicePlan setup = new([client], [])
        {
            Deployment = hasOpNode && OneIn(2) ? Deployment.Standalone : Deployment.Unpaired,
            Timing = hasOpNode ? ChainTiming.Mainnet : DrawTiming(),
            Seconds = hasOpNode ? 1_600 : 720,
        };
        List<ServiceEvent> events = [];
        for (int at = 30; at < setup.Seconds - 200; at = events[^1].End + (hasOpNode ? 660 : random.Next(60, 200)))
        {
            events.Add(hasOpNode
                ? new ServiceEvent(at, DeadOpNode, random.Next(1, 90), Replica: 0)
                : new ServiceEvent(at, Kill, random.Next(1, 90)) { Instance = random.Next(setup.InstanceCount) });
        }

        return setup with { Events = [.. events] };
    }

    private ServicePlan DrawOutage()
    {
        ServiceEvent outage = new(
            FinalizedAt + 20, Pick(StoreOutage, StoreHung, DiskFull, HeadGrainDown, SiloIsolated), random.Next(15, 90));
        ServicePlan setup = OutageSetup();
        if (OneIn(3)) setup = setup with { Replicas = [.. setup.Replicas.Select(static r => r with { Driver = null })] };

        ServiceEventKind[] kinds = [ServiceEventKind.Reorg, InvalidBlock, LostGossip, Crash, Pause];
        IEnumerable<ServiceEvent> others = kinds.Where(_ => OneIn(3))
            .Select(kind => DrawEvent(setup, kind, at: random.Next(FinalizedAt, outage.End + 5)));
        return setup with { Events = [outage, .. others] };
    }

    private ServicePlan DrawPair()
    {
        ReplicaPlan[] clients = OneIn(3) ? [DrawPairedClient(), DrawFurtherClient()] : [DrawPairedClient()];
        ServicePlan setup = new(clients, [])
        {
            Deployment = Deployment.Pair,
            HasGossip = !OneIn(4),
            HasHeartbeats = !OneIn(8),
            Timing = ChainTiming.Devnet(OneIn(30) ? 200 : Pick<ulong>(1_000, 2_000, 2_000)),
        };
        List<ServiceEvent> events = DrawEvents(
            setup, Kill, Kill, GracefulRestart, Partition, Partition, ClockJump, SlowLink, SlowUpload, BusyClient, SlowClient,
            EngineLost, Crash, Restore, DeadOpNode, SourceLost, StoreOutage, LostGossip, Halt, ServiceEventKind.Reorg, Pause);
        events.RemoveAll(e => e.Kind == DeadOpNode && !clients[e.Replica!.Value].HasOpNode);
        events = [.. events.Select(VaryForPair)];

        // Without a proof, the first finalized head takes most of a run, so only some runs wait for it.
        int skipped = OneIn(4) || events is [] ? 0 : events[0].At * 2 / 3;
        events = [.. events.Select(e => e with { At = Math.Max(5, e.At - skipped) })];
        int quietAt = events.Select(static e => e.End).Append(60).Max();
        return setup with { Events = [.. events], QuietAt = quietAt, Seconds = quietAt + 120 };
    }

    /// <remarks>A canary has the sole driver's setting while its op-node still runs.</remarks>
    private ReplicaPlan DrawPairedClient()
    {
        ReplicaPlan client = DrawClient(hasOpNode: OneIn(3)) with { HasRpc = OneIn(2), SkipsStartCheck = OneIn(4) };
        return client with { Driver = OneIn(6) ? NodeSetup.SoleDriver : client.Driver };
    }

    private ReplicaPlan DrawFurtherClient() => random.Next(6) switch
    {
        0 => DrawPairedClient() with { HasOpNode = true, Driver = Pick(NodeSetup.Observe, NodeSetup.Supernode) },
        1 or 2 => DrawPairedClient() with { HasOpNode = false, Head = Pick(HeldHeads) },
        _ => DrawPairedClient(),
    };

    /// <summary>Limits most events to one instance, and lets some outlast a takeover by minutes.</summary>
    private ServiceEvent VaryForPair(ServiceEvent e)
    {
        bool isOneSided = e.Kind == Partition ? OneIn(2) : e.TargetsInstance && !OneIn(5);
        return e with
        {
            Instance = isOneSided ? random.Next(2) : null,
            Seconds = OneIn(2) ? e.Seconds : Math.Min(8 * e.Seconds, QuietAt - e.At),
        };
    }

    private ChainTiming DrawTiming() => ChainTiming.Devnet(Pick<ulong>(200, 1_000, 2_000));

    private ReplicaPlan DrawClient(bool hasOpNode)
    {
        ClientKind kind = Pick(ClientKind.Reth, ClientKind.Reth, ClientKind.Geth, ClientKind.Nethermind);
        return new ReplicaPlan(hasOpNode || OneIn(2) ? null : NodeSetup.SoleDriver, Client: kind)
        {
            HasOpNode = hasOpNode,
            HasPeers = OneIn(2),
            SyncMode = OneIn(4) ? NodeSyncMode.ExecutionLayer : NodeSyncMode.ConsensusLayer,
            KeepsStates = kind == ClientKind.Reth && OneIn(3) ? StatesMin : null,
        };
    }

    /// <remarks>Most events follow the previous one within seconds, so that they overlap.</remarks>
    private List<ServiceEvent> DrawEvents(ServicePlan setup, params ServiceEventKind[] kinds)
    {
        List<ServiceEvent> events = [];
        int at = random.Next(5, FinalizedAt + 30);
        for (int count = random.Next(1, 12); count > 0 && at < QuietAt; count--)
        {
            ServiceEvent e = DrawEvent(setup, Pick(kinds), at);
            bool needsReth = e.Kind is Reindex or Prune;
            if (!needsReth || setup.Replicas[e.Replica!.Value].Client == ClientKind.Reth) events.Add(e);
            at += OneIn(4) ? random.Next(60) : random.Next(5);
        }

        return events;
    }

    private ServiceEvent DrawEvent(ServicePlan setup, ServiceEventKind kind, int at)
    {
        int seconds = kind switch
        {
            ServiceEventKind.Reorg or L1Reorg or DeepReorg or BranchReturn or Prune => 0,
            FalseRejection or MissedHardfork => random.Next(10, 150),
            SourceLost or DeadOpNode or Reindex => random.Next(5, 60),
            _ => random.Next(1, 20),
        };
        ServiceEvent e = new(at, kind, Math.Min(seconds, QuietAt - at), Size: random.Next(1_000));
        return e with { Replica = e.TargetsReplica ? random.Next(setup.Replicas.Length) : null };
    }

    private bool OneIn(int count) => random.Next(count) == 0;

    private T Pick<T>(params T[] values) => values[random.Next(values.Length)];
}
