using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>Execution clients that a silo drives from its store.</summary>
public sealed class NodeGrainTests
{
    [Theory]
    [InlineData("http")]
    [InlineData("ws")]   // the scheme used in op-node and base-consensus settings
    public async Task Client_receives_the_heads_of_the_trusted_source(string scheme)
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain node = await FeedAsync(world, engine, scheme);
        await SiloWorld.UntilAsync(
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
    internal async Task Client_that_is_backfilling_its_own_history_still_receives_the_safe_head(ClientKind kind)
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: kind) { IsBackfilling = true };
        engine.Do(static model =>
        {
            model.NewPayload(TestChain.Right.IdAt(1), TestChain.Right.IdAt(0).Hash);
            model.Choose(TestChain.Right.IdAt(1), null, null);
        });
        await ReportHeadsAsync(world, 300, 200, 100);
        await FeedAsync(world, engine, "http");
        await SiloWorld.UntilAsync(
            () => Task.FromResult(engine.Model.Safe == TestChain.Right.IdAt(200)), () => $"{engine.Model.Head}");
    }

    [Fact]
    public async Task Node_with_the_decisions_of_its_next_client_only_polls_its_previous_one()
    {
        await using SiloWorld world = await StartAsync(100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: true);
        await SiloWorld.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");

        await node.Assign(new ClientDecisions { Client = "next" }, replaces: default);
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(101, 110, TrustRank.Signed), Token);

        // A driven client would get the next block long before another node has received all of them.
        await using ScriptedEngine other = new(TestChain.Right.Spec);
        await FeedAsync(world, other, "http", "other", isSoleDriver: true);
        await SiloWorld.UntilAsync(() => Task.FromResult(other.Model.Head.Number == 110), () => $"{other.Model.Head}");
        Assert.Equal(100UL, engine.Model.Head.Number);
    }

    [Fact]
    public async Task Client_whose_head_is_past_a_gap_in_the_store_is_driven_to_the_tip()
    {
        await using SiloWorld world = await StartAsync(100);
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(201, 300, TrustRank.Signed), Token);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        engine.Do(static model =>
        {
            for (ulong n = 1; n <= 200; n++) model.NewPayload(TestChain.Right.IdAt(n), TestChain.Right.IdAt(n - 1).Hash);
            model.Choose(TestChain.Right.IdAt(200), null, null);
        });
        await ReportHeadsAsync(world, 300, 90, 80);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await SiloWorld.UntilAsync(
            async () => HasAll(await node.GetReport()) && engine.Head == 300, () => $"{engine.Model.Head}");
        Assert.Equal(TestChain.Right.IdAt(100), (await world.Grains.GetHeads(TestChain.Id).GetReport()).Stored);
    }

    /// <summary>
    /// A block that was safe before an outage may have been reorged out. A source that has just started responds without knowing
    /// its heads yet.
    /// </summary>
    [Fact]
    public async Task Client_gets_only_the_finalized_head_after_a_restart_while_the_source_reports_no_heads()
    {
        await using SiloWorld world = await StartAsync(300);
        await ReportHeadsAsync(world, 300, 200, 100);
        IHeadGrain heads = world.Grains.GetHeads(TestChain.Id);
        await SiloWorld.UntilAsync(async () => (await heads.GetReport()).Finalized is not null, "No block was finalized.");

        // A recent report still counts, so simulate the outage by a restart, which keeps the heads and loses the reports.
        await world.Silos.DeactivateAsync(heads);
        await heads.ReportSourceHeads(new SourceUpdate(null, null, null, null));
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await SiloWorld.UntilAsync(
            async () =>
            {
                // Repeat the report, because each failed poll of the source replaces it.
                await heads.ReportSourceHeads(new SourceUpdate(null, null, null, null));
                return engine.Head == 300 && engine.Model.Finalized == TestChain.Right.IdAt(100);
            },
            () => $"{engine.Model.Head}");
        engine.Do(static client => Assert.Equal((100UL, 100UL), (client.Safe?.Number, client.Named.Max(static b => b.Number))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_follows_gossip_through_a_lost_message_while_the_store_fails_or_hangs(bool isHung)
    {
        await using SiloWorld world = await StartAsync(300);
        await ReportHeadsAsync(world, 300, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: true);
        await SiloWorld.UntilAsync(() => Task.FromResult(engine.Head == 300), () => $"{engine.Model.Head}");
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

        await SiloWorld.UntilAsync(
            async () => HasAll(await node.GetReport()) && engine.Head == 310, () => $"{engine.Model.Head}");
        Assert.Equal(1, endpoint.BlockReads[305]);
        outage.SetResult();
    }

    [Theory]
    [InlineData("safe", 200, 250)]
    [InlineData("finalized", 100, 150)]
    [InlineData("10m", 0, 20)]   // 300 blocks
    public async Task Client_is_held_at_its_configured_lagging_head(string head, ulong first, ulong then)
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(world, 300, 200, 100);
        await SiloWorld.UntilAsync(
            async () => (await world.Grains.GetHeads(TestChain.Id).GetReport()).Safe?.Id.Number == 200, "The chain has no head.");
        INodeGrain node = await FeedAsync(world, engine, "http", head: head);
        await SiloWorld.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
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
        await SiloWorld.UntilAsync(() => Task.FromResult(engine.Head == then), () => $"{engine.Model.Head}");
        await node.Pause(true);   // no call may reach the client while its history is read
        engine.Do(client => Assert.All(client.Named, b => Assert.InRange(b.Number, 0UL, then)));
    }

    /// <summary>The client rejects JWTs that are off by an hour, and there is a backoff between attempts.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task Client_gets_its_blocks_as_soon_as_clock_skew_is_corrected(int hours)
    {
        ShiftedTime time = new();
        time.SkipWall(TimeSpan.FromHours(hours));
        await using SiloWorld world = await StartAsync(100, options: new WorldOptions
        {
            Time = time,
            Following = StaticFollowing,
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await SiloWorld.UntilAsync(
            async () => (await node.GetReport())!.State == NodeState.Refusing, () => "It takes a token of another hour.");

        time.SkipWall(TimeSpan.FromHours(-hours));

        await SiloWorld.UntilAsync(async () => HasAll(await node.GetReport()), () => $"{engine.Model.Head}");
    }

    [Fact]
    public async Task Op_node_is_sent_no_block_while_it_is_an_active_sequencer()
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec) { IsSequencing = true };
        BlockId? head = opNode.Do(static m => m.Head);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain node = world.Grains.GetNode("replica");

        await node.Configure(new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });

        await SiloWorld.UntilAsync(
            async () => (await node.GetReport())!.Text.Contains("active sequencer", StringComparison.Ordinal),
            "The sequencer was not reported.");
        Assert.Equal(head, opNode.Do(static m => m.Head));

        opNode.Do(_ => opNode.IsSequencing = false);
        await SiloWorld.UntilAsync(
            () => Task.FromResult(opNode.Do(static m => m.Head) == TestChain.Right.IdAt(300)), "The node was not driven.");
    }

    /// <summary>OpSync is the node's only driver. After each start, the node has no heads until it receives a block.</summary>
    [Theory]
    [InlineData(OpNodeKind.Base)]
    [InlineData(OpNodeKind.OpNode)]
    internal async Task Op_node_is_brought_to_the_tip_after_each_start(OpNodeKind kind)
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec, kind: kind);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain node = world.Grains.GetNode("replica");
        await node.Configure(new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
        for (int start = 0; start < 2; start++)
        {
            await SiloWorld.UntilAsync(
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
}
