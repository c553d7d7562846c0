using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>The whole service with its replicas, load balancers and an operator, checked against the guarantees.</summary>
public sealed class WholeServiceTests
{
    private static readonly ReplicaPlan Observed = new(NodeSetup.Observe), Driven = new(NodeSetup.SoleDriver);
    private static readonly ReplicaPlan Added = Driven with { Origin = ReplicaOrigin.Command };
    private static readonly ReplicaPlan Pod = new(Driver: null) { Origin = ReplicaOrigin.Dns };
    private static readonly ReplicaPlan DrivenPod = Driven with { Origin = ReplicaOrigin.Dns, HasRpc = false };

    /// <summary>Combinations that once broke a guarantee. They are explicit, because a seed's meaning changes.</summary>
    private static readonly Dictionary<string, ServicePlan> Regressions = new()
    {
        ["reorg of all observed replicas"] = Short(
            [Observed, Observed], new ServiceEvent(130, ServiceEventKind.Reorg, 0, Size: 1)),
        ["observed replica that follows a reorg during a store outage"] = Pair(
            [new(Driver: null), Observed], new ServiceEvent(129, ServiceEventKind.Reorg, 0, Size: 285),
            new ServiceEvent(154, StoreOutage, 140) { Instance = 0 }) with
        {
            HasGossip = false,
        },
        ["stall beside the source"] = Short([Driven, Driven], new ServiceEvent(60, Pause, 120)) with { ListsSource = true },
        ["restart of the last replica"] = Short(
            [Driven, Driven], new ServiceEvent(50, Drain, 200, Replica: 1), new ServiceEvent(60, RollingRestart, 150)) with
        {
            ListsSource = true,
        },
        ["restart of the last replica of a halted chain"] = Short(
            [Driven, Driven], new ServiceEvent(40, Halt, 250), new ServiceEvent(50, Crash, 240, Replica: 1),
            new ServiceEvent(100, RollingRestart, 150)),
        ["rolling restart through a store outage"] = Short(
            [new(Driver: null), Driven], new ServiceEvent(60, RollingRestart, 200), new ServiceEvent(64, StoreOutage, 50)) with
        {
            HasGossip = false,
        },
        ["rolling restart that cannot store its start, and is then refused"] = Short(
            [new(Driver: null), new(Driver: null), Added with { Driver = null, HasOpNode = true }],
            new ServiceEvent(31, StoreOutage, 115), new ServiceEvent(101, RollingRestart, 150),
            new ServiceEvent(124, ObserveService, 38)),
        ["lost Engine API beside a stale replica"] = Short(
            [new(Driver: null), Driven], new ServiceEvent(30, Pause, 220, Replica: 1), new ServiceEvent(100, EngineLost, 140, 0)),
        ["stale sidecar beside a current replica that OpSync cannot reach"] = Short(
            [Observed with { HasRpc = false }, Driven], new ServiceEvent(60, EngineLost, 150)) with
        {
            HasSidecars = true,
        },
        ["rotated token of the sidecars"] = Short([Driven, Driven], new ServiceEvent(60, WrongToken, 200)) with
        {
            HasSidecars = true,
        },
        ["op-node in a crash loop"] = new(
            [new(Driver: null), Driven], [.. RecurringFaultGenerator.CrashLoop(0, 30, 600, downSeconds: 55, upSeconds: 15)])
        {
            Seconds = 620,
        },
        ["failing port"] = Short([Driven, Driven], new ServiceEvent(60, PortFailing, 120, Replica: 0)),
        ["all ports hanging"] = Short([Driven, Driven], new ServiceEvent(60, PortHanging, 120)),
        ["slow client"] = Short([Driven, Driven], new ServiceEvent(60, SlowClient, 150, Replica: 0)),
        ["restart of a drained replica"] = Short([Driven, Driven], new ServiceEvent(60, Maintenance, 150, 0, Size: 1)),
        ["restart of a paused replica"] = Short([Observed, Observed], new ServiceEvent(60, Maintenance, 150, 0, Size: 0)),
        ["catch-up behind a cache"] = new([Driven with { IsCached = true }, Driven], [new(60, Restore, 20, 0, Size: 900)]),
        ["observe mode on the standby"] = Pair([Added, Driven], new ServiceEvent(60, ObserveService, 60) { Instance = 1 }),
        ["pause while the other instance is stopped"] = Pair(
            [Driven, Driven], new ServiceEvent(60, GracefulRestart, 60) { Instance = 1 }, new ServiceEvent(70, Pause, 150, 0),
            new ServiceEvent(90, GracefulRestart, 60) { Instance = 0 }),
        ["commands undone on an instance that has missed them"] = Pair(
            [Added, Driven], new ServiceEvent(40, GracefulRestart, 60) { Instance = 1 }, new ServiceEvent(50, RemoveNode, 80, 0),
            new ServiceEvent(50, Drain, 80, 1), new ServiceEvent(90, GracefulRestart, 70) { Instance = 0 }),
        ["command just before a stop, undone on the other instance"] = Pair(
            [Added, Driven], new ServiceEvent(40, Kill, 60) { Instance = 1 }, new ServiceEvent(90, RemoveNode, 40, 0),
            new ServiceEvent(90, Drain, 40, 1), new ServiceEvent(91, Kill, 70) { Instance = 0 }),
        ["both instances begin to drive lagging clients"] = Pair(
            [Driven, Driven], new ServiceEvent(0, OldDatabase, 0, Size: 899), new ServiceEvent(2, Crash, 298)) with
        {
            Timing = ChainTiming.Devnet(2_000),
            Seconds = 400,
        },
        ["both instances begin to drive a slow client"] = Pair(
            [Driven, Driven], new ServiceEvent(20, ObserveNode, 170, 0), new ServiceEvent(150, SlowClient, 150, 0)),
        ["both instances leave observe mode at once"] = Pair(
            [Added, Driven with { HasRpc = false, IsCached = true }], new ServiceEvent(406, ObserveService, 194),
            new ServiceEvent(436, ObserveService, 162) { Instance = 0 },
            new ServiceEvent(544, ObserveService, 5) { Instance = 1 }) with
        {
            Seed = 33_066,
            Seconds = 800,
        },
        ["both instances begin to drive after a rotated secret"] = Pair(
            [Driven, Driven], new ServiceEvent(211, ObserveNode, 281, 0), new ServiceEvent(492, RotateSecret, 103, 0)) with
        {
            Seed = 54_874,
            Seconds = 660,
        },
        ["takeover during a slow reorg of a halted chain"] = Pair(
            [Driven, Driven], new ServiceEvent(10, GracefulRestart, 15) { Instance = 1 }, new ServiceEvent(96, Halt, 200),
            new ServiceEvent(105, L1Reorg, 0)),
        ["halt just after a takeover from an instance without blocks"] = Pair(
            [Driven, Driven], new ServiceEvent(10, GracefulRestart, 15) { Instance = 1 },
            new ServiceEvent(70, StoreOutage, 220) { Instance = 0 }, new ServiceEvent(73, Halt, 200)) with
        {
            HasGossip = false,
        },
        ["source lost by the driving instance"] = Pair(
            [Driven, Driven], new ServiceEvent(10, GracefulRestart, 15) { Instance = 1 },
            new ServiceEvent(70, SourceLost, 225) { Instance = 0 }),
        ["store lost by the driving instance"] = Pair(
            [Driven, Driven], new ServiceEvent(10, GracefulRestart, 15) { Instance = 0 },
            new ServiceEvent(70, StoreOutage, 225) { Instance = 1 }),
        ["reorg that an instance without its source cannot follow"] = Pair(
            [Driven with { Client = ClientKind.Geth }, Driven], new ServiceEvent(149, SourceLost, 200) { Instance = 0 },
            new ServiceEvent(207, L1Reorg, 0)) with
        {
            Seconds = 340,
        },
        ["reorg that an isolated instance cannot follow"] = Pair(
            [Driven, Driven], new ServiceEvent(149, SourceLost, 200) { Instance = 0 }, new ServiceEvent(149, Partition, 200),
            new ServiceEvent(207, L1Reorg, 0)) with
        {
            Seconds = 340,
        },
        ["reorg that an instance with a full disk cannot follow"] = Pair(
            [Driven, Driven], new ServiceEvent(149, DiskFull, 200) { Instance = 0 }, new ServiceEvent(207, L1Reorg, 0)) with
        {
            Seconds = 340,
        },
        ["halt above a gap in the stored chain"] = Pair(
            [new(Driver: null), Driven], new ServiceEvent(171, SourceLost, 295) { Instance = 1 },
            new ServiceEvent(225, EngineLost, 123, 0) { Instance = 1 }, new ServiceEvent(248, L1Reorg, 0),
            new ServiceEvent(301, Halt, 230), new ServiceEvent(355, Kill, 9) { Instance = 1 }) with
        {
            Seconds = 390,
        },
        ["observe mode reverted beside a duplicate activation in a store outage"] = Short(
            [new(Driver: null), Driven], new ServiceEvent(73, StoreOutage, 127), new ServiceEvent(81, ObserveNode, 30, 0),
            new ServiceEvent(120, DuplicateActivation, 0)) with
        {
            Deployment = Deployment.Cluster,
        },
        ["finality passes a reorg while the Engine API is lost"] = Short(
            [Driven, Driven], new ServiceEvent(94, EngineLost, 280), new ServiceEvent(94, L1Reorg, 0)) with
        {
            Timing = ChainTiming.Devnet(2_000),
        },
        ["restart after finality has passed a reorg of all replicas"] = Short(
            [Observed, Observed], new ServiceEvent(94, DeadOpNode, 280), new ServiceEvent(94, L1Reorg, 0),
            new ServiceEvent(260, Kill, 5)) with
        {
            Timing = ChainTiming.Devnet(2_000),
        },
        ["commands undone on an instance that could not store them"] = Pair(
            [Added, Driven], new ServiceEvent(40, StoreOutage, 81) { Instance = 1 }, new ServiceEvent(50, Pause, 60, 1),
            new ServiceEvent(50, Drain, 60, 1), new ServiceEvent(50, ObserveNode, 60, 0),
            new ServiceEvent(70, GracefulRestart, 60) { Instance = 0 }),
        ["fault of a drained pod before the health monitor moves"] = Short(
            [Pod, Driven], new ServiceEvent(40, Drain, 20, 0), new ServiceEvent(70, EngineLost, 200, 0),
            new ServiceEvent(140, LostActivation, 0, 1, Size: 2)) with
        {
            Deployment = Deployment.Cluster,
        },
        ["pause with a reason in a pair"] = Pair([Driven, Driven], new ServiceEvent(60, Pause, 120, Replica: 1)),
        ["pair in two networks"] = Pair([Driven, Driven]) with { HasTwoNetworks = true },
        ["replaced pod of a pair in two networks"] = Pair([Pod, Driven], new ServiceEvent(147, ReplacePod, 31, 0)) with
        {
            HasTwoNetworks = true,
        },
        ["replaced pod of which only the RPC port responds"] = Short(
            [Pod, Driven], new ServiceEvent(30, ReplacePod, 31, 0), new ServiceEvent(31, EngineLost, 260, 0)),
        ["replaced pods without a known head, of which only the RPC ports respond"] = Short(
            [DrivenPod with { HasRpc = true }, DrivenPod with { HasRpc = true }], new ServiceEvent(41, EngineLost, 200),
            new ServiceEvent(41, ReplacePod, 91, 0, Size: 1), new ServiceEvent(43, ReplacePod, 41, 1, Size: 1)) with
        {
            HasPodNames = true,
        },
        ["Engine API lost by one instance"] = Pair([Driven, Driven], new ServiceEvent(60, EngineLost, 90, 0) { Instance = 1 }),
        ["reorg while one instance has lost the Engine API"] = Pair(
            [Driven, Driven], new ServiceEvent(116, EngineLost, 90) { Instance = 1 }, new ServiceEvent(116, L1Reorg, 0)),
        ["reorg without gossip while the Engine API is lost"] = Short(
            [new(Driver: null) { IsCached = true }, Added with { Driver = null, HasOpNode = true }],
            new ServiceEvent(185, EngineLost, 248), new ServiceEvent(302, ServiceEventKind.Reorg, 0, Size: 772)) with
        {
            Seed = 110_899,
            HasGossip = false,
            Seconds = 360,
        },
        ["reorg of the last replica just after a poll of its port"] = Pair(
            [Added with { Driver = null, HasOpNode = true }, new(Driver: null) { IsCached = true }],
            new ServiceEvent(434, Maintenance, 166, 1, Size: 47), new ServiceEvent(461, EngineLost, 107, 0),
            new ServiceEvent(513, L1Reorg, 0, Size: 596)) with
        {
            Seed = 991_013,
            HasGossip = false,
            Seconds = 540,
        },
        ["return of the Engine API"] = Short([Driven with { HasRpc = false }, Driven], new ServiceEvent(60, EngineLost, 172)),
        ["crash in a partition"] = Pair(
            [Driven, Driven], new ServiceEvent(60, Partition, 90), new ServiceEvent(90, Crash, 30, 0)),
        ["quickly replaced pod with a name"] = Short([Pod, Pod], new ServiceEvent(61, ReplacePod, 21, 0, Size: 1)) with
        {
            HasPodNames = true,
        },
        ["named pod that returns without its op-node"] = Short(
            [Pod, Pod], new ServiceEvent(61, ReplacePod, 31, 0, Size: 1), new ServiceEvent(62, DeadOpNode, 230, 0)) with
        {
            HasPodNames = true,
        },
        ["cached address of a named pod before a DNS outage"] = Short(
            [Pod, Pod], new ServiceEvent(63, ReplacePod, 47, 1, Size: 0), new ServiceEvent(75, DnsOutage, 200)) with
        {
            HasPodNames = true,
        },
        ["secret rotated during a DNS outage"] = Short(
            [Pod, Pod], new ServiceEvent(40, DnsOutage, 250), new ServiceEvent(60, RotateSecret, 40, 0)),
        ["observe mode reverted during a DNS outage"] = Short(
            [DrivenPod, Driven], new ServiceEvent(30, ObserveNode, 60, 0), new ServiceEvent(60, DnsOutage, 200)),
        ["client that rebuilds its indexes"] = Short([Driven, Driven], new ServiceEvent(40, Reindex, 220, 0)),
        ["observed replica that stalls during a store outage"] = Short(
            [Observed, Driven], new ServiceEvent(40, StoreOutage, 250), new ServiceEvent(70, DeadOpNode, 200, 0)),
        ["secrets rotated during a store outage"] = Short(
            [DrivenPod, DrivenPod, Driven], new ServiceEvent(40, StoreOutage, 250), new ServiceEvent(60, RotateSecret, 40)),
        ["observe mode reverted on a full disk, beside a removal"] = Short(
            [Driven, Driven], new ServiceEvent(30, ObserveNode, 60, 0), new ServiceEvent(60, DiskFull, 200),
            new ServiceEvent(70, RemoveNode, 100, 1)),
        ["reorged replica with a hanging port"] = Short(
            [Observed, Driven], new ServiceEvent(30, PortHanging, 260, 0), new ServiceEvent(130, DeadOpNode, 160, 0),
            new ServiceEvent(130, ServiceEventKind.Reorg, 0, Size: 1)),
        ["pause of the last replica while it is down"] = Short(
            [Driven], new ServiceEvent(40, Crash, 200), new ServiceEvent(150, Pause, 120)),
        ["replaced pod behind DNS caches"] = Short([Pod, Pod], new ServiceEvent(60, ReplacePod, 50, 0, Size: 0)),
        ["deleted pod that a DNS cache returns at once"] = Short([Pod, Pod], new ServiceEvent(99, ReplacePod, 103, 0, Size: 0)),
        ["deleted pod that a DNS cache returns to a standby"] = Pair(
            [Added, DrivenPod, DrivenPod, DrivenPod], new ServiceEvent(121, ReplacePod, 53, 3, Size: 0)) with
        {
            Seed = 40_349,
            HasGossip = false,
            ListsSource = true,
            HasTwoNetworks = true,
        },
        ["paused pod that is deleted before a restart of OpSync"] = Pair(
            [Pod, Pod], new ServiceEvent(48, Maintenance, 135, 1, Size: 310), new ServiceEvent(115, ReplacePod, 95, 1, Size: 568),
            new ServiceEvent(435, GracefulRestart, 15) { Instance = 0 }) with
        {
            Seconds = 900,
        },
        ["pod that starts during a restart of OpSync"] = Pair(
            [Driven, Observed with { Origin = ReplicaOrigin.Dns }], new ServiceEvent(52, ReplacePod, 53, 1, Size: 1),
            new ServiceEvent(72, GracefulRestart, 19) { Instance = 0 }),
        ["pod whose op-node starts after a restart of OpSync"] = Pair(
            [Driven, Observed with { Origin = ReplicaOrigin.Dns }], new ServiceEvent(52, ReplacePod, 53, 1, Size: 1),
            new ServiceEvent(91, GracefulRestart, 2) { Instance = 0 }),
        ["restart without the op-node"] = Short(
            [Observed, Observed], new ServiceEvent(60, Crash, 10, 0), new ServiceEvent(60, DeadOpNode, 230, 0)),
        ["failover while both instances drive"] = Pair(
            [Added with { Driver = null, HasOpNode = true }, Driven], new ServiceEvent(72, DeadOpNode, 200, 0),
            new ServiceEvent(78, RotateSecret, 32, 0)),
        ["reorg beside a failing port without an Engine API"] = Short(
            [Observed, Observed with { HasOnlyRpc = true }], new ServiceEvent(127, PortFailing, 150, Replica: 1),
            new ServiceEvent(134, ServiceEventKind.Reorg, 0, Size: 3)) with
        {
            HasSidecars = true,
        },
        ["observed client under a second name"] = Short(
            [Observed with { HasOnlyRpc = true }, Driven], new ServiceEvent(30, ListedTwice, 200, 0)),
        ["locked table of one chain"] = TwoChains(new ServiceEvent(60, ChainDataLost, 200), new ServiceEvent(70, Crash, 20, 0)),
        ["broken rollup file through a restart"] = TwoChains(
            new ServiceEvent(40, BrokenRollup, 250), new ServiceEvent(60, RemoveNode, 60, 2) { Chain = 1 },
            new ServiceEvent(130, Kill, 5)),
        ["pause of a duplicate activation"] = Short(
            [Driven, Driven], new ServiceEvent(60, DuplicateActivation, 0, 0), new ServiceEvent(62, Pause, 60, 0)) with
        {
            Deployment = Deployment.Cluster,
        },
    };

