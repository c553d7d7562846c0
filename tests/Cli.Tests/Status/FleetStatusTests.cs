using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.Status;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Model;
using Xunit;

namespace OpSync.Cli.Tests.Status;

/// <summary><c>opsync status --watch</c> shows the problems of a large fleet on a terminal of 80 by 24.</summary>
public sealed class FleetStatusTests
{
    private const int Height = 23;

    [Theory]
    [InlineData(40, 3, "all healthy")]
    [InlineData(400, 3, "all healthy")]
    [InlineData(400, 100, "300 of them healthy")]
    public void Failing_nodes_and_the_health_status_stay_visible(int size, int failing, string summary)
    {
        IReadOnlyList<string> lines = Draw(size, failing, Height);

        int shown = lines.Count(static l => l.StartsWith("node-", StringComparison.Ordinal));
        Assert.Equal(Height, lines.Count);
        Assert.All(lines.Skip(4).Take(3), static l => Assert.Matches("^node-.* unreachable", l));
        Assert.Contains($"... {size - shown} more nodes, {summary}", lines);
        Assert.Contains($"Unhealthy: {failing} problems.", lines);
    }

    [Fact]
    public void Wide_status_without_a_height_lists_every_node_with_its_fractional_rate() =>
        Assert.Equal(40, Draw(40, 0, null, isWide: true).Count(static l => l.Contains(" 0.5 ", StringComparison.Ordinal)));

    [Theory]
    [InlineData(NodeState.Refusing, null, "-")]
    [InlineData(NodeState.AtTip, PairDriver.ThisInstance, "this instance")]
    [InlineData(NodeState.AtTip, PairDriver.Unknown, "-")]
    [InlineData(NodeState.Standby, PairDriver.OtherInstance, "other instance")]
    [InlineData(NodeState.Standby, PairDriver.OpNode, "its op-node")]
    public void Driver_column_names_only_a_known_driver(NodeState state, PairDriver? drivenBy, string expected)
    {
        NodeReport node = new() { Name = "a", ChainId = 10, Address = "http://a", Kind = NodeKind.Engine };
        Assert.Equal(expected, NodeColumns.DriverOf(node with { State = state, DrivenBy = drivenBy }));
    }

    [Theory]
    [InlineData(null, null, "OpSync (failover)")]
    [InlineData(null, PairDriver.ThisInstance, "this instance (failover)")]
    [InlineData("opsync", null, "OpSync")]
    [InlineData("opsync", PairDriver.ThisInstance, "this instance")]
    public void Driver_column_shows_a_takeover_as_a_failover_unless_OpSync_is_the_sole_driver(
        string? driver, PairDriver? drivenBy, string expected)
    {
        NodeReport node = new()
        {
            Name = "a",
            ChainId = 10,
            Address = "http://a",
            Kind = NodeKind.Engine,
            State = NodeState.AtTip,
            Driver = driver,
            DrivenBy = drivenBy,
            Failover = new FailoverReport { Count = 1, IsFromPair = false },
        };
        Assert.Equal(expected, NodeColumns.DriverOf(node));
    }

    [Theory]
    [InlineData(ServingStatus.Serving, 2, true)]
    [InlineData(ServingStatus.Behind, 100, false)]
    public void Node_on_standby_is_in_sync_only_while_its_head_is_current(ServingStatus serving, double lag, bool expected)
    {
        NodeReport node = new() { Name = "a", ChainId = 10, Address = "http://a", State = NodeState.Standby };
        Assert.Equal(expected, NodeColumns.IsInSync(node with { Serving = serving, LagSeconds = lag }));
    }

    [Fact]
    public void Draining_node_is_not_folded()
    {
        RollingRestartNodeReport draining = new() { Name = "node-39", Stage = RollingRestartStage.Leaving };

        IReadOnlyList<string> lines = Draw(40, 0, Height, new RollingRestartReport { IsHeld = true, Nodes = [draining] });

        Assert.Equal("Rolling restart: 0 of 1 nodes done.", lines[2]);
        Assert.Matches("^node-39 +draining", lines[5]);
        Assert.Equal("Healthy.", lines[^1]);
    }

    [Fact]
    public void Seven_problems_with_long_advice_their_codes_and_the_driver_are_all_visible()
    {
        IReadOnlyList<string> lines = Draw(12, 7, Height);

        Assert.InRange(lines.Count, 1, Height);
        Assert.Contains("driver", lines[3], StringComparison.Ordinal);
        Assert.Equal(7, lines.Count(static l => l.Contains(": Node is unreachable", StringComparison.Ordinal)));
        Assert.Equal(7, lines.Count(static l => l.EndsWith(" (nodeUnreachable)", StringComparison.Ordinal)));
        Assert.All(lines, static l => Assert.True(l.Length <= 80, l));
    }

    [Theory]
    [InlineData(0, "Health checks pass on 3 of 3 replicas.")]
    [InlineData(2, "Health checks pass on 1 of 3 replicas.")]
    [InlineData(3, "Users may get old blocks or errors: no replica serves current blocks.")]
    public void First_line_states_how_many_replicas_pass_their_checks(int failing, string expected) =>
        Assert.Equal(expected, Draw(3, failing, Height)[0]);

