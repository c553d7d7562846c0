using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Silo.Chains;
using OpSync.Silo.Nodes;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;
using OpSync.Storage;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>Execution clients that a silo drives from its store.</summary>
public sealed class NodeGrainTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("http")]
    [InlineData("ws")]   // the scheme used in op-node and base-consensus settings
    public async Task Client_receives_the_heads_of_the_trusted_source(string scheme)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain node = await FeedAsync(world, engine, scheme);
        await World.UntilAsync(
            async () => HasAll(await node.GetReport()) && engine.Model.Safe is not null,
            () => $"{engine.Model.Head} {engine.Model.Safe}");
        Assert.Equal(
            (TestChain.Right.IdAt(300), TestChain.Right.IdAt(200), TestChain.Right.IdAt(100)),
            (engine.Model.Head, engine.Model.Safe, engine.Model.Finalized));
        Assert.Equal(scheme == "ws", engine.Sockets > 0);
    }

    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Nethermind)]
    public async Task Client_that_is_backfilling_its_own_history_still_receives_the_safe_head(ClientKind kind)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: kind) { IsBackfilling = true };
        engine.Do(static model =>
        {
            model.NewPayload(TestChain.Right.IdAt(1), TestChain.Right.IdAt(0).Hash);
            model.Choose(TestChain.Right.IdAt(1), null, null);
        });
        await ReportHeadsAsync(world, 300, 200, 100);
        await FeedAsync(world, engine, "http");
        await World.UntilAsync(
            () => Task.FromResult(engine.Model.Safe == TestChain.Right.IdAt(200)), () => $"{engine.Model.Head}");
    }

    [Fact]
    public async Task Client_whose_head_is_past_a_gap_in_the_store_is_driven_to_the_tip()
    {
        await using World world = await StartAsync(100);
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(201, 300, TrustRank.Signed), Token);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        engine.Do(static model =>
        {
            for (ulong n = 1; n <= 200; n++) model.NewPayload(TestChain.Right.IdAt(n), TestChain.Right.IdAt(n - 1).Hash);
            model.Choose(TestChain.Right.IdAt(200), null, null);
        });
        await ReportHeadsAsync(world, 300, 90, 80);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await World.UntilAsync(async () => HasAll(await node.GetReport()) && engine.Head == 300, () => $"{engine.Model.Head}");
        Assert.Equal(TestChain.Right.IdAt(100), (await world.Grains.GetHeads(TestChain.Id).GetReport()).Stored);
    }

    [Fact]
    public async Task Node_in_a_backoff_reports_the_same_tip_as_the_others()
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine good = new(TestChain.Right.Spec), foreign = new(TestChain.Right.Spec, chainId: 10);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain first = await FeedAsync(world, good, "http"), second = await FeedAsync(world, foreign, "http", "foreign");
        await World.UntilAsync(async () => HasAll(await first.GetReport()), () => $"{good.Model.Head}");
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(301, 310, TrustRank.Signed), Token);
        await ReportHeadsAsync(world, 310, 200, 100);
        await World.UntilAsync(async () => (await first.GetReport())!.Newest == 310, () => $"{good.Model.Head}");
        Assert.Equal(310UL, (await second.GetReport())!.Newest);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]   // an HA pair ignores "driver": "opsync"
    public async Task Failover_is_reported_with_its_block_and_op_node_and_survives_a_restart_and_a_pause(bool isSoleDriverInPair)
    {
        await using World world = await StartAsync(300, options: !isSoleDriverInPair ? null : new WorldOptions
        {
            Following = new FollowOptions { Depth = FollowOptions.All },
            Services = static services => services.AddSingleton<IPairLink>(new UnreachablePair()),
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await ReportHeadsAsync(world, 300, 200, 100);
        OpNodeDirectory opNodes = world.Service<OpNodeDirectory>();
        await using (ScriptedOpNode opNode = new(TestChain.Right.Spec))
        {
            await world.Grains.GetNode("rollup").Configure(
                new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
            await World.UntilAsync(
                () => Task.FromResult(opNodes.Find(TestChain.Id, "127.0.0.1").Name == "rollup"),
                "The op-node is not listed.");
        }

        // Replace the stopped op-node by one that stays at the tip.
        await world.Grains.GetNode("rollup").Remove();
        opNodes.Set("healthy", TestChain.Id, "127.0.0.1", 300);
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: isSoleDriverInPair);

        // Act as the other driver: one more block whenever OpSync has seen the previous one.
        ulong stalledAt = 0;
        await World.UntilAsync(
            async () =>
            {
                NodeReport report = (await node.GetReport())!;
                if (report.State == NodeState.Standby) return true;
                if (report.Head?.Number != stalledAt) return false;
                BlockId parent = TestChain.Right.IdAt(stalledAt), next = TestChain.Right.IdAt(++stalledAt);
                engine.Do(model =>
                {
                    model.NewPayload(next, parent.Hash);
                    model.Choose(next, null, null);
                });
                return false;
            },
            () => $"{engine.Model.Head}");

        await World.UntilAsync(async () => (await node.GetReport())!.Failover is not null, () => $"{engine.Model.Head}");
        Assert.Null((await node.GetReport())!.Failover!.Driver);
        opNodes.Remove("healthy");
        opNodes.Set("rollup", TestChain.Id, "127.0.0.1", tip: null);
        FailoverReport failover = (await node.GetReport())!.Failover!;
        Assert.Equal((1, stalledAt, "rollup", null), (failover.Count, failover.Block, failover.Driver, failover.FailbackAt));

        // The driver persists the failover before it sends the first block.
        await World.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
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

    /// <summary>
    /// A block that was safe before an outage may have been reorged out. A source that has just started responds without knowing
    /// its heads yet.
    /// </summary>
    [Fact]
    public async Task Client_gets_only_the_finalized_head_after_a_restart_while_the_source_reports_no_heads()
    {
        await using World world = await StartAsync(300);
        await ReportHeadsAsync(world, 300, 200, 100);
        IHeadGrain heads = world.Grains.GetHeads(TestChain.Id);
        await World.UntilAsync(async () => (await heads.GetReport()).Finalized is not null, "No block was finalized.");

        // A recent report still counts, so simulate the outage by a restart, which keeps the heads and loses the reports.
        await world.Silos.DeactivateAsync(heads);
        await heads.OfferSource(new GatewaySourceConfig("http://127.0.0.1:1", SourceKind.OpNode, []));
        await heads.ReportSourceHeads(new SourceUpdate(null, null, null, null));
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await World.UntilAsync(() => Task.FromResult(engine.Model.Finalized is not null), () => $"{engine.Model.Head}");
        Assert.Equal([TestChain.Right.IdAt(100)], engine.Model.Named);
    }

    /// <summary>
    /// An L1 reorg removes blocks that were safe. The client is never sent a block that the trusted source currently considers
    /// non-canonical.
    /// </summary>
    /// <param name="keeps">Number of recent blocks that the client retains; null for all.</param>
    [Theory]
    [InlineData(null)]
    [InlineData(30UL)]
    public async Task Client_follows_the_trusted_source_to_another_branch(ulong? keeps)
    {
        await using World world = await StartAsync(350);
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        engine.Model.Keeps = keeps;
        INodeGrain node = await FeedAsync(world, engine, "http");
        await UntilSafeAsync(350, 310, 200, TestChain.Right);
        await UntilSafeAsync(360, 305, 250, TestChain.Fork);
        await World.UntilAsync(
            async () => HasAll(await node.GetReport()) && engine.Model.Head == TestChain.Fork.IdAt(360)
                && engine.Model.Finalized == TestChain.Fork.IdAt(250),
            () => $"{engine.Model.Head}");
        Assert.Equal(
            [TestChain.Right.IdAt(200), TestChain.Right.IdAt(250), TestChain.Fork.IdAt(305), TestChain.Right.IdAt(310)],
            engine.Model.Named.OrderBy(static b => b.Number));

        // Repeat the report, as a real source does. A source that has not responded for 1 minute is ignored.
        Task UntilSafeAsync(ulong tip, ulong safe, ulong finalized, TestChain chain) => World.UntilAsync(
            async () =>
            {
                await ReportHeadsAsync(world, tip, safe, finalized, chain);
                return engine.Model.Safe == chain.IdAt(safe);
            },
            () => $"{engine.Model.Head}, safe {engine.Model.Safe}, not {chain.IdAt(safe)}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_follows_gossip_through_a_lost_message_while_the_store_fails_or_hangs(bool isHung)
    {
        await using World world = await StartAsync(300);
        await ReportHeadsAsync(world, 300, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: true);
        await World.UntilAsync(() => Task.FromResult(engine.Head == 300), () => $"{engine.Model.Head}");
        await using ScriptedEngine endpoint = new(TestChain.Right.Spec) { IsOrdinary = true };
        PayloadResponseReader reader = new(TestChain.Right.Spec);
        for (ulong n = 1; n <= 305; n++)
        {
            reader.Read(TestChain.Right.WireAt(n), n, out BlockInfo block);
            endpoint.Import(reader.Ssz.ToArray(), block.Version);
        }

        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        chain.Reload(chain.Spec, chain.Options with { Endpoints = [new BlockEndpoint(endpoint.Url, default, [])] });
        world.ExpectFaults();
        TaskCompletionSource outage = new();
        world.Store.BeforeLookup = isHung ? outage.Task : Task.FromException(new IOException("store unavailable"));

        foreach (AppendItem item in TestChain.Right.ItemsOf(301, 310, TrustRank.Signed).Where(static i => i.Block.Number != 305))
        {
            await GossipAsync(world, engine, item.Block);
            if (item.Block.Number == 307) engine.Do(static client => client.Restart(lost: 4));
        }

        await World.UntilAsync(async () => HasAll(await node.GetReport()) && engine.Head == 310, () => $"{engine.Model.Head}");
        Assert.Equal(1, endpoint.BlockReads[305]);
        outage.SetResult();
    }

    [Fact]
    public async Task Client_that_got_a_block_early_follows_the_chain_to_a_competing_block()
    {
        await using World world = await StartAsync(299);
        await ReportHeadsAsync(world, 299, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await GossipAsync(world, engine, TestChain.Right.ItemsOf(300, 300, TrustRank.Signed)[0].Block);

        await world.Store.AppendAsync(TestChain.Fork.ItemsOf(300, 300, TrustRank.Signed), Token);
        await ReportHeadsAsync(world, 300, 200, 100, TestChain.Fork);

        await World.UntilAsync(() => Task.FromResult(engine.Model.Head == TestChain.Fork.IdAt(300)), "No reorg.");
    }

    [Theory]
    [InlineData("safe", 200, 250)]
    [InlineData("finalized", 100, 150)]
    [InlineData("10m", 0, 20)]   // 300 blocks
    public async Task Client_is_held_at_its_configured_lagging_head(string head, ulong first, ulong then)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(world, 300, 200, 100);
        await World.UntilAsync(
            async () => (await world.Grains.GetHeads(TestChain.Id).GetReport()).Safe?.Id.Number == 200, "The chain has no head.");
        INodeGrain node = await FeedAsync(world, engine, "http", head: head);
        await World.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
        NodeReport report = (await node.GetReport())!;
        Assert.Equal((first, 0UL, 300 - first), (engine.Head, report.Missing, report.Behind));
        Assert.Equal(report.HeadAt, TestChain.Right.Spec.TimeOf(first));   // the report includes the head's timestamp
        Assert.Equal(0, report.LateSeconds);

        // While the safe head is unknown, the client stays where it is.
        await world.Grains.GetHeads(TestChain.Id)
            .ReportSourceHeads(new SourceUpdate(null, null, null, null, "It does not answer."));
        await node.Poke();
        Assert.Equal(first, engine.Head);

        await world.Store.AppendAsync(TestChain.Right.ItemsOf(301, 320, TrustRank.Signed), Token);
        await ReportHeadsAsync(world, 320, 250, 150);
        await World.UntilAsync(() => Task.FromResult(engine.Head == then), () => $"{engine.Model.Head}");
        await node.Pause(true);   // no call may reach the client while its history is read
        Assert.All(engine.Model.Named, b => Assert.InRange(b.Number, 0UL, then));
    }

    /// <summary>The node's status reflects its own driver's progress, and its shutdown.</summary>
    [Theory]
    [InlineData(false, NodeState.Paused)]
    [InlineData(true, NodeState.Standby)]   // an op-supernode must be the only driver, even while it is stalled
    public async Task Paused_or_supernode_driven_client_is_polled_but_not_driven(bool hasSupernode, NodeState state)
    {
        await using World world = await StartAsync(300);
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
        await World.UntilAsync(
            async () => (last = await node.GetReport())?.Head?.Number == newest && last.State == state, () => $"{last}");
        Assert.False(last!.IsSilent);
        Assert.Equal(TestChain.Right.Spec.TimeOf(newest), last.HeadAt);

        engine.IsUp = false;
        await World.UntilAsync(async () => (last = await node.GetReport())!.IsSilent, () => $"{last}");
        Assert.Equal((hasSupernode ? NodeState.Unreachable : state, callCount), (last!.State, engine.Orders));
    }

    /// <summary>The client rejects JWTs that are off by an hour, and there is a backoff between attempts.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task Client_gets_its_blocks_as_soon_as_clock_skew_is_corrected(int hours)
    {
        ShiftedTime time = new();
        time.SkipWall(TimeSpan.FromHours(hours));
        await using World world = await StartAsync(100, options: new WorldOptions
        {
            Time = time,
            Following = new FollowOptions { Depth = FollowOptions.All },
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await World.UntilAsync(
            async () => (await node.GetReport())!.State == NodeState.Refusing, () => "It takes a token of another hour.");

        time.SkipWall(TimeSpan.FromHours(-hours));

        await World.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
    }

    /// <summary>OpSync is the node's only driver. After each start, the node has no heads until it receives a block.</summary>
    [Theory]
    [InlineData(OpNodeKind.Base)]
    [InlineData(OpNodeKind.OpNode)]
    public async Task Op_node_is_brought_to_the_tip_after_each_start(OpNodeKind kind)
    {
        await using World world = await StartAsync(300);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec, kind: kind);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain node = world.Grains.GetNode("replica");
        await node.Configure(new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
        for (int start = 0; start < 2; start++)
        {
            await World.UntilAsync(
                async () => opNode.Do(static m => m.Head) == TestChain.Right.IdAt(300) && HasAll(await node.GetReport()),
                () => $"{opNode.Model.Executed}");
            Assert.Equal(
                kind == OpNodeKind.OpNode ? "op-node v1.21.0-8e3b5e6" : null, (await node.GetReport())!.Version);
            Assert.Contains(TestChain.Right.Spec.Forks[Fork.Isthmus]!.Value, (await node.GetReport())!.ForkTimes!);
            opNode.Do(static m =>
            {
                m.Lose(10);
                m.Restart();
                return 0;
            });
        }
    }

    [Theory]
    [InlineData("runtime-admin", true)]
    [InlineData("metrics-only", false)]   // it sees the hardfork but does not apply it
    public async Task Base_node_reports_hardforks_announced_on_L1(string mode, bool isReady)
    {
        const ulong time = 1_900_000_000;
        await using World world = await StartAsync(10);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec, kind: OpNodeKind.Base)
        {
            UpgradeReadiness = $$"""
                {"ready":false,"node_protocol_version":"1.5.6","mode":"{{mode}}","reason":null,"l1_block_number":7,"upgrades":[
                {"upgrade_id":"everest","required_protocol_version":"1.5.0","activation_timestamp":{{time}},"supported":true,
                "malformed":false,"would_halt":false}]}
                """,
        };
        INodeGrain node = world.Grains.GetNode("replica");
        await node.Configure(new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
        await World.UntilAsync(
            async () => (await node.GetReport())?.Announced is [{ Name: "Everest", Time: time }], "It tells of no upgrade.");
        Assert.Equal(isReady, (await node.GetReport())!.ForkTimes!.Contains(time));
    }

    /// <summary>The Engine API of op-reth does not report them.</summary>
    [Fact]
    public async Task Hardfork_times_of_reth_are_known_only_once_its_regular_RPC_URL_is_configured()
    {
        await using World world = await StartAsync(10);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await using ScriptedEngine ordinary = new(Networks.OpMainnet) { IsOrdinary = true };
        INodeGrain node = world.Grains.GetNode("replica");
        NodeSetup setup = new()
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"{engine.Url}",
            JwtSecret = engine.JwtSecret,
        };
        await node.Configure(setup);
        await World.UntilAsync(async () => (await node.GetReport())?.Version == "reth", "It does not name its program.");
        Assert.Null((await node.GetReport())!.ForkTimes);
        await node.Configure(setup with { Rpc = $"{ordinary.Url}" });
        await World.UntilAsync(
            async () => (await node.GetReport())?.ForkTimes?.Contains(Networks.OpMainnet.Forks[Fork.Lagoon]!.Value) == true,
            "Its hardfork readiness is unknown.");
    }

    [Theory]
    [InlineData("http")]
    public async Task Wrong_JWT_secret_is_reported(string scheme)
    {
        await using World world = await StartAsync(1);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, scheme, secret: Enumerable.Repeat((byte)1, 32));
        await World.UntilAsync(
            async () => (await node.GetReport())!.Text.Contains("JWT", StringComparison.Ordinal), "The secret is not named.");
    }

    [Fact]
    public async Task Only_the_client_that_returns_INVALID_stops_and_the_head_grain_is_notified()
    {
        NodeReportRecorder claims = new();
        await using World world = await StartAsync(300, claims);
        await using ScriptedEngine good = new(TestChain.Right.Spec), bad = new(TestChain.Right.Spec);
        bad.Model.Bad.Add(TestChain.Right.HashAt(250));
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain stopped = await FeedAsync(world, bad, "http", "bad"), node = await FeedAsync(world, good, "http", "good");
        await World.UntilAsync(
            async () => (await stopped.GetReport())?.State == NodeState.Stopped
                && HasAll(await node.GetReport()),
            "One of them is not where it should be.");
        ClientHeadUpdate[] all = claims.All;
        Assert.Equal(
            ("Geth", "127.0.0.1", TestChain.Right.IdAt(250)),
            all.Where(static c => c is { Node: "bad", Rejected: not null }).Select(
                static c => (c.Client, c.Machine, c.Rejected!.Value)).Distinct().Single());
        Assert.Contains(all, static c => c is { Node: "good", Rejected: null, Executed: not null, IsWitness: false });

        // A paused client still confirms that the block is valid.
        await node.Pause(true);
        await World.UntilAsync(
            () => Task.FromResult(claims.All.Any(static c => c is { Node: "good", Executed: not null, IsWitness: true })),
            "The chain got no report from a paused client.");
    }

    [Fact]
    public async Task Rejection_is_repeated_to_the_head_grain_while_the_client_hangs()
    {
        NodeReportRecorder reports = new();
        ShiftedTime time = new();
        await using World world = await StartAsync(300, options: new WorldOptions
        {
            Following = new FollowOptions { Depth = FollowOptions.All },
            Services = services => services.AddSingleton<IIncomingGrainCallFilter>(reports),
            Time = time,
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        engine.Model.Bad.Add(TestChain.Right.HashAt(250));
        await ReportHeadsAsync(world, 300, 200, 100);
        await FeedAsync(world, engine, "http", isSoleDriver: true);
        await World.UntilAsync(() => Task.FromResult(Rejections() > 0), "The rejection was not reported.");
        engine.IsStuck = true;
        await World.UntilAsync(() => Task.FromResult(engine.HasStuckCall), "The block was not resent.");

        // Twice, because the first report may have been sent before the client hung.
        for (int i = 0; i < 2; i++)
        {
            int before = Rejections();
            time.Skip(TimeSpan.FromSeconds(30));
            await World.UntilAsync(() => Task.FromResult(Rejections() > before), "The rejection was not repeated.");
        }

        int Rejections() => reports.All.Count(static r => r.Rejected == TestChain.Right.IdAt(250));
    }

    /// <summary>Initially, the silo that starts first hosts all nodes.</summary>
    [Fact]
    public async Task Nodes_are_spread_over_the_silos()
    {
        const int count = 20;
        ShiftedTime time = new();
        await using World world = await World.StartAsync(new WorldOptions { Silos = 2, Time = time });
        for (int i = 0; i < count; i++)
            await world.Grains.GetNode($"replica-{i}").Configure(
                new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = "http://127.0.0.1:9/" });
        IManagementGrain silos = world.Grains.GetGrain<IManagementGrain>(0);
        int[] shares = [];
        await World.UntilAsync(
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
        WorldOptions options = new() { Following = new FollowOptions { Depth = FollowOptions.All } };
        await using World old = await StartAsync(300, options: options with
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
        await using World successor = await old.StartBesideAsync(options);
        await ReportHeadsAsync(successor, 299, 200, 100);
        await successor.Grains.GetNode("replica").Poke();
        await UntilAtTipAsync(successor.Grains.GetNode("replica"));

        time.Skip(TimeSpan.FromSeconds(6));
        int before = callCount;
        await ReportHeadsAsync(old, 300, 250, 100);
        await World.UntilAsync(
            async () => await old.Silos.CountActiveAsync<NodeGrain>() == 0, "The old activation remains.");

        Assert.Equal(before, callCount);

        static Task UntilAtTipAsync(INodeGrain node) => World.UntilAsync(
            async () => HasAll(await node.GetReport()), "The node is not at the tip.");
    }

    /// <summary>A copy of the state must not grant access to the node.</summary>
    [Fact]
    public async Task Node_URL_and_JWT_secret_are_stored_encrypted_and_unreadable_with_another_key()
    {
        await using World world = await World.StartAsync();
        NodeSetup setup = new()
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = "http://user:password@127.0.0.1:9/path-key",
            JwtSecret = [.. Enumerable.Range(1, 32).Select(static i => (byte)i)],
        };
        await world.Grains.GetNode("replica").Configure(setup);
        StateRow stored = (await world.State!.ReadAsync(new StateKey("node", "replica", "node"), Token))!;
        string text = Encoding.UTF8.GetString(stored.Payload);
        Assert.DoesNotContain("password", text, StringComparison.Ordinal);
        Assert.DoesNotContain("path-key", text, StringComparison.Ordinal);
        Assert.DoesNotContain(Convert.ToBase64String(setup.JwtSecret), text, StringComparison.Ordinal);

        byte[] otherKey = [.. Enumerable.Repeat((byte)7, 32)];
        await using World locked = await world.StartBesideAsync(new WorldOptions { SecretKey = otherKey });
        INodeGrain node = locked.Grains.GetNode("replica");
        Assert.Contains("add the node again", (await node.GetReport())!.Text, StringComparison.Ordinal);
        await node.Configure(setup);
        Assert.Equal(TestChain.Id, (await node.GetReport())!.ChainId);
    }

    private static async Task<World> StartAsync(int last, NodeReportRecorder? claims = null, WorldOptions? options = null)
    {
        World world = await World.StartAsync(options ?? new WorldOptions
        {
            Following = new FollowOptions { Depth = FollowOptions.All },
            Services = services => services.AddSingleton<IIncomingGrainCallFilter>(claims ?? new NodeReportRecorder()),
        });
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(1, (ulong)last, TrustRank.Signed), Token);
        return world;
    }

    /// <summary>Delivers a signed block to the silo, and waits until it is the client's head.</summary>
    private static Task GossipAsync(World world, ScriptedEngine engine, StoredBlock block)
    {
        world.Service<RecentPayloadCache>().OnSignedBlock(TestChain.Right.Spec, block);
        return World.UntilAsync(() => Task.FromResult(engine.Model.Head == block.Id), () => $"{engine.Model.Head}");
    }

    private static async Task ReportHeadsAsync(World world, ulong tip, ulong safe, ulong finalized, TestChain? chain = null)
    {
        TestChain of = chain ?? TestChain.Right;
        L2BlockRef Ref(ulong n) => new(of.IdAt(n), of[n].ParentHash, of[n].Timestamp, null, 0);
        IHeadGrain heads = world.Grains.GetHeads(TestChain.Id);
        await heads.OfferSource(new GatewaySourceConfig("http://127.0.0.1:1", SourceKind.OpNode, []));
        await heads.ReportSourceHeads(new SourceUpdate(Ref(tip), Ref(safe), Ref(finalized), null));
    }

    private static async Task<INodeGrain> FeedAsync(
        World world, ScriptedEngine engine, string scheme, string name = "replica", IEnumerable<byte>? secret = null,
        string? head = null, bool hasSupernode = false, bool isSoleDriver = false)
    {
        INodeGrain node = world.Grains.GetNode(name);
        await node.Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = new UriBuilder(engine.Url) { Scheme = scheme }.Uri.ToString(),
            JwtSecret = secret?.ToArray() ?? engine.JwtSecret,
            Head = head,
            HasSupernode = hasSupernode,
            IsSoleDriver = isSoleDriver,
        });
        return node;
    }

    /// <summary>The test chain is old, so a fully synced node may be in the waiting state.</summary>
    private static bool HasAll(NodeReport? node) =>
        node is { State: NodeState.AtTip or NodeState.Waiting, Head: not null } && node.Head == node.Top;

    private sealed class UnreachablePair : IPairLink
    {
        public string? Address => "http://other.example";

        public Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message) =>
            Task.FromResult<(PairSyncMessage? Answer, string? Problem)>((null, "unreachable"));
    }
}
