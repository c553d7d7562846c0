using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Restarts;

/// <summary>Routes for fleet-wide operations.</summary>
public sealed class FleetGrainTests
{
    private static readonly RollingRestartPost Post = new() { Command = "first", Drain = 0, Settle = 0 };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rolling_restart_survives_a_silo_restart_and_a_new_command_resumes_it_after_a_failure()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Following = new FollowOptions { Depth = FollowOptions.All } });
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(1, 50, TrustRank.Signed), Token);
        await using ScriptedEngine a = new(TestChain.Right.Spec), b = new(TestChain.Right.Spec);
        await FeedAsync(world, "a", a);
        await FeedAsync(world, "b", b);
        foreach (string name in (string[])["a", "b"])   // if only one node were at the tip, the other would be restarted first
        {
            await SiloWorld.UntilAsync(
                async () => (await world.Grains.GetNode(name).GetReport())!.State == NodeState.AtTip, $"{name} lags.");
        }

        Assert.Equal("There is no node 'c'.", (await Fleet().BeginRollingRestart(Post with { Nodes = ["c"] })).Refusal);
        Assert.Null((await Fleet().BeginRollingRestart(Post)).Refusal);
        RollingRestartReport report = await UntilAsync("first", [], "away waiting");
        Assert.Equal((TestChain.Right.IdAt(50), true, false), (report.Nodes[0].Head, report.IsOut("a"), report.IsOut("b")));
        Assert.NotNull((await Fleet().BeginRollingRestart(Post with { Command = "second" })).Refusal);
        await SiloWorld.UntilAsync(
            async () => (await world.Grains.GetHealthMonitor().Evaluate())
                .Troubles.Any(static t => (t.Code, t.Node) == ("nodeInTurn", "a")),
            "The watch does not say that it is restarted.");

        await world.KillAsync();
        await world.StartSiloAsync();
        Assert.True((await Fleet().GetReport()).IsOut("a"));
        await UntilAsync("first", new() { ["a"] = 0 }, "done away");
        Assert.Contains(
            "exited with code 3", (await UntilAsync("first", new() { ["b"] = 3 }, "done failed")).Note, StringComparison.Ordinal);

        Assert.Null((await Fleet().BeginRollingRestart(Post with { Command = "second" })).Refusal);
        Assert.NotNull((await Fleet().StepRollingRestart(new RollingRestartStepPost { Command = "first" })).Refusal);
        await UntilAsync("second", [], "done away");
        Assert.Contains("b", (await Fleet().GetReport()).PlannedRestarts!);
        Assert.False(
            (await Fleet().StepRollingRestart(new RollingRestartStepPost { Command = "second", Ends = true })).IsOut("b"));

        IFleetGrain Fleet() => world.Grains.GetFleet();

        async Task<RollingRestartReport> UntilAsync(string command, Dictionary<string, int?> scripts, string stages)
        {
            RollingRestartReport last = await Fleet().GetReport();
            await SiloWorld.UntilAsync(
                async () =>
                {
                    last = await Fleet().StepRollingRestart(new RollingRestartStepPost { Command = command, Scripts = scripts });
                    return StagesOf(last) == stages;
                },
                () => $"{StagesOf(last)}: {last.Refusal} {last.Note}");
            return last;
        }
    }

    [Fact]
    public async Task Client_stuck_on_a_block_that_other_clients_have_requires_a_restart()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Time = time, Following = new FollowOptions { Depth = FollowOptions.All } });
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(1, 50, TrustRank.Signed), Token);
        await using ScriptedEngine well = new(TestChain.Right.Spec), stuck = new(TestChain.Right.Spec) { IsStuck = true };
        await FeedAsync(world, "well", well);
        await FeedAsync(world, "stuck", stuck);
        await SiloWorld.UntilAsync(
            async () => well.Head == 50 && stuck.HasStuckCall
                && (await ReportAsync()).Note?.Contains("sending blocks", StringComparison.Ordinal) == true,
            "It does not work on a block.");
        IFleetGrain turn = world.Grains.GetFleet();
        Assert.False(await turn.MustRestart("stuck"));
        time.Skip(TimeSpan.FromMinutes(10));
        await SiloWorld.UntilAsync(() => turn.MustRestart("stuck"), "It is not to be restarted.");
        Assert.False(await turn.MustRestart("well"));

        // The clock was ahead when the restart was recorded. The restarting client must not be flagged again.
        await world.KillAsync();
        time.SkipWall(TimeSpan.FromMinutes(-30));
        await world.StartSiloAsync();
        Assert.False(await world.Grains.GetFleet().MustRestart("stuck"));

        async Task<NodeReport> ReportAsync() => (await world.Grains.GetNode("stuck").GetReport())!;
    }

    private static string StagesOf(RollingRestartReport report) =>
        string.Join(' ', report.Nodes.Select(static n => n.Stage.ToString().ToLowerInvariant()));

    private static async Task FeedAsync(SiloWorld world, string name, ScriptedEngine engine)
    {
        await world.Grains.GetNodeRegistry().Add(name);
        await world.Grains.GetNode(name).Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"{engine.Url}",
            JwtSecret = engine.JwtSecret,
        });
    }
}