    /// <summary>For each sabotage, a plan in which it has an effect.</summary>
    private static readonly Dictionary<Sabotage, ServicePlan> Sabotaged = new()
    {
        [Sabotage.G1] = Short([Driven, Driven]),
        [Sabotage.G2] = Short([Driven, Driven]),
        [Sabotage.G3] = Short([Driven, Driven]),
        [Sabotage.G4] = Regressions["failing port"],
        [Sabotage.G5] = Short([Driven, Driven], new ServiceEvent(60, Halt, 120)),
        [Sabotage.G6] = Short(
            [Driven, Driven, Driven], new ServiceEvent(50, Drain, 200, 2), new ServiceEvent(60, RollingRestart, 150, Size: 1)),
        [Sabotage.G7] = Short([Observed, Observed], new ServiceEvent(60, DeadOpNode, 60, 0)),
        [Sabotage.G8] = Short([Driven, Driven], new ServiceEvent(60, Drain, 120, 0), new ServiceEvent(90, Kill, 5)),
        [Sabotage.G9] = Short([Driven, Driven], new ServiceEvent(60, SourceLost, 200)),
        [Sabotage.G10] = Pair([Driven, Driven], new ServiceEvent(60, GracefulRestart, 120) { Instance = 0 }),
        [Sabotage.G11] = Regressions["failing port"] with { Seconds = 1_520 },
        [Sabotage.G12] = Regressions["failing port"],
        [Sabotage.G13] = Regressions["locked table of one chain"],
        [Sabotage.Driver] = Short([Driven, Driven]),
    };

