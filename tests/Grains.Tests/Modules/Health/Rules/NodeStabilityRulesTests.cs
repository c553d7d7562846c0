using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Incidents and log lines for failovers and crash loops.</summary>
public sealed class NodeStabilityRulesTests
{
    private static readonly DateTimeOffset s_at = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly FailoverReport s_failover = new() { Count = 1, At = s_at, Block = 1_055, Driver = "op-node-1" };

    private static readonly FailoverReport Failback =
        s_failover with { FailbackAt = s_at.AddSeconds(2), FailbackBlock = 1_056 };

    private static readonly NodeReport Node =
        new() { Name = "n", ChainId = 10, Address = "http://n", State = NodeState.Standby };

    [Fact]
    public void Failover_is_reported_with_driver_and_block_until_the_failback()
    {
        Assert.Equal(
            "The op-node 'op-node-1' stopped driving it at block 1,055. OpSync took over.", Find(s_failover, 86_400)?.Text);

        // Also if it began and ended between two evaluations.
        Assert.EndsWith("and returned to standby at block 1,056.", Find(Failback, 5)?.Text, StringComparison.Ordinal);
        Assert.Null(Find(Failback, 5)!.Advice);
        Assert.Null(Find(Failback, 15));
    }

    [Fact]
    public void Failover_finding_expires_only_in_an_HA_pair_and_only_if_no_op_node_on_its_host_is_down()
    {
        FailoverReport unknown = s_failover with { Driver = null };
        Assert.NotNull(Find(unknown, 60, isPaired: true));
        Assert.Null(Find(unknown, 3_600, isPaired: true));
        Assert.NotNull(Find(unknown, 3_600));
        Assert.Null(Find(s_failover, 3_600, isPaired: true));
        Assert.Equal(
            HealthFinding.KeepOpenOnly, Find(s_failover, 3_600, isPaired: true, opNode: NodeState.Unreachable)?.GracePeriod);
    }

    [Fact]
    public void Failover_from_an_identified_op_node_does_not_expire_in_an_HA_pair() =>
        Assert.NotNull(Find(s_failover with { IsFromPair = false, Driver = null }, 86_400, isPaired: true));

    [Theory]
    [InlineData(false)]
    [InlineData(null)]   // the instance has just started, and has not identified the driver
    public void Stop_of_an_op_node_is_no_incident_in_an_HA_pair_that_is_the_sole_driver(bool? isFromPair)
    {
        NodeReport node = Node with { Driver = NodeSetup.SoleDriver, Failover = s_failover with { IsFromPair = isFromPair } };

        Assert.Empty(NodeStabilityRules.Evaluate(node, [node], s_at, isPaired: true));
    }

    [Theory]
    [InlineData(2, null)]
    [InlineData(3, "nodeCrashLoop")]
    public void Three_recent_restarts_are_reported_as_a_crash_loop_even_though_the_node_is_up(int restarts, string? code) =>
        Assert.Equal(
            code,
            NodeStabilityRules.Evaluate(Node with { RecentRestarts = restarts }, [], s_at, false).SingleOrDefault()?.Code);

    [Fact]
    public void Each_failover_and_failback_is_logged_once()
    {
        FakeLogger<HealthEventLog> log = new();
        HealthEventLog events = new(log, startedAt: s_at);
        FailoverReport second = Failback with { Count = 2, Block = 2_000, FailbackBlock = 2_001 };
        foreach (FailoverReport? report in (FailoverReport?[])[null, s_failover, s_failover, Failback, Failback, second])
            events.LogNodeChanges([Node with { Failover = report }], ["n"]);
        Assert.Equal(
            ["Failover 1055", "Failback 1056", "Failover 2000", "Failback 2001"],
            log.Messages().Select(static l => $"{l.Split(':')[0]} {l.Split(' ')[^1]}"));
    }

    [Fact]
    public void Failover_from_before_a_restart_is_not_logged_again_but_its_failback_is()
    {
        FakeLogger<HealthEventLog> log = new();
        HealthEventLog events = new(log, startedAt: s_at.AddMinutes(1));

        events.LogNodeChanges([Node with { Failover = s_failover }], ["n"]);
        events.LogNodeChanges([Node with { Failover = Failback }], ["n"]);

        Assert.StartsWith("Failback", Assert.Single(log.Messages()), StringComparison.Ordinal);
    }

    private static HealthFinding? Find(
        FailoverReport failover, int seconds, bool isPaired = false, NodeState opNode = NodeState.AtTip) =>
        NodeStabilityRules.Evaluate(
            Node with { Failover = failover }, [Node with { Name = "op-node-1", State = opNode }], s_at.AddSeconds(seconds),
            isPaired).SingleOrDefault();
}