    [Fact]
    public void Source_and_other_chains_do_not_hide_a_chain_whose_replicas_fail_or_are_unknown()
    {
        NodeReport ok = new() { Name = "a", ChainId = 1, Address = "", Kind = NodeKind.Engine, Serving = ServingStatus.Serving };
        NodeReport[] nodes =
        [
            ok,
            ok with { Name = "source", ChainId = 2, Kind = NodeKind.OpNode },
            ok with { Name = "its-client", ChainId = 2, TakesNoTraffic = true },
            ok with { Name = "b", ChainId = 2, Serving = ServingStatus.Behind },
            ok with { Name = "c", ChainId = 3, Serving = ServingStatus.Unknown },
            ok with { Name = "d", ChainId = 3, Serving = ServingStatus.Drained },
        ];

        Assert.Equal(
            [
                "c2: Users may get old blocks or errors: no replica serves current blocks.",
                "c3: Health checks are inconclusive: no status of 1 of 2 replicas.",
                "c1: Health checks pass on 1 of 1 replica.",
            ],
            ServingSummary.Describe(nodes, static id => $"c{id}").Select(static line => line.Text));
        Assert.Equal(["yes", "-", "-", "no", "unknown", "no"], nodes.Select(n => ServingSummary.CellOf(n, nodes)));
    }

    [Fact]
    public void Internal_columns_are_shown_only_with_wide_even_on_a_narrow_terminal()
    {
        Assert.Matches("^node +state +serves +lag +head +driver$", Draw(3, 0, null)[3]);
        Assert.Matches("blocks/s .* address .* defined by +driver$", Draw(3, 0, null, isWide: true)[3]);
    }

    /// <summary>An erase after the text would delete the last character of a line that fills the terminal.</summary>
    [Fact]
    public void Live_screen_erases_a_line_only_before_its_text()
    {
        string full = new('x', 80);
        Assert.Contains($"\e[K{full}\n", LiveScreen.FormatFrame([full], shown: 1), StringComparison.Ordinal);
    }

    [Fact]
    public void Status_of_100_chains_begins_with_the_problems_and_only_counts_what_is_healthy()
    {
        IReadOnlyList<string> lines = Draw(300, 2, height: null, chains: 100);

        Assert.InRange(lines.Count, 1, Height);
        Assert.Equal("Unhealthy: 2 problems.", lines[3]);
        Assert.Equal(2, lines.Count(static l => l.StartsWith("node-", StringComparison.Ordinal)));
        Assert.Contains("100 chains and 298 nodes", string.Join(' ', lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ServingStatus.ExcludedBranch, "old blocks")]
    [InlineData(ServingStatus.Unreachable, "fail-open")]
    public void Replica_that_passes_by_fail_open_is_shown_as_taking_requests(ServingStatus serving, string expected)
    {
        NodeReport node = new() { Name = "a", ChainId = 1, Address = "", Serving = serving, PassesByFailOpen = true };
        Assert.Equal(expected, ServingSummary.CellOf(node, [node]));
    }

    [Fact]
    public void Replica_at_the_tip_that_fails_its_health_check_is_out_of_service()
    {
        NodeReport node = new() { Name = "a", ChainId = 1, Address = "", Kind = NodeKind.Engine, State = NodeState.AtTip };

        Assert.True(ServingSummary.IsOutOfService(node with { Serving = ServingStatus.Behind }));
        Assert.False(ServingSummary.IsOutOfService(node with { Serving = ServingStatus.Behind, KeptAt = "safe" }));
        Assert.False(ServingSummary.IsOutOfService(node with { Serving = ServingStatus.Serving }));
    }

    private static IReadOnlyList<string> Draw(
        int size, int failing, int? height, RollingRestartReport? rollout = null, bool isWide = false, int chains = 1)
    {
        NodeReport[] nodes = [.. Enumerable.Range(0, size).Select(i => new NodeReport
        {
            Name = $"node-{i}",
            ChainId = 10,
            Address = "http://10.0.0.21:8551",
            State = i < size - failing ? NodeState.AtTip : NodeState.Unreachable,
            Serving = i < size - failing ? ServingStatus.Serving : ServingStatus.Unreachable,
            BlocksPerSecond = 0.5,
        })];
        Incident[] problems = [.. nodes.TakeLast(failing).Select(static (n, i) => new Incident
        {
            Id = i,
            Code = "nodeUnreachable",
            Level = Severity.Critical,
            Node = n.Name,
            Text = "Node is unreachable: connection refused. The node may be stopped, or a firewall may reject the connection.",
            Advice = "Check that the node is running and that its URL is correct.",
            Began = default,
        })];
        StatusJson status = new()
        {
            Version = "0.3.0",
            Now = default,
            UptimeSeconds = 60,
            Anonymous = "all",
            Chains = chains == 1
                ? [new ChainJson { ChainId = 10, Name = "op-mainnet" }]
                : [.. Enumerable.Range(10, chains).Select(
                    static i => new ChainJson { ChainId = (ulong)i, Name = $"c{i}", State = "live" })],
            Verdict = new HealthSummary { Count = failing, Troubles = problems },
        };
        return StatusView.Draw(status, nodes, new StatusLayout(80, isWide) { Height = height }, rollout);
    }
}