    public static TheoryData<string> SabotageNames =>
        [.. Enum.GetNames<Sabotage>().Except([nameof(Sabotage.None), nameof(Sabotage.CachedStatus)])];

    public static TheoryData<string> RegressionNames => [.. Regressions.Keys];

    [Fact]
    public void Service_preset_keeps_the_guarantees_for_the_first_seed() => AssertNone(RunSeed(0) ?? "");

    [Long]
    [Fact]
    public void Service_preset_keeps_the_guarantees_whatever_the_seed() => AssertNone(SeedRun.Play(usual: 10, RunSeed));

    /// <summary>On a busy machine, all 40 seeds in one test would exceed the timeout for a hung test.</summary>
    [Full(Part.Simulation)]
    [Theory]
    [InlineData(10)]
    [InlineData(20)]
    [InlineData(30)]
    public void Service_preset_keeps_the_guarantees_for_further_seeds(int first) =>
        AssertNone(SeedRun.Faults(first, count: 10, RunSeed));

    [Long]
    [Theory]
    [InlineData(305, 340)]   // a late source catches up during a store outage
    [InlineData(394, 530)]   // an op-node that OpSync has not seen yet finalizes during a slow payload
    [InlineData(682, 410)]   // a stalled replica is exactly the allowed lag behind the best one
    [InlineData(1560, 500)]  // after a restart, blocks are needed from a peer that is still unreachable
    [InlineData(1605, 570)]  // writes fail intermittently, and are rare
    [InlineData(2086, 270)]  // a slow client leaves a dead branch during a store outage
    [InlineData(10888, 450)] // the port of the only replica on the new branch begins to fail
    [InlineData(11457, 520)] // a pod is replaced just after a restart of a pair in two networks
    [InlineData(60152, 400)] // an unreliable store kept the only peer disconnected
    [InlineData(60361, 460)] // a paused client restarts with a rotated secret
    [InlineData(60375, 500)] // storeUnstable was missing for a minute after a restart
    public void Service_seed_that_found_a_fault_holds(int seed, int seconds) =>
        Assert.Null(FailureReport.Of(PlanGenerator.FromSeed(seed).Without(SourceSlow) with { Seconds = seconds }));

