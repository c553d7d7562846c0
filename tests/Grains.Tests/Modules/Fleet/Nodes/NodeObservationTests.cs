using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>Nodes that OpSync polls without driving them.</summary>
public sealed class NodeObservationTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(NodeSetup.Observe, true)]
    [InlineData(NodeSetup.Observe, false)]
    [InlineData(null, true)]   // on standby
    public async Task Finalized_heads_are_compared_at_the_lower_of_their_heights(string? driver, bool hasDiverged)
    {
        await using SiloWorld world = await StartAsync(30);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await ReportHeadsAsync(world, 30, 25, 20);
        engine.Do(model =>
        {
            // The client is ahead, so OpSync has no reason to take over.
            for (ulong n = 1; n <= 40; n++) model.NewPayload(Own(n), Own(n - 1).Hash);
            model.Choose(Own(40), null, null);
        });
        await world.Grains.GetNodeRegistry().Add("replica");
        INodeGrain node = world.Grains.GetNode("replica");
        NodeSetup setup =
            new() { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = $"{engine.Url}", JwtSecret = engine.JwtSecret };
        await node.Configure(setup.AsReadOnly());
        await node.Configure(setup.WithDriver(driver));

        foreach (ulong finalized in (ulong[])[15, 28])
        {
            engine.Do(model => model.Choose(model.Head, Own(finalized), Own(finalized)));
            ulong height = Math.Min(finalized, 20);
            FinalityComparison expected = new(Own(height), TestChain.Right.IdAt(height));
            await TestTime.UntilAsync(node.GetReport, n => n!.Finality == expected);
        }

        await TestTime.UntilAsync(world.Grains.GetHealthMonitor().Evaluate, health => hasDiverged
            ? health.Troubles.Any(static i => i is { Code: "nodeFinalityConflict", Level: Severity.Critical })
            : health.Observed is [{ ConfirmedBy: 1, ConfirmedHeight: 20 }]);

        BlockId Own(ulong n) => hasDiverged && n > 10 ? new BlockId(n, Hash32.Parse($"0x{n:x64}")) : TestChain.Right.IdAt(n);
    }

    [Fact]
    public async Task Observe_mode_of_the_service_applies_to_running_and_new_nodes()
    {
        await using SiloWorld world = await StartAsync(5);
        await using ScriptedEngine first = new(TestChain.Right.Spec), second = new(TestChain.Right.Spec);
        INodeGrain running = await FeedAsync(world, first, "http", "first", isSoleDriver: true);
        ReloadableOptions<SiloSettings> settings = world.Service<ReloadableOptions<SiloSettings>>();

        settings.Publish(settings.CurrentValue with { IsObserving = true });

        INodeGrain added = await FeedAsync(world, second, "http", "second", isSoleDriver: true);
        await TestTime.UntilAsync(running.GetReport, static n => n!.IsObserved);
        Assert.Equal(NodeSetup.Observe, (await running.GetOverrides())!.Setup.Driver);
        Assert.True((await added.GetReport())!.IsObserved);
        Assert.Equal(0, second.Orders);
    }

    [Fact]
    public async Task Observe_mode_in_the_file_overrides_the_stored_driver()
    {
        await using SiloWorld world = await StartAsync(5);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        ReloadableOptions<SiloSettings> settings = world.Service<ReloadableOptions<SiloSettings>>();
        settings.Publish(settings.CurrentValue with { ObservedNodes = ["replica"] });
        NodeSetup stored = new() { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = $"{engine.Url}", IsConfigured = true };

        Assert.True((await world.Grains.GetNode("replica").Configure(stored)).IsObserved);
        Assert.False((await world.Grains.GetNode("other").Configure(stored)).IsObserved);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void Takeover_after_observe_mode_is_a_failover_unless_the_client_had_no_op_node(
        bool isAlone, bool hasFailedOver, bool isFailover)
    {
        NodeSetup setup = new() { ChainId = 10, Kind = NodeKind.Engine, Url = "http://a:8551/", IsConfigured = true };
        NodeDocument node = new NodeDocument().WithSetup(setup) with
        {
            IsAlone = isAlone,
            OpenFailover = hasFailedOver ? new(1, default, 7) : null,
        };

        Assert.Equal(isFailover, node.WithObserveOverride(isOn: true).WithSetup(setup).IsStandby);
        Assert.True(node.WithObserveOverride(isOn: true).WithSetup(setup.AsReadOnly()).WithSetup(setup).IsStandby);
    }

    [Fact]
    public void Declaring_the_sole_driver_ends_the_open_failover()
    {
        NodeSetup setup = new() { ChainId = 10, Kind = NodeKind.Engine, Url = "http://a:8551/" };
        NodeDocument node = new NodeDocument().WithSetup(setup) with { OpenFailover = new(1, default, 7) };

        Assert.NotNull(node.WithSetup(setup).OpenFailover);
        Assert.Null(node.WithSetup(setup.WithDriver(NodeSetup.SoleDriver)).OpenFailover);
    }

    [Fact]
    public async Task Paused_client_that_stops_responding_is_a_warning()
    {
        await using SiloWorld world = await StartAsync(5);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await node.Pause(true);

        engine.IsUp = false;

        NodeReport report = (await TestTime.UntilAsync(node.GetReport, static n => n!.IsSilent))!;
        HealthFinding found = Assert.Single(NodeObservationRules.Evaluate(report, Now));
        Assert.Equal(("nodePausedUnreachable", Severity.Warning), (found.Code, found.Level));
        Assert.Empty(NodeObservationRules.Evaluate(report with { IsSilent = false }, Now));
    }

    [Fact]
    public void Ended_stall_is_described_as_resolving_and_counted_in_the_summary()
    {
        NodeReport driven = new() { Name = "a", ChainId = 10, Address = "", Kind = NodeKind.Engine };
        NodeReport node = driven with { Name = "b", Driver = NodeSetup.Observe, Stall = new(7, Now.AddSeconds(-9), Now) };
        IncidentTracker tracker = new(new HealthMonitorDocument());

        Incident stall = Assert.Single(tracker.Update(NodeObservationRules.Evaluate(node, Now), Now, TimeSpan.Zero));

        Assert.StartsWith(
            "Observe mode is on for 1 of 2 nodes. OpSync would have taken over in 1 stall (9 s in total)",
            ObservationSummarizer.Summarize([driven, node], [stall], Now)![0].Text, StringComparison.Ordinal);
        Assert.Equal("The stall has ended, so this incident resolves within seconds.", stall.Advice);
    }

    [Fact]
    public void Summary_is_one_sentence_once_only_the_source_is_observed()
    {
        NodeReport driven = new() { Name = "a", ChainId = 10, Address = "", Kind = NodeKind.Engine };
        NodeReport source = driven with { Name = "b", Driver = NodeSetup.Observe, TakesNoTraffic = true };

        Assert.Equal("Observe mode is on for 1 of 2 nodes.", ObservationSummarizer.Summarize([driven, source], [], Now)![0].Text);
    }

    [Fact]
    public void Summary_has_the_exact_duration_of_stalls_that_ended_between_two_evaluations()
    {
        IncidentTracker tracker = new(new HealthMonitorDocument());
        NodeReport node = new() { Name = "a", ChainId = 10, Address = "", Driver = NodeSetup.Observe };
        for (int second = 10; second < 400; second += 5)
        {
            DateTimeOffset now = Now.AddSeconds(second);
            if (second is 10 or 200) node = node with { Stall = new NodeStallReport(7, now.AddSeconds(-9), now.AddSeconds(-1)) };
            tracker.Update(NodeObservationRules.Evaluate(node, now), now, TimeSpan.FromSeconds(second));

            ObservationReport summary = Assert.Single(ObservationSummarizer.Summarize([node], tracker.List(now), now)!);
            Assert.Equal(second < 200 ? (1, 8L) : (2, 16L), (summary.Stalls, summary.StallSeconds));
        }
    }
}
