using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.SimulationKit.Fleet;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>Which instance of a pair drives a client. In each plan, instance 0 has it first.</summary>
public sealed class PairOwnershipTests
{
    private static readonly ReplicaPlan Driven = new(NodeSetup.SoleDriver), WithOpNode = new(Driver: null);

    [Theory]
    [InlineData(nameof(GracefulRestart), false, 1.2)]
    [InlineData(nameof(Kill), false, 3)]
    [InlineData(nameof(Kill), true, 5)]
    [InlineData(nameof(EngineLost), false, 9)]
    public void Client_stalls_only_briefly_when_its_driver_fails(string fault, bool isSilent, double stallMax)
    {
        ServiceEvent failure = new(70, Enum.Parse<ServiceEventKind>(fault), 30) { Instance = 0 };

        ServiceWorld world = Run(Plan(Driven, failure, new ServiceEvent(70, Partition, isSilent ? 30 : 0)));

        Assert.InRange(world.Drivers.LongestStall.TotalSeconds, 0.5, stallMax);
        Assert.Equal(PairDriver.ThisInstance, StatusAt(world, 1).DrivenBy);
        Assert.Equal(fault == nameof(Kill), StatusAt(world, 1).Failover is { IsFromPair: true });
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0)]
    [InlineData(1)]
    public void Partition_alone_causes_no_takeover_and_withholds_no_block(int? caller)
    {
        ServiceWorld world = Run(Plan(Driven, new ServiceEvent(70, Partition, 60) { Instance = caller }));

        Assert.InRange(world.Drivers.LongestStall.TotalSeconds, 0.5, 1.2);
        Assert.Equal(PairDriver.ThisInstance, StatusAt(world, 0).DrivenBy);
    }

    [Fact]
    public void Restored_client_whose_blocks_neither_instance_can_fetch_causes_no_failover()
    {
        ServiceWorld world = Run(
            Plan(Driven, new ServiceEvent(60, SourceLost, 200), new ServiceEvent(70, Restore, 5, 0, Size: 999)));

        Assert.False(world.Replicas[0].IsNearTip);
        Assert.Equal((null, null), (StatusAt(world, 0).Failover, StatusAt(world, 1).Failover));
    }

    [Fact]
    public void Standby_takes_a_client_that_falls_behind_on_the_link_of_its_owner()
    {
        ServiceWorld world = Run(Plan(Driven, new ServiceEvent(70, SlowUpload, 200) { Instance = 0 }) with { Seconds = 100 });

        Assert.Equal(world.Chains[0].Tip, world.Replicas[0].Model.Head);
    }

    [Fact]
    public void Trial_that_moves_a_client_to_a_worse_link_is_reversed()
    {
        ServiceWorld world = Run(
            Plan(Driven, new ServiceEvent(40, SlowUpload, 200) { Instance = 1 }, new ServiceEvent(70, SlowClient, 20)));

        Assert.Equal(world.Chains[0].Tip, world.Replicas[0].Model.Head);
    }

    /// <summary>op-reth's queries do not show the payload, so only the call's timeout ends the stall.</summary>
    [Fact]
    public void Owner_retries_a_payload_within_the_takeover_time_while_the_other_instance_only_observes()
    {
        ServicePlan plan = Plan(
            Driven with { Client = ClientKind.Reth }, new ServiceEvent(40, ObserveService, 100) { Instance = 1 },
            new ServiceEvent(70, LostResponse, 15));

        Assert.InRange(Run(plan).Drivers.LongestStall.TotalSeconds, 5, 10);
    }

    [Fact]
    public void Instance_whose_call_was_lost_can_take_over_again()
    {
        ServiceWorld world = Run(
            Plan(Driven, new ServiceEvent(50, LostUpload, 2) { Instance = 0 }, new ServiceEvent(90, Kill, 200) { Instance = 1 }));

        Assert.Equal(world.Chains[0].Tip, world.Replicas[0].Model.Head);
    }

    [Theory]
    [InlineData(nameof(Kill))]
    [InlineData(nameof(GracefulRestart))]
    public void Instance_whose_call_was_lost_takes_over_from_a_successor_that_stops_during_the_catch_up(string stop)
    {
        ServiceWorld world = Run(Plan(
            Driven, new ServiceEvent(40, BusyClient, 40, Size: 999), new ServiceEvent(50, LostUpload, 2) { Instance = 0 },
            new ServiceEvent(59, Enum.Parse<ServiceEventKind>(stop), 200) { Instance = 1 }));

        Assert.Equal(world.Chains[0].Tip, world.Replicas[0].Model.Head);
    }

    [Fact]
    public void Lagging_client_gets_as_many_calls_from_its_owner_as_from_a_single_instance()
    {
        ServiceEvent[] events = [new(60, Crash, 60), new(60, BusyClient, 300, Size: 999), new(60, SlowLink, 300, Size: 999)];
        ServicePlan plan = Plan(Driven, events) with { Timing = ChainTiming.Devnet(2_000), Seconds = 200 };

        double single = CountCallsPerBlock(plan with { Deployment = Deployment.Standalone });
        double paired = CountCallsPerBlock(plan);

        TestContext.Current.TestOutputHelper!.WriteLine($"Calls per block: {single:F2} alone, {paired:F2} in a pair");
        Assert.InRange(paired, 1, single * 1.1);

        static double CountCallsPerBlock(ServicePlan plan)
        {
            Replica before = Run(plan with { Seconds = 140 }).Replicas[0];
            Replica after = Run(plan).Replicas[0];
            Assert.False(after.IsNearTip);
            return (after.EngineCalls[0] - before.EngineCalls[0]) / (double)(after.Model.Head.Number - before.Model.Head.Number);
        }
    }

    [Theory]
    [InlineData(nameof(Kill))]
    [InlineData(nameof(GracefulRestart))]
    public void Failover_from_an_op_node_stays_open_through_a_change_of_the_owner(string stop)
    {
        ServiceEvent restart = new(90, Enum.Parse<ServiceEventKind>(stop), 20) { Instance = 0 };
        ServicePlan plan = Plan(WithOpNode, new ServiceEvent(60, DeadOpNode, 900), restart);

        ServiceWorld world = Run(plan with { Timing = ChainTiming.Mainnet, Seconds = 760 });

        Assert.Empty(world.Instances[0].Warnings);
        Assert.Equal("nodeFailover", Assert.Single(world.Instances[1].Warnings).Code);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(NodeSetup.SoleDriver)]
    public void Handover_leaves_a_client_to_its_op_node(string? driver)
    {
        ServiceEvent stop = new(70, GracefulRestart, 200) { Instance = 0 };

        ServiceWorld world = Run(Plan(WithOpNode with { Driver = driver }, stop));

        Assert.Equal((PairDriver.OpNode, null), (StatusAt(world, 1).DrivenBy, StatusAt(world, 1).Failover));
        Assert.Equal(TimeSpan.Zero, world.Drivers.LongestStall);   // no update has advanced the client
    }

    [Fact]
    public void Sole_driver_reports_an_op_node_that_returns_and_yields_to_it()
    {
        ServicePlan plan = Plan(Driven with { HasOpNode = true }, new ServiceEvent(0, DeadOpNode, 60)) with { Seconds = 120 };

        ServiceWorld world = Run(plan);

        Assert.Equal(PairDriver.OpNode, StatusAt(world, 0).DrivenBy);
        Assert.Contains(world.Instances[0].Warnings, static warning => warning.Code == "nodeSecondDriver");
    }

    private static ServicePlan Plan(ReplicaPlan client, params ServiceEvent[] events) =>
        new([client], [new(10, GracefulRestart, 15) { Instance = 1 }, .. events])
        {
            Deployment = Deployment.Pair,
            Timing = ChainTiming.Devnet(1_000),
            Seconds = 150,
        };

    private static ServiceWorld Run(ServicePlan plan)
    {
        ServiceWorld world = new(plan);
        if (world.Run() is [var violation, ..]) Assert.Fail(FailureReport.Reduce(plan, violation));
        return world;
    }

    private static NodeReport StatusAt(ServiceWorld world, int instance) =>
        world.Instances[instance].Views[world.Replicas[0]].Status!;
}