    [Long]
    [Theory]
    [MemberData(nameof(RegressionNames))]
    public void Known_combination_keeps_the_guarantees(string name) => AssertNone(FailureReport.Of(Regressions[name]) ?? "");

    [Theory]
    [MemberData(nameof(SabotageNames))]
    public void Guarantee_that_is_broken_on_purpose_fails_the_run(string guarantee)
    {
        Sabotage sabotage = Enum.Parse<Sabotage>(guarantee);
        ServicePlan plan = Sabotaged[sabotage];

        Assert.Empty(new ServiceWorld(plan).Run());
        Assert.Contains(new ServiceWorld(plan with { Sabotage = sabotage }).Run(), v => v.Guarantee == guarantee);
    }

    /// <summary>Without finalized blocks and restarted replicas, two oracles would have nothing to check.</summary>
    [Long]
    [Fact]
    public void Run_is_reproducible_and_exercises_finality_and_rolling_restarts()
    {
        ServicePlan plan = new([Added, Pod], [new(60, RollingRestart, 300), new(400, Kill, 5)])
        {
            Seconds = 1_500,
            Deployment = Deployment.Pair,
        };
        ServiceWorld first = new(plan), second = new(plan);

        Assert.Empty(first.Run());
        second.Run();

        Assert.Equal(first.Scheduler.Steps, second.Scheduler.Steps);
        Assert.Equal(2, first.Operator.ScriptsRun);
        Assert.InRange(first.Heads.HighestFinalized, 1UL, first.Chains[0].Finalized.Number);
    }

