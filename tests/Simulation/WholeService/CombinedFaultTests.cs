using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.SimulationKit.Fleet;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>Faults that are harmless alone. The oracles check each guarantee while they overlap.</summary>
public sealed class CombinedFaultTests
{
    private static readonly ReplicaPlan Driven = new(NodeSetup.SoleDriver);

    [Fact]
    public void Restored_client_gets_no_second_el_sync_after_a_takeover()
    {
        ReplicaPlan client = Driven with { Client = ClientKind.Geth, SyncMode = NodeSyncMode.ExecutionLayer };
        ServiceEvent[] events = [new(30, SourceLost, 211) { Instance = 0 }, new(83, Restore, 32, 0, Size: 856)];

        Run(Pair(client, events) with
        {
            Sources =
            [
                new SourcePlan(HasDatabase: true, Confirmations: 6) { Instance = 0 },
                new SourcePlan(SourceProgram.OpSupernode, Confirmations: 6) { Instance = 1 },
                new SourcePlan(SourceProgram.KonaNode, Confirmations: 4) { Instance = 1 },
                new SourcePlan(SourceProgram.KonaNode) { Instance = 1 },
            ],
        });
    }

    [Fact]
    public void Standby_that_needs_a_backfill_takes_a_client_from_a_slow_link()
    {
        ServiceEvent[] events = [new(55, Restore, 1, 0, Size: 373), new(57, SlowUpload, 139, 0, Size: 617) { Instance = 0 }];

        Run(Pair(Driven, events) with { Timing = ChainTiming.Devnet(1_000) });
    }

    [Fact]
    public void Client_at_the_safe_head_gets_its_finalized_head_after_a_restore_while_the_source_resyncs()
    {
        ServiceEvent[] events = [new(60, SourceResync, 70, Size: 193) { Source = 0 }, new(106, Restore, 1, 1, Size: 885)];

        Run(Pair(Driven, events) with
        {
            Replicas = [Driven, Driven with { Head = "safe" }],
            Sources = [new SourcePlan(HasDatabase: true, Confirmations: 4)],
            Timing = ChainTiming.Devnet(1_000),
            HasGossip = false,
            Seed = 920326,
        });
    }

    [Theory]
    [InlineData(true, 47, 54, 56)]
    [InlineData(false, 6, 26, 5)]
    [InlineData(false, 27, 26, 5)]
    public void Graceful_restart_does_not_hide_a_one_way_partition(bool hasHeartbeats, int partitionAt, int stopAt, int downtime)
    {
        ServiceEvent[] events =
            [new(partitionAt, Partition, 150) { Instance = 1 }, new(stopAt, GracefulRestart, downtime) { Instance = 0 }];

        Run(Pair(Driven, events) with { HasHeartbeats = hasHeartbeats });
    }

    [Fact]
    public void One_instance_of_a_partitioned_pair_yields_after_both_have_sent_a_slow_reorg()
    {
        ServiceEvent[] events =
            [new(108, DeadOpNode, 288, 0), new(117, Partition, 273, Size: 91), new(176, L1Reorg, 0, Size: 91)];

        Run(new ServicePlan([new ReplicaPlan(Driver: null)], events)
        {
            Deployment = Deployment.Pair,
            HasGossip = false,
            Seconds = 340,
        });
    }

    [Fact]
    public void Outage_stays_critical_if_its_cause_changes_while_OpSync_restarts()
    {
        ReplicaPlan pod = Driven with { Origin = ReplicaOrigin.Dns };
        ServiceEvent[] events =
            [new(278, Restore, 272, Size: 254), new(310, ObserveNode, 266, 1, Size: 630), new(490, Kill, 61, Size: 172)];

        Run(new ServicePlan([pod, pod], events) { HasSidecars = true, Seconds = 600, Seed = 910203 });
    }

    [Fact]
    public void Cached_rpc_port_is_no_mismatch_while_the_client_changes_its_branch()
    {
        ReplicaPlan client = new(Driver: null, Client: ClientKind.Geth) { IsCached = true };

        Run(new ServicePlan([client], [new(137, Halt, 156, Size: 348), new(161, L1Reorg, 0, Size: 184)])
        {
            Deployment = Deployment.Pair,
            Sources =
            [
                new SourcePlan(SourceProgram.OpSupernode, Confirmations: 4) { Instance = 0 },
                new SourcePlan(SourceProgram.OpSupernode) { Instance = 1 },
            ],
            HasGossip = false,
            Seconds = 320,
            Seed = 910313,
        });
    }

    [Fact]
    public void Slow_client_with_its_own_op_node_has_its_incident_during_a_store_outage()
    {
        ServiceEvent[] events = [new(23, SlowClient, 277, 0, Size: 638), new(179, StoreOutage, 121, Size: 848)];

        Run(new ServicePlan([new ReplicaPlan(NodeSetup.Observe, Client: ClientKind.Geth)], events)
        {
            Timing = ChainTiming.Devnet(2_000),
            Seconds = 320,
        });
    }

    [Fact]
    public void Takeover_during_a_slow_reorg_keeps_the_safe_head_that_the_other_instance_has_sent()
    {
        ReplicaPlan[] replicas =
        [
            new(Driver: null, HasRpc: false, ClientKind.Geth) { Origin = ReplicaOrigin.Dns },
            Driven with { HasRpc = false, Origin = ReplicaOrigin.Command },
            new(NodeSetup.Observe, Client: ClientKind.Geth) { HasOnlyRpc = true },
        ];
        ServiceEvent[] events = [new(114, SourceSlow, 1_060, Size: 2) { Source = 0 }, new(424, L1Reorg, 0, Size: 934)];

        Run(Pair(replicas[0], events) with
        {
            Replicas = replicas,
            HasSidecars = true,
            ListsSource = true,
            HasTwoNetworks = true,
            Timing = ChainTiming.Mainnet,
            Seconds = 460,
            Seed = 990071,
        });
    }

    [Fact]
    public void Sidecar_keeps_a_replica_on_an_old_branch_excluded_while_OpSync_is_down()
    {
        ServiceEvent[] events = [new(60, ServiceEventKind.Reorg, 0, Size: 500), new(70, Kill, 40)];
        ServiceWorld world = new(new ServicePlan([Driven, new ReplicaPlan(NodeSetup.Observe)], events)
        {
            HasSidecars = true,
            Seconds = 180,
        });
        ServingStatus? duringOutage = null;
        world.Scheduler.AfterAnyway(TimeSpan.FromSeconds(86), () => duringOutage = world.Sidecars[world.Replicas[1]].Status);

        Assert.Empty(world.Run());
        Assert.Equal(ServingStatus.ExcludedBranch, duringOutage);
    }

    [Fact]
    public void Sidecar_keeps_a_replica_with_its_own_op_node_drained_while_OpSync_is_down()
    {
        ServiceEvent[] events = [new(20, Drain, 70, Replica: 1), new(30, Kill, 40)];

        Run(new ServicePlan([Driven, new ReplicaPlan(Driver: null)], events) { HasSidecars = true, Seconds = 130 });
    }

    private static ServicePlan Pair(ReplicaPlan client, ServiceEvent[] events) => new([client], events)
    {
        Deployment = Deployment.Pair,
        Timing = ChainTiming.Devnet(2_000),
        Seconds = 180,
        Seed = 920329,
    };

    private static void Run(ServicePlan plan)
    {
        if (new ServiceWorld(plan).Run() is [var violation, ..]) Assert.Fail($"{violation}");
    }
}
