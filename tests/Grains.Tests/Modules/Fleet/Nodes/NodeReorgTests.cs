using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.SiloKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>Execution clients during reorgs and after rejected blocks.</summary>
public sealed class NodeReorgTests
{
    /// <summary>
    /// An L1 reorg removes blocks that were safe. The client is never sent a block that the trusted source currently considers
    /// non-canonical.
    /// </summary>
    /// <param name="keeps">Number of recent blocks that the client retains; null for all.</param>
    [Theory]
    [InlineData(null)]
    [InlineData(64UL)]
    public async Task Client_follows_the_trusted_source_to_another_branch(ulong? keeps)
    {
        ShiftedTime time = new();
        await using SiloWorld world = await StartAsync(
            350, options: new WorldOptions { Following = StaticFollowing, Time = time });
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        engine.Model.Keeps = keeps;
        INodeGrain node = await FeedAsync(world, engine, "http");
        await UntilSafeAsync(350, 310, 200, TestChain.Right);
        await UntilSafeAsync(360, 305, 250, TestChain.Fork);
        await SiloWorld.UntilAsync(
            async () => HasAll(await node.GetReport()) && engine.Model.Head == TestChain.Fork.IdAt(360)
                && engine.Model.Finalized == TestChain.Fork.IdAt(250),
            () => $"{engine.Model.Head}");
        engine.Do(static client => Assert.All(client.Named, static block => Assert.True(
            (block.Number <= 310 && block == TestChain.Right.IdAt(block.Number))
                || (block.Number <= 305 && block == TestChain.Fork.IdAt(block.Number)),
            $"{block} was never safe")));

        // Repeat the report, as a real source does. A source that has not responded for 1 minute is ignored.
        Task UntilSafeAsync(ulong tip, ulong safe, ulong finalized, TestChain chain) => SiloWorld.UntilAsync(
            async () =>
            {
                // Shorten the waits before a reorg. The wall clock stays, because the client checks the time of each JWT.
                time.Skip(TimeSpan.FromMilliseconds(100));
                time.SkipWall(TimeSpan.FromMilliseconds(-100));
                await ReportHeadsAsync(world, tip, safe, finalized, chain);
                return engine.Model.Safe == chain.IdAt(safe) && engine.Model.Finalized == chain.IdAt(finalized);
            },
            () => $"{engine.Model.Head}, safe {engine.Model.Safe}, not {chain.IdAt(safe)}");
    }

    [Fact]
    public async Task Client_that_got_a_block_early_follows_the_chain_to_a_competing_block()
    {
        await using SiloWorld world = await StartAsync(299);
        await ReportHeadsAsync(world, 299, 200, 100);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await FeedAsync(world, engine, "http");
        await GossipAsync(world, engine, TestChain.Right.ItemsOf(300, 300, TrustRank.Signed)[0].Block);

        await world.Store.AppendAsync(TestChain.Fork.ItemsOf(300, 300, TrustRank.Signed), Token);
        await ReportHeadsAsync(world, 300, 200, 100, TestChain.Fork);

        await SiloWorld.UntilAsync(() => Task.FromResult(engine.Model.Head == TestChain.Fork.IdAt(300)), "No reorg.");
    }

    [Fact]
    public async Task Only_the_client_that_returns_INVALID_stops_and_the_head_grain_is_notified()
    {
        NodeReportRecorder claims = new();
        await using SiloWorld world = await StartAsync(300, claims);
        await using ScriptedEngine good = new(TestChain.Right.Spec), bad = new(TestChain.Right.Spec);
        bad.Model.Bad.Add(TestChain.Right.HashAt(250));
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain stopped = await FeedAsync(world, bad, "http", "bad"), node = await FeedAsync(world, good, "http", "good");
        await SiloWorld.UntilAsync(
            async () => (await stopped.GetReport())?.State == NodeState.Stopped
                && HasAll(await node.GetReport()),
            "One of them is not where it should be.");

        // Nodes report to the head grain in the background.
        ClientHeadUpdate[] all = await TestTime.UntilAsync(
            () => Task.FromResult(claims.All),
            static reports => reports.Any(static c => c is { Node: "bad", Rejected: not null })
                && reports.Any(static c => c is { Node: "good", Executed: not null }));
        Assert.Equal(
            ("Geth", "127.0.0.1", TestChain.Right.IdAt(250)),
            all.Where(static c => c is { Node: "bad", Rejected: not null }).Select(
                static c => (c.Client, c.Machine, c.Rejected!.Value)).Distinct().Single());
        Assert.Contains(all, static c => c is { Node: "good", Rejected: null, Executed: not null, IsWitness: false });

        // A paused client still confirms that the block is valid.
        await node.Pause(true);
        await SiloWorld.UntilAsync(
            () => Task.FromResult(claims.All.Any(static c => c is { Node: "good", Executed: not null, IsWitness: true })),
            "The chain got no report from a paused client.");
    }

    [Fact]
    public async Task Rejection_is_repeated_to_the_head_grain_while_the_client_hangs()
    {
        NodeReportRecorder reports = new();
        ShiftedTime time = new();
        await using SiloWorld world = await StartAsync(300, options: new WorldOptions
        {
            Following = StaticFollowing,
            Services = services => services.AddSingleton<IIncomingGrainCallFilter>(reports),
            Time = time,
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        engine.Model.Bad.Add(TestChain.Right.HashAt(250));
        await ReportHeadsAsync(world, 300, 200, 100);
        await FeedAsync(world, engine, "http", isSoleDriver: true);
        await SiloWorld.UntilAsync(() => Task.FromResult(Rejections() > 0), "The rejection was not reported.");
        engine.IsStuck = true;
        await SiloWorld.UntilAsync(() => Task.FromResult(engine.HasStuckCall), "The block was not resent.");

        // Twice, because the first report may have been sent before the client hung.
        for (int i = 0; i < 2; i++)
        {
            int before = Rejections();
            time.Skip(TimeSpan.FromSeconds(30));
            await SiloWorld.UntilAsync(() => Task.FromResult(Rejections() > before), "The rejection was not repeated.");
        }

        int Rejections() => reports.All.Count(static r => r.Rejected == TestChain.Right.IdAt(250));
    }
}