    /// <summary>The oracles exempt a halt after a reorg, because OpSync may have missed the new branch's signatures.</summary>
    [Fact]
    public void Clients_follow_a_signed_reorg_after_which_the_sequencer_halts()
    {
        ServiceEvent[] events = [new(130, Halt, 300), new(130, ServiceEventKind.Reorg, 0, Size: 3)];
        ServiceWorld world = new(new ServicePlan([Driven, new(Driver: null)], events) { Seconds = 190 });

        Assert.Empty(world.Run());
        Assert.All(world.Replicas, static replica => Assert.Equal(replica.Chain.Tip, replica.Model.Head));
    }

    [Theory]
    [InlineData(nameof(ClientKind.Reth), 0, 11)]   // its queries do not show the payload
    [InlineData(nameof(ClientKind.Geth), 0, 8)]
    [InlineData(nameof(ClientKind.Reth), 1, 8)]    // a forkchoice update
    public void Lost_response_stalls_a_client_for_seconds(string client, int size, int stallMax)
    {
        ServiceEvent[] events = [new(70, LostResponse, 15, 0, size), new(100, LostResponse, 15, 0, size)];
        ServiceWorld world = new(Short([Driven with { Client = Enum.Parse<ClientKind>(client) }], events) with { Seconds = 150 });

        Assert.Empty(world.Run());
        Assert.InRange(world.Drivers.LongestStall.TotalSeconds, 5, stallMax);
    }

