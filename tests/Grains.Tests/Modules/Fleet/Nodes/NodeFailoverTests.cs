using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>Which driver and which silo may drive a node.</summary>
public sealed class NodeFailoverTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]   // an HA pair stands by for a running op-node even with "driver": "opsync"
    public async Task Failover_is_reported_with_its_block_and_op_node_and_survives_a_restart_and_a_pause(bool isSoleDriverInPair)
    {
        await using SiloWorld world = await StartAsync(300, options: !isSoleDriverInPair ? null : new WorldOptions
        {
            Following = StaticFollowing,
            Services = static services => services.AddSingleton<IPairLink>(new UnreachablePair()),
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await ReportHeadsAsync(world, 300, 200, 100);
        OpNodeDirectory opNodes = world.Service<OpNodeDirectory>();
        await using (ScriptedOpNode opNode = new(TestChain.Right.Spec))
        {
            await world.Grains.GetNode("rollup").Configure(
                new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
            await SiloWorld.UntilAsync(
                () => Task.FromResult(opNodes.Find(TestChain.Id, "127.0.0.1").Name == "rollup"),
                "The op-node is not listed.");
        }

        // Replace the stopped op-node by one that stays at the tip.
        await world.Grains.GetNode("rollup").Remove();
        opNodes.Set("healthy", TestChain.Id, "127.0.0.1", 300);
        engine.OtherDriver = Advance;
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: isSoleDriverInPair);
        await TestTime.UntilAsync(node.GetReport, static report => report!.State == NodeState.Standby);

        engine.Do(_ => engine.OtherDriver = null);
        ulong stalledAt = engine.Head;

        await SiloWorld.UntilAsync(async () => (await node.GetReport())!.Failover is not null, () => $"{engine.Model.Head}");
        Assert.Null((await node.GetReport())!.Failover!.Driver);
        opNodes.Remove("healthy");
        opNodes.Set("rollup", TestChain.Id, "127.0.0.1", tip: null);
        FailoverReport failover = (await node.GetReport())!.Failover!;
        Assert.Equal((1, stalledAt, "rollup", null), (failover.Count, failover.Block, failover.Driver, failover.FailbackAt));

        // The driver persists the failover before it sends the first block.
        await SiloWorld.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
        await world.KillAsync();
        await world.StartSiloAsync();
        node = world.Grains.GetNode("replica");
        FailoverReport? restored = (await node.GetReport())!.Failover;
        Assert.Equal((1, stalledAt, null), (restored?.Count, restored?.Block, restored?.FailbackAt));
        Assert.Equal(stalledAt, (await node.Pause(true))!.Failover?.Block);
        Assert.Equal(stalledAt, (await node.Pause(false))!.Failover?.Block);

        // Declaring OpSync the only driver ends the failover.
        await FeedAsync(world, engine, "http", isSoleDriver: true);
        Assert.Equal(isSoleDriverInPair, (await node.GetReport())!.Failover is not null);
    }

    /// <summary>The client lacks no block, so only the handover can end the standby.</summary>
    [Fact]
    public async Task Handover_makes_the_standby_instance_the_driver_without_a_failover()
    {
        await using SiloWorld world = await StartAsync(10, options: new WorldOptions
        {
            Following = StaticFollowing,
            Services = static services => services.AddSingleton<IPairLink>(new UnreachablePair()),
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await ReportHeadsAsync(world, 10, 5, 1);
        while (engine.Head < 10) engine.Do(Advance);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await TestTime.UntilAsync(
            async () =>
            {
                NodeReport report = (await node.GetReport())!;
                NodeReport remote = report with { State = NodeState.AtTip, DrivenBy = PairDriver.ThisInstance };
                world.Service<PairView>().OnPolled([remote], world.Service<TimeProvider>().GetTimestamp());
                if (report.State != NodeState.Standby && report.Head?.Number == engine.Head) engine.Do(Advance);
                return report;
            },
            report => report is { State: NodeState.Standby, DrivenBy: PairDriver.OtherInstance }
                && report.Head?.Number == engine.Head);

        Assert.True(await world.Grains.GetGrain<IPairHandoverGrain>(0).Accept());

        await TestTime.UntilAsync(node.GetReport, static r => r is { DrivenBy: PairDriver.ThisInstance, Failover: null });
    }

    /// <summary>The node's status reflects its own driver's progress, and its shutdown.</summary>
    [Theory]
    [InlineData(false, NodeState.Paused)]
    [InlineData(true, NodeState.Standby)]   // an op-supernode must be the only driver, even while it is stalled
    public async Task Paused_or_supernode_driven_client_is_polled_but_not_driven(bool hasSupernode, NodeState state)
    {
        await using SiloWorld world = await StartAsync(300);
        await ReportHeadsAsync(world, 300, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", hasSupernode: hasSupernode);
        if (!hasSupernode) await node.Pause(true);
        int callCount = engine.Orders;
        ulong newest = engine.Head + 5;
        engine.Do(m =>
        {
            for (ulong n = m.Head.Number + 1; n <= newest; n++)
            {
                m.NewPayload(TestChain.Right.IdAt(n), TestChain.Right.HashAt(n - 1));
                m.Choose(TestChain.Right.IdAt(n), null, null);
            }
        });
        NodeReport? last = null;
        await SiloWorld.UntilAsync(
            async () => (last = await node.GetReport())?.Head?.Number == newest && last.State == state, () => $"{last}");
        Assert.False(last!.IsSilent);
        Assert.Equal(TestChain.Right.Spec.TimeOf(newest), last.HeadAt);

        engine.IsUp = false;
        await SiloWorld.UntilAsync(async () => (last = await node.GetReport())!.IsSilent, () => $"{last}");
        Assert.Equal((hasSupernode ? NodeState.Unreachable : state, callCount), (last!.State, engine.Orders));
    }

    /// <summary>Initially, the silo that starts first hosts all nodes.</summary>
    [Fact]
    public async Task Nodes_are_spread_over_the_silos()
    {
        const int count = 20;
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Silos = 2, Time = time });
        for (int i = 0; i < count; i++)
            await world.Grains.GetNode($"replica-{i}").Configure(
                new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9/" });
        IManagementGrain silos = world.Grains.GetGrain<IManagementGrain>(0);
        int[] shares = [];
        await SiloWorld.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromMinutes(5));
                SimpleGrainStatistic[] all = await silos.GetSimpleGrainStatistics();
                shares = [.. all.Where(static s => s.GrainType.StartsWith(typeof(NodeGrain).FullName!, StringComparison.Ordinal))
                    .Select(static s => s.ActivationCount)];
                return shares.Length == 2 && shares.Sum() == count && shares.Min() >= count / 5;
            },
            () => string.Join(' ', shares));
    }

    [Fact]
    public async Task Frozen_silo_that_resumes_after_being_replaced_sends_nothing_to_the_client()
    {
        int callCount = 0;
        ShiftedTime time = new();
        WorldOptions options = new() { Following = StaticFollowing };
        await using SiloWorld old = await StartAsync(300, options: options with
        {
            Time = time,
            Services = services => services.AddSingleton<INodeLinks>(s => StubProxy.Over<INodeLinks>(
                ActivatorUtilities.CreateInstance<NodeLinks>(s),
                (method, _) =>
                    method.Name == nameof(INodeLinks.DoAsync) && Interlocked.Increment(ref callCount) < 0 ? method : null)),
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(old, 299, 200, 100);
        await UntilAtTipAsync(await FeedAsync(old, engine, "http"));
        await using SiloWorld successor = await old.StartBesideAsync(options);
        await ReportHeadsAsync(successor, 299, 200, 100);
        await successor.Grains.GetNode("replica").Poke();
        await UntilAtTipAsync(successor.Grains.GetNode("replica"));

        time.Skip(TimeSpan.FromSeconds(6));
        int before = callCount;
        await ReportHeadsAsync(old, 300, 250, 100);
        await SiloWorld.UntilAsync(
            async () => await old.Silos.CountActiveAsync<NodeGrain>() == 0, "The old activation remains.");

        Assert.Equal(before, callCount);

        static Task UntilAtTipAsync(INodeGrain node) => SiloWorld.UntilAsync(
            async () => HasAll(await node.GetReport()), "The node is not at the tip.");
    }

    private static void Advance(ClientModel model)
    {
        BlockId next = TestChain.Right.IdAt(model.Head.Number + 1);
        model.NewPayload(next, model.Head.Hash);
        model.Choose(next, null, null);
    }

    private sealed class UnreachablePair : IPairLink
    {
        public string? Address => "http://other.example";

        public Task<string?> HandOverAsync() => Task.FromResult<string?>("unreachable");

        public Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message) =>
            Task.FromResult<(PairSyncMessage? Answer, string? Problem)>((null, "unreachable"));
    }
}
