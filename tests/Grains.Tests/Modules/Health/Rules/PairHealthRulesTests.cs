using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>What an instance of an HA pair reports about the other.</summary>
public sealed class PairHealthRulesTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly PairReport Reachable = new() { Address = "http://other" };
    private static readonly PairReport Unreachable = Reachable with { Problem = "connection refused" };

    private static readonly NodeReport Node = new()
    {
        Name = "a",
        ChainId = 10,
        Address = "http://a:8551",
        Kind = NodeKind.Engine,
        IsConfigured = true,
        DrivenBy = PairDriver.ThisInstance,
    };

    [Fact]
    public void Status_of_the_other_instance_is_omitted_while_it_reports_a_fixed_mismatch()
    {
        NodeReport changed = Node with { Driver = NodeSetup.SoleDriver };
        PairReport other = Reachable with { Verdict = Assert.Single(Evaluate(Reachable, ViewOf(changed), Node)).Text };
        Assert.NotNull(new PairHealthRules(other, ViewOf(changed), [Node], hasAllNodes: true).BuildReport("h")!.Verdict);
        Assert.Null(new PairHealthRules(other, ViewOf(Node), [Node], hasAllNodes: true).BuildReport("h")!.Verdict);
    }

    [Theory]
    [InlineData("The configurations of the HA pair differ in the driver of a.", true)]
    [InlineData("Healthy.", false)]
    [InlineData(null, false)]
    public void Mismatch_is_recognized_by_the_wording_of_the_protocol(string? status, bool expected) =>
        Assert.Equal(expected, (Reachable with { Verdict = status }).ReportsMismatch());

    [Fact]
    public void Graceful_stop_is_a_problem_only_if_the_instance_does_not_return()
    {
        Assert.Empty(Evaluate(Unreachable, new PairSnapshot(null, StoppedFor: TimeSpan.FromMinutes(4)), Node));
        Assert.Empty(Evaluate(Unreachable, ViewOf() with { IsConnecting = true }, Node));
        HealthFinding late = Assert.Single(Evaluate(Unreachable, new PairSnapshot(null, StoppedFor: TimeSpan.FromMinutes(6))));
        Assert.Contains("was stopped and has not returned", late.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Killed_instance_is_one_problem_that_blames_no_op_node()
    {
        NodeReport taken = Node with { Failover = new FailoverReport { Count = 1, At = Now, IsFromPair = true } };
        HealthFinding found = Assert.Single(Evaluate(Unreachable, default, taken, taken with { Name = "b" }));
        Assert.Equal(("pairSilent", TimeSpan.Zero), (found.Code, found.GracePeriod));
        Assert.Empty(NodeStabilityRules.Evaluate(taken, [taken], Now, isPaired: true));

        // Its return is no second problem, but a failover from an instance that stayed reachable is one.
        PairHealthRules rules = new(Reachable, ViewOf(Node), [taken], hasAllNodes: true);
        Assert.Equal(
            "This instance (h) drives 1 client, and the other instance drives no clients.", rules.BuildReport("h")!.Note);
        Assert.Empty(rules.Evaluate([new Incident { Id = 1, Code = found.Code, Text = found.Text, Began = Now }], Now));
        Assert.Equal("nodeFailover", Assert.Single(rules.Evaluate([], Now)).Code);
    }

    [Fact]
    public void Configuration_differences_are_named()
    {
        NodeReport replicated = Node with { Name = "new", IsConfigured = false };
        Assert.Empty(Evaluate(Reachable, ViewOf(Node with { Address = "http://127.0.0.1:8551" }), Node, replicated));

        string[] chains =
        [
            .. PairConfigComparer.CompareChains(
                new() { ["10"] = new() { ["source"] = "set" } },
                new() { ["10"] = new() { ["source"] = "not set", ["of a later version"] = "on" }, ["130"] = [] }),
        ];
        HealthFinding found = Assert.Single(Evaluate(
            Reachable with { ChainDifferences = chains }, ViewOf(Node with { KeptAt = "safe" }), Node, Node with { Name = "b" }));
        Assert.Equal(
            "The configurations of the HA pair differ in chain 130 (missing on this instance); "
                + "chain 10 (source is set here, but not set on the other instance); node b (missing on the other instance); "
                + "node a (head is newest here, but safe on the other instance).",
            found.Text);
    }

    [Fact]
    public void Different_addresses_of_a_node_are_only_a_notice_unless_more_differs()
    {
        NodeReport remote = Node with { Address = "http://10.0.0.21:8551" };

        Assert.Equal(Severity.Notice, LevelOf(Reachable, remote));
        Assert.Equal(Severity.Warning, LevelOf(Reachable, remote with { KeptAt = "safe" }));
        Assert.Equal(Severity.Warning, LevelOf(Reachable with { ChainDifferences = ["chain 10"] }, remote));

        static Severity LevelOf(PairReport other, NodeReport remote) =>
            Assert.Single(Evaluate(other, ViewOf(remote), Node)).Level;
    }

    [Fact]
    public void Node_with_two_differences_is_named_once()
    {
        NodeReport observed = Node with { Address = "http://a:8545", Driver = NodeSetup.Observe };

        Assert.Equal(
            "node a (the address is http://a:8545 here, but http://a:8551 on the other instance; "
                + "driver is observe here, but any on the other instance)",
            Assert.Single(PairConfigComparer.CompareNodes([observed], [Node])));
    }

    [Theory]
    [InlineData(NodeState.Paused, ServingStatus.Unreachable, 0)]
    [InlineData(NodeState.Paused, ServingStatus.Serving, 1)]
    [InlineData(NodeState.Unreachable, ServingStatus.Unreachable, 1)]
    public void Node_of_one_instance_is_a_difference_unless_it_is_paused_and_unreachable(
        NodeState state, ServingStatus serving, int differences)
    {
        NodeReport node = Node with { State = state, Serving = serving };

        Assert.Equal(differences, PairConfigComparer.CompareNodes([node], []).Count());
        Assert.Equal(differences, PairConfigComparer.CompareNodes([], [node]).Count());
        Assert.Single(PairConfigComparer.CompareNodes([node], [node with { KeptAt = "safe" }]));
    }

    [Fact]
    public void Observed_client_that_the_other_instance_drives_confirms_no_finalized_block()
    {
        NodeReport observed = Node with { Driver = NodeSetup.Observe, DrivenBy = null, Finality = new(default, default) };
        NodeReport report = PairNodeMapper.AddToReport(observed, null, ViewOf(Node with { State = NodeState.AtTip }), default);

        Assert.Equal(PairDriver.OtherInstance, report.DrivenBy);
        Assert.Equal(1, ObservationSummarizer.Summarize([observed, report], [], Now)![0].ConfirmedBy);
    }

    [Theory]
    [InlineData(NodeState.Paused, 1, true)]
    [InlineData(NodeState.Paused, 7, false)]   // may be an earlier pause
    [InlineData(NodeState.AtTip, 1, false)]
    [InlineData(NodeState.Standby, 1, false)]
    [InlineData(null, 1, false)]
    public void Pause_is_confirmed_only_by_a_later_report_that_shows_it(NodeState? remote, int age, bool expected)
    {
        PairSnapshot view = remote is { } state ? ViewOf(Node with { State = state }) : default;
        NodeReport report = PairNodeMapper.AddToReport(
            Node with { State = NodeState.Paused }, null, view with { Age = TimeSpan.FromSeconds(age) }, TimeSpan.FromSeconds(6));
        Assert.Equal(expected, report.IsPauseConfirmed);
        string text = NodeHealthRules.Evaluate(report, isChainLate: false)!.Text;
        Assert.Equal(!expected, text.Contains("Unconfirmed", StringComparison.Ordinal));
        Assert.True(expected || !text.Contains("no blocks", StringComparison.Ordinal), text);
    }

    private static PairSnapshot ViewOf(params NodeReport[] nodes) => new(nodes.ToDictionary(static n => n.Name));

    private static IEnumerable<HealthFinding> Evaluate(PairReport other, PairSnapshot view, params NodeReport[] nodes) =>
        new PairHealthRules(other, view, nodes, hasAllNodes: true).Evaluate([], Now);
}