    /// <summary>The replaced instance still reports that it drives. Yielding to it would stall the clients again.</summary>
    [Fact]
    public void Clients_stay_at_the_tip_after_a_takeover_from_an_instance_whose_store_hangs()
    {
        ServicePlan plan = Pair(
            [Driven, Driven], new ServiceEvent(10, GracefulRestart, 15) { Instance = 1 },
            new ServiceEvent(70, StoreHung, 70) { Instance = 0 });
        ServiceWorld world = new(plan with { HasGossip = false, Seconds = 91 });

        Assert.Empty(world.Run());
        Assert.All(world.Replicas, static replica => Assert.Equal(replica.Chain.Tip, replica.Model.Head));
    }

    [Fact]
    public void Pod_that_does_not_return_to_DNS_opens_an_incident_while_its_sidecar_runs()
    {
        ServiceEvent[] events = [new(40, Crash, 30, 0), new(40, Unpublished, 250, 0)];
        ServiceWorld world = new(Short([Pod, Pod], events) with { HasPodNames = true, HasSidecars = true, Seconds = 230 });

        Assert.Empty(world.Run());
        Assert.Equal("nodeNotInDns", Assert.Single(world.Instances[0].Warnings).Code);
    }

    [Fact]
    public void Restart_delays_an_incident_by_at_most_its_length_and_30_seconds()
    {
        ServicePlan plan = Short([Driven, Driven], new ServiceEvent(40, WrongToken, 250, 0), new ServiceEvent(140, Kill, 20));
        ServiceWorld world = new(plan with { HasSidecars = true, Seconds = 220 });

        Assert.Empty(world.Run());
        Assert.Equal("sidecarRejected", Assert.Single(world.Instances[0].Warnings).Code);
    }

