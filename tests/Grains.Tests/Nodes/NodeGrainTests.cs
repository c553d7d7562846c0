using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Silo.Nodes;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;
using OpSync.Storage;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>Execution clients that a silo feeds from its store.</summary>
public sealed class NodeGrainTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("http")]
    [InlineData("ws")]   // the form that the settings of op-node and base-consensus have
    public async Task Client_hears_of_the_heads_of_the_trusted_source(string scheme)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await TellAsync(world, 300, 200, 100);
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
    public async Task Client_that_only_backfills_its_history_is_driven_to_the_tip(ClientKind kind)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: kind) { IsBackfilling = true };
        engine.Do(static model =>
        {
            model.NewPayload(TestChain.Right.IdAt(1), TestChain.Right.IdAt(0).Hash);
            model.Choose(TestChain.Right.IdAt(1), null, null);
        });
        await TellAsync(world, 300, 200, 100);
        await FeedAsync(world, engine, "http");
        await World.UntilAsync(
            () => Task.FromResult(engine.Model.Safe == TestChain.Right.IdAt(200)), () => $"{engine.Model.Head}");
    }

    [Fact]
    public async Task Client_above_a_gap_is_driven_from_its_own_head()
    {
        await using World world = await StartAsync(100);
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(201, 300, TrustRank.Signed), Token);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        engine.Do(static model =>
        {
            for (ulong n = 1; n <= 200; n++) model.NewPayload(TestChain.Right.IdAt(n), TestChain.Right.IdAt(n - 1).Hash);
            model.Choose(TestChain.Right.IdAt(200), null, null);
        });
        await TellAsync(world, 300, 90, 80);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await World.UntilAsync(async () => HasAll(await node.GetReport()) && engine.Head == 300, () => $"{engine.Model.Head}");
        Assert.Equal(TestChain.Right.IdAt(100), (await world.Grains.GetHeads(TestChain.Id).GetReport()).Stored);
    }

    [Fact]
    public async Task Node_in_a_backoff_reports_the_same_tip_as_the_others()
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine good = new(TestChain.Right.Spec), foreign = new(TestChain.Right.Spec, chainId: 10);
        await TellAsync(world, 300, 200, 100);
        INodeGrain first = await FeedAsync(world, good, "http"), second = await FeedAsync(world, foreign, "http", "foreign");
        await World.UntilAsync(async () => HasAll(await first.GetReport()), () => $"{good.Model.Head}");
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(301, 310, TrustRank.Signed), Token);
        await TellAsync(world, 310, 200, 100);
        await World.UntilAsync(async () => (await first.GetReport())!.Newest == 310, () => $"{good.Model.Head}");
        Assert.Equal(310UL, (await second.GetReport())!.Newest);
    }

    [Fact]
    public async Task Failover_is_reported_with_its_block_and_the_op_node_on_the_same_host()
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec);
        await TellAsync(world, 300, 200, 100);
        await world.Grains.GetNode("rollup").Configure(
            new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
        INodeGrain node = await FeedAsync(world, engine, "http");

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

        await World.UntilAsync(async () => (await node.GetReport())!.Failover?.Driver is not null, () => $"{engine.Model.Head}");
        FailoverReport failover = (await node.GetReport())!.Failover!;
        Assert.Equal((1, stalledAt, "rollup", null), (failover.Count, failover.Block, failover.Driver, failover.FailbackAt));
    }

    /// <summary>What was safe before an outage may be dead. A source that has just started answers, and does not know it
    /// yet.</summary>
    [Fact]
    public async Task Client_hears_of_no_safe_block_that_the_trusted_source_does_not_name_now()
    {
        await using World world = await StartAsync(300);
        await TellAsync(world, 300, 200, 100);
        await world.Grains.GetHeads(TestChain.Id).ReportSourceHeads(new SourceUpdate(null, null, null, null));
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await World.UntilAsync(() => Task.FromResult(engine.Model.Finalized is not null), () => $"{engine.Model.Head}");
        Assert.Equal([TestChain.Right.IdAt(100)], engine.Model.Named);
    }

    /// <summary>L1 has left blocks that were safe. Neither before nor after the trusted source says so, the client hears of one
    /// that is dead by its word.</summary>
    /// <param name="keeps">Blocks that it has not pruned; null for all.</param>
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

        // A source says the same until it knows more. One that is silent for a minute counts for nothing.
        Task UntilSafeAsync(ulong tip, ulong safe, ulong finalized, TestChain chain) => World.UntilAsync(
            async () =>
            {
                await TellAsync(world, tip, safe, finalized, chain);
                return engine.Model.Safe == chain.IdAt(safe);
            },
            () => $"{engine.Model.Head}, safe {engine.Model.Safe}, not {chain.IdAt(safe)}");
    }

    /// <summary>It hears of its head once the chain has the block. By then it has run it.</summary>
    [Fact]
    public async Task Client_at_the_tip_gets_a_signed_block_once_and_before_it_is_stored()
    {
        await using World world = await StartAsync(300);
        await TellAsync(world, 300, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        AppendItem[] next = TestChain.Right.ItemsOf(301, 301, TrustRank.Signed);
        await HearAsync(world, engine, next[0].Block);
        (BlockId head, int payloads) = (engine.Model.Head, engine.Model.Payloads);

        await world.Store.AppendAsync(next, Token);
        await TellAsync(world, 301, 200, 100);

        await World.UntilAsync(() => Task.FromResult(engine.Head == 301), () => $"{engine.Model.Head}");
        Assert.Equal((TestChain.Right.IdAt(300), payloads), (head, engine.Model.Payloads));
    }

    [Fact]
    public async Task Client_that_got_a_block_early_follows_the_chain_to_another_one()
    {
        await using World world = await StartAsync(299);
        await TellAsync(world, 299, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await HearAsync(world, engine, TestChain.Right.ItemsOf(300, 300, TrustRank.Signed)[0].Block);

        await world.Store.AppendAsync(TestChain.Fork.ItemsOf(300, 300, TrustRank.Signed), Token);
        await TellAsync(world, 300, 200, 100, TestChain.Fork);

        await World.UntilAsync(() => Task.FromResult(engine.Head == 300), () => $"{engine.Model.Head}");
        Assert.Equal(TestChain.Fork.IdAt(300), engine.Model.Head);
    }

    [Theory]
    [InlineData("safe", 200, 250)]
    [InlineData("finalized", 100, 150)]
    [InlineData("10m", 0, 20)]   // 300 blocks
    public async Task Client_is_kept_behind_the_newest_block(string head, ulong first, ulong then)
    {
        await using World world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await TellAsync(world, 300, 200, 100);
        await World.UntilAsync(
            async () => (await world.Grains.GetHeads(TestChain.Id).GetReport()).Safe?.Id.Number == 200, "The chain has no head.");
        INodeGrain node = await FeedAsync(world, engine, "http", head: head);
        await World.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
        NodeReport report = (await node.GetReport())!;
        Assert.Equal((first, 0UL, 300 - first), (engine.Head, report.Missing, report.Behind));
        Assert.Equal(report.HeadAt, TestChain.Right.Spec.TimeOf(first));   // readers hear how old that is
        Assert.Equal(0, report.LateSeconds);

        // Nobody knows for a while what is safe: it stays where it is.
        await world.Grains.GetHeads(TestChain.Id)
            .ReportSourceHeads(new SourceUpdate(null, null, null, null, "It does not answer."));
        await node.Poke();
        Assert.Equal(first, engine.Head);

        await world.Store.AppendAsync(TestChain.Right.ItemsOf(301, 320, TrustRank.Signed), Token);
        await TellAsync(world, 320, 250, 150);
        await World.UntilAsync(() => Task.FromResult(engine.Head == then), () => $"{engine.Model.Head}");
        await node.Pause(true);   // nobody calls the client while its book is read
        Assert.All(engine.Model.Named, b => Assert.InRange(b.Number, 0UL, then));
    }

    /// <summary>What its own driver does with it shows, and so does its end.</summary>
    [Theory]
    [InlineData(false, NodeState.Paused)]
    [InlineData(true, NodeState.Standby)]   // its op-supernode bears no second driver, also while it stands still
    public async Task Client_that_is_left_to_others_is_looked_at_and_told_nothing(bool hasSupernode, NodeState state)
    {
        await using World world = await StartAsync(300);
        await TellAsync(world, 300, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", hasSupernode: hasSupernode);
        if (!hasSupernode) await node.Pause(true);
        int told = engine.Orders;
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
        Assert.Equal((hasSupernode ? NodeState.Unreachable : state, told), (last!.State, engine.Orders));
    }

    /// <summary>The client refuses tokens of another hour, and rests between two tries.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task Client_gets_its_blocks_as_soon_as_a_wrong_clock_is_set_right(int hours)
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

    /// <summary>Only OpSync feeds it. After each start it has no heads until a block comes.</summary>
    [Theory]
    [InlineData(OpNodeKind.Base)]
    [InlineData(OpNodeKind.OpNode)]
    public async Task Op_node_is_brought_to_the_tip_after_each_start(OpNodeKind kind)
    {
        await using World world = await StartAsync(300);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec, kind: kind);
        await TellAsync(world, 300, 200, 100);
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
    [InlineData("metrics-only", false)]   // it hears of the upgrade, and does not follow it
    public async Task Node_of_Base_tells_of_upgrades_that_L1_announces(string mode, bool isReady)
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

    /// <summary>The Engine API of op-reth does not tell.</summary>
    [Fact]
    public async Task Ordinary_rpc_of_a_client_tells_which_upgrades_it_knows()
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
            "Nobody knows whether it knows the next upgrade.");
    }

    [Theory]
    [InlineData("http")]
    public async Task Wrong_secret_is_told_as_that(string scheme)
    {
        await using World world = await StartAsync(1);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, scheme, secret: Enumerable.Repeat((byte)1, 32));
        await World.UntilAsync(
            async () => (await node.GetReport())!.Text.Contains("JWT", StringComparison.Ordinal), "The secret is not named.");
    }

    [Fact]
    public async Task Client_that_calls_a_block_invalid_stops_alone_and_the_chain_hears_of_it()
    {
        NodeReportRecorder claims = new();
        await using World world = await StartAsync(300, claims);
        await using ScriptedEngine good = new(TestChain.Right.Spec), bad = new(TestChain.Right.Spec);
        bad.Model.Bad.Add(TestChain.Right.HashAt(250));
        await TellAsync(world, 300, 200, 100);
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

        // It still shows that the block is right.
        await node.Pause(true);
        await World.UntilAsync(
            () => Task.FromResult(claims.All.Any(static c => c is { Node: "good", Executed: not null, IsWitness: true })),
            "The chain hears nothing of a paused client.");
    }

    /// <summary>The silo that starts first takes all nodes at first.</summary>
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
    public async Task Frozen_silo_that_wakes_beside_its_successor_tells_the_client_nothing()
    {
        int told = 0;
        ShiftedTime time = new();
        WorldOptions options = new() { Following = new FollowOptions { Depth = FollowOptions.All } };
        await using World old = await StartAsync(300, options: options with
        {
            Time = time,
            Services = services => services.AddSingleton<INodeLinks>(s => StubProxy.Over<INodeLinks>(
                ActivatorUtilities.CreateInstance<NodeLinks>(s),
                (method, _) => method.Name == nameof(INodeLinks.DoAsync) && Interlocked.Increment(ref told) < 0 ? method : null)),
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await TellAsync(old, 299, 200, 100);
        await UntilAtTipAsync(await FeedAsync(old, engine, "http"));
        await using World successor = await old.StartBesideAsync(options);
        await TellAsync(successor, 299, 200, 100);
        await successor.Grains.GetNode("replica").Poke();
        await UntilAtTipAsync(successor.Grains.GetNode("replica"));

        time.Skip(TimeSpan.FromSeconds(6));
        int before = told;
        await TellAsync(old, 300, 250, 100);
        await World.UntilAsync(
            async () => await old.Silos.CountActiveAsync<NodeGrain>() == 0, "The old activation goes on.");

        Assert.Equal(before, told);

        static Task UntilAtTipAsync(INodeGrain node) => World.UntilAsync(
            async () => HasAll(await node.GetReport()), "The node is not at the tip.");
    }

    /// <summary>Whoever has a copy of the state has no way into the node.</summary>
    [Fact]
    public async Task Secret_is_stored_sealed_and_needs_the_key_of_the_service()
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

    /// <summary>Has the silo hear a signed block until a client has it, which may not wait for it yet.</summary>
    private static Task HearAsync(World world, ScriptedEngine engine, StoredBlock block) => World.UntilAsync(
        () =>
        {
            world.Service<RecentPayloadCache>().OnSignedBlock(TestChain.Right.Spec, block);
            return Task.FromResult(engine.Model.Find(block.Hash) is not null);
        },
        () => $"{engine.Model.Head}");

    private static async Task TellAsync(World world, ulong tip, ulong safe, ulong finalized, TestChain? chain = null)
    {
        TestChain of = chain ?? TestChain.Right;
        L2BlockRef Ref(ulong n) => new(of.IdAt(n), of[n].ParentHash, of[n].Timestamp, null, 0);
        IHeadGrain heads = world.Grains.GetHeads(TestChain.Id);
        await heads.OfferSource(new GatewaySourceConfig("http://127.0.0.1:1", SourceKind.OpNode, []));
        await heads.ReportSourceHeads(new SourceUpdate(Ref(tip), Ref(safe), Ref(finalized), null));
    }

    private static async Task<INodeGrain> FeedAsync(
        World world, ScriptedEngine engine, string scheme, string name = "replica", IEnumerable<byte>? secret = null,
        string? head = null, bool hasSupernode = false)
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
        });
        return node;
    }

    /// <summary>The chain of these tests is old, so a node that has all of it waits for more.</summary>
    private static bool HasAll(NodeReport? node) =>
        node is { State: NodeState.AtTip or NodeState.Waiting, Head: not null } && node.Head == node.Top;
}
