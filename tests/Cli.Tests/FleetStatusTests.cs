using OpSync.Cli.Nodes;
using OpSync.Cli.Status;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Model;
using Xunit;

namespace OpSync.Cli.Tests;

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
        Assert.All(lines.Skip(3).Take(3), static l => Assert.Matches("^node-.* unreachable", l));
        Assert.Contains($"... {size - shown} more nodes, {summary}", lines);
        Assert.Contains($"Unhealthy: {failing} problems.", lines);
    }

    [Fact]
    public void Status_without_a_height_lists_every_node_with_its_fractional_rate() =>
        Assert.Equal(40, Draw(40, 0, height: null).Count(static l => l.Contains(" 0.5 ", StringComparison.Ordinal)));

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

        Assert.Equal("Rolling restart: 0 of 1 nodes done.", lines[1]);
        Assert.Matches("^node-39 +draining", lines[4]);
        Assert.Equal("Healthy.", lines[^1]);
    }

    [Fact]
    public void Seven_problems_with_long_advice_and_the_driver_are_all_visible()
    {
        IReadOnlyList<string> lines = Draw(12, 7, Height);

        Assert.InRange(lines.Count, 1, Height);
        Assert.Contains("driver", lines[2], StringComparison.Ordinal);
        Assert.Equal(7, lines.Count(static l => l.Contains(": Node is unreachable", StringComparison.Ordinal)));
    }

    private static IReadOnlyList<string> Draw(int size, int failing, int? height, RollingRestartReport? rollout = null)
    {
        NodeReport[] nodes = [.. Enumerable.Range(0, size).Select(i => new NodeReport
        {
            Name = $"node-{i}",
            ChainId = 10,
            Address = "http://10.0.0.21:8551",
            State = i < size - failing ? NodeState.AtTip : NodeState.Unreachable,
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
            Chains = [new ChainJson { ChainId = 10, Name = "op-mainnet" }],
            Verdict = new HealthSummary { Count = failing, Troubles = problems },
        };
        return StatusView.Draw(status, nodes, 80, isColored: false, height, rollout);
    }
}