    [Fact]
    public void Restart_does_not_repeat_the_detection_of_a_hanging_port_or_a_stopped_source()
    {
        ServicePlan plan = Short(
            [Driven, Driven], new ServiceEvent(30, SourceFrozen, 400) { Source = 0 }, new ServiceEvent(250, PortHanging, 200, 0),
            new ServiceEvent(290, Kill, 20));

        // A detection that began again at the restart would take until 355 s for the port, and 370 s for the source.
        ServiceWorld world = new(plan with { Seconds = 350 });

        Assert.Empty(world.Run());
        Assert.Equal(["nodeRpcClosed", "sourceStopped"], world.Instances[0].Warnings.Select(static w => w.Code).Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Overwritten_secret_is_a_warning_until_its_clients_have_restarted(bool isDiscovered)
    {
        ReplicaPlan replica = isDiscovered ? DrivenPod : Driven;
        ServiceWorld world = new(Short([replica, replica], new ServiceEvent(30, RotateSecret, 120, 0)) with { Seconds = 200 });
        string[] open = [];
        world.Scheduler.AfterAnyway(
            TimeSpan.FromSeconds(90), () => open = [.. world.Instances[0].Warnings.Select(static w => $"{w.Code} {w.Text}")]);

        Assert.Empty(world.Run());
        Assert.StartsWith("secretInMemory These clients", Assert.Single(open), StringComparison.Ordinal);
        Assert.Empty(world.Instances[0].Warnings);
    }

    [Theory]
    [InlineData(false, 30)]
    [InlineData(false, 50)]
    [InlineData(true, 30)]
    [InlineData(true, 50)]
    public void Edit_with_or_after_an_overwritten_secret_keeps_the_secret_in_use(bool isDiscovered, int editAt)
    {
        ReplicaPlan replica = isDiscovered ? DrivenPod : Driven;
        ServiceEvent[] events = [new(30, RotateSecret, 150, 0), new(editAt, ObserveService, 6)];
        ServiceWorld world = new(Short([replica, replica], events) with { Seconds = 230 });
        (bool IsAtTip, string Warnings) beforeRestart = default;
        world.Scheduler.AfterAnyway(
            TimeSpan.FromSeconds(130),
            () => beforeRestart = (world.Replicas[0].IsAtTip, string.Join(' ', world.Instances[0].Warnings.Select(w => w.Code))));

        Assert.Empty(world.Run());
        Assert.Equal((true, "secretInMemory"), beforeRestart);
        Assert.Empty(world.Instances[0].Warnings);
        Assert.All(world.Replicas, static r => Assert.True(r.IsAtTip));
    }

    [Fact]
    public void Maintenance_that_overruns_opens_an_incident()
    {
        ServicePlan plan = new([Driven, Driven], [new(60, Maintenance, 3_000, 0, Size: 1)]) { Seconds = 1_950 };
        ServiceWorld world = new(plan);

        Violation alert = Assert.Single(world.Run(), static v => v.Guarantee == "G10");

        Assert.InRange(alert.At, 1_860, 1_950);
        Assert.Contains("nodeUnreachable", alert.Rule, StringComparison.Ordinal);
    }

    private static ServicePlan Short(ReplicaPlan[] replicas, params ServiceEvent[] events) =>
        new(replicas, events) { Seconds = 300 };

    private static ServicePlan Pair(ReplicaPlan[] replicas, params ServiceEvent[] events) =>
        Short(replicas, events) with { Deployment = Deployment.Pair };

    private static ServicePlan TwoChains(params ServiceEvent[] events) =>
        Short([Driven, Driven, Driven with { Chain = 1 }, Driven with { Chain = 1 }], events);

    private static string? RunSeed(int seed) => FailureReport.Of(PlanGenerator.FromSeed(seed));

    private static void AssertNone(string failures) => Assert.True(failures.Length == 0, failures);
}
