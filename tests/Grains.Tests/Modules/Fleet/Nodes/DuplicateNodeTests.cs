using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>One client that has two activations of its grain, or two node names.</summary>
public sealed class DuplicateNodeTests
{
    [Fact]
    public async Task Activation_ends_by_itself_when_a_duplicate_has_stored_a_pause_after_a_membership_change()
    {
        WorldOptions options = new() { Following = new FollowOptions { Depth = FollowOptions.All } };
        await using SiloWorld world = await StartAsync(5, options: options with { Silos = 2 });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: true);
        await TestTime.UntilAsync(node.GetReport, HasAll);

        // A second cluster on the same store has its own grain directory, as a silo does that has lost the entry.
        await using (SiloWorld beside = await world.StartBesideAsync(options))
        {
            await TestTime.UntilAsync(() => TryPauseAsync(beside.Grains.GetNode("replica")), static isPaused => isPaused);
        }

        await TestTime.UntilAsync(node.GetReport, static n => n!.State == NodeState.Paused);

        // The first activation can win a write.
        static async Task<bool> TryPauseAsync(INodeGrain duplicate) =>
            await Record.ExceptionAsync(() => duplicate.Pause(true)) is null;
    }

    [Fact]
    public async Task Observed_client_that_is_added_under_a_second_name_opens_a_warning_with_both_names()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        NodeSetup setup =
            new() { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = $"{engine.Url}", JwtSecret = engine.JwtSecret };
        NodeCatalog catalog = new(world.Grains);
        await catalog.PutAsync("trial", NodeOrigin.File, setup.AsReadOnly());
        await catalog.PutAsync("again", NodeOrigin.Command, setup);

        HealthSummary health = await TestTime.UntilAsync(
            () =>
            {
                time.Skip(TimeSpan.FromSeconds(2));
                return world.Grains.GetHealthMonitor().Evaluate();
            },
            static health => health.Troubles.Any(static i => i.Code == "nodeTwice"));

        Incident incident = Assert.Single(health.Troubles, static i => i.Code == "nodeTwice");
        Assert.Equal(("again", Severity.Warning), (incident.Node, incident.Level));
        Assert.Contains("'trial'", incident.Text, StringComparison.Ordinal);
    }

    /// <summary>All host names resolve to one address.</summary>
    [Theory]
    [InlineData("http://host:9545", "http://10.0.0.1:9551", "http://10.0.0.1:9545", true)]
    [InlineData("http://host:8545", "http://10.0.0.1:8551", null, true)]
    [InlineData("http://host:8545", "http://host:8551", "http://host:9545", false)]
    [InlineData("http://host:8545", "http://host:9551", null, false)]
    [InlineData("http://proxy:8000/a", "http://proxy:8000/b", null, false)]
    [InlineData("https://a.example", "https://b.example", null, false)]
    public void Two_nodes_are_one_client_if_they_share_a_port(string observed, string engine, string? rpc, bool expected)
    {
        NodeReport[] nodes = [ReportOf("a", observed, observed, NodeSetup.Observe), ReportOf("b", engine, rpc, driver: null)];

        Assert.Equal(expected, ObservedDuplicateRules.Evaluate(nodes).Any());
        NodeReport[] bothObserved = [nodes[0], nodes[1] with { Driver = NodeSetup.Observe }];
        Severity[] levels = expected ? [Severity.Notice] : [];
        Assert.Equal(levels, ObservedDuplicateRules.Evaluate(bothObserved).Select(static f => f.Level));

        static NodeReport ReportOf(string name, string url, string? rpc, string? driver) => new()
        {
            Name = name,
            ChainId = 10,
            Address = "",
            Driver = driver,
            EndpointKeys = NodeEndpointKeys.Of(new() { ChainId = 10, Kind = NodeKind.Engine, Url = url, Rpc = rpc }, "10.0.0.1"),
        };
    }
}
