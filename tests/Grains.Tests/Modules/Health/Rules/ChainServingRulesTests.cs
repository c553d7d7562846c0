using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>The incident for a chain without a current replica.</summary>
public sealed class ChainServingRulesTests
{
    private static readonly NodeReport Current = new()
    {
        Name = "a",
        ChainId = TestChain.Id,
        Address = "",
        Kind = NodeKind.Engine,
        State = NodeState.AtTip,
        Head = new(100, default),
        LagSeconds = 1,
    };

    private static readonly NodeReport Stale = Current with { Name = "b", State = NodeState.Paused, LagSeconds = 60 };

    private readonly ChainServingRules _rules = new(served: []);

    [Fact]
    public void Chain_is_reported_once_its_last_current_replica_is_drained()
    {
        Assert.Null(Evaluate([Current, Stale]));

        HealthFinding? found = _rules.Evaluate(ChainOf([Current, Stale]), new RollingRestartReport { Drained = ["a"] }, [], []);

        Assert.Equal(Severity.Critical, found?.Level);
        Assert.Equal("No replica serves current blocks. Drained: a. Behind: b.", found?.Text);
    }

    [Fact]
    public void Current_node_that_cannot_replace_a_replica_does_not_prevent_the_incident()
    {
        NodeReport[] others =
        [
            Current with { TakesNoTraffic = true }, Current with { Kind = NodeKind.OpNode }, Current with { KeptAt = "safe" },
        ];

        Assert.All(others, other => Assert.NotNull(Evaluate([other, Stale])));
        Assert.Null(Evaluate([Stale with { TakesNoTraffic = true }]));
    }

    [Theory]
    [InlineData("chainSilent", null, false)]
    [InlineData("nodeUnreachable", "b", false)]
    [InlineData("nodeUnreachable", "a", true)]
    [InlineData("diskFills", null, true)]
    public void Chain_is_not_reported_if_a_critical_incident_covers_all_its_replicas(string code, string? node, bool isReported)
    {
        Assert.Equal(isReported, Evaluate([Stale], Critical(code, node)) is not null);
        Assert.NotNull(Evaluate([Stale], Critical(code, node) with { ChainId = 999 }));
        Assert.NotNull(Evaluate([Stale], Critical(code, node), Critical("noReplicaServing", node: null)));
    }

    [Fact]
    public void Catch_up_is_reported_only_after_a_replica_has_served()
    {
        ChainSnapshot chain = ChainOf([Stale with { State = NodeState.Syncing }]);
        HealthFinding[] catchingUp = [new(Conditions.NodeCatchingUp, "Catching up.")];
        Assert.Null(_rules.Evaluate(chain, fleet: null, catchingUp, []));
        Assert.Null(Evaluate([Stale with { State = NodeState.Unreachable, Head = null }]));

        Evaluate([Current]);

        Assert.NotNull(_rules.Evaluate(chain, fleet: null, catchingUp, []));
    }

    [Fact]
    public void Catch_up_after_a_restart_is_reported_if_a_replica_served_before_it()
    {
        List<ulong> stored = [];
        new ChainServingRules(stored).Evaluate(ChainOf([Current]), fleet: null, [], []);
        ChainSnapshot chain = ChainOf([Stale with { State = NodeState.Syncing }]);

        HealthFinding? found = new ChainServingRules(stored)
            .Evaluate(chain, fleet: null, [new HealthFinding(Conditions.NodeCatchingUp, "Catching up.")], []);

        Assert.Equal(Conditions.NoReplicaServing, found?.Condition);
    }

    [Fact]
    public void Status_shows_stalled_replicas_instead_of_a_lesser_problem()
    {
        Evaluate([Current]);
        HealthFinding[] pending = [new(Conditions.PeerUnreachable, "Peer p is unreachable."), Evaluate([Stale])!];

        Assert.Equal("Possible problem: No replica serves current blocks.", CatchUpEstimator.Describe([], pending));
    }

    private static ChainSnapshot ChainOf(NodeReport[] nodes) => new(TestChain.Right.Spec) { Nodes = nodes };

    private static Incident Critical(string code, string? node) =>
        new() { Id = 1, Code = code, Level = Severity.Critical, ChainId = TestChain.Id, Node = node, Text = "", Began = default };

    private HealthFinding? Evaluate(NodeReport[] nodes, params Incident[] open) =>
        _rules.Evaluate(ChainOf(nodes), fleet: null, [], open);
}
