using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Notifications;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Notifications;

/// <summary>Both instances of an HA pair monitor the same fleet, and only one sends the alert.</summary>
public sealed class PairAlertDeduplicatorTests
{
    private static readonly Incident s_node = new()
    {
        Id = 1,
        Code = "nodeUnreachable",
        ChainId = 10,
        Node = "a",
        Text = "It does not answer.",
        Began = DateTimeOffset.UnixEpoch,
    };

    private static readonly PairReport First = new() { Address = "http://other", IsSecond = true };

    private PairAlertDeduplicator _duty = new([], TimeSpan.Zero);

    [Fact]
    public void Secondary_alerts_on_its_failover_immediately_unless_the_primary_already_has()
    {
        Incident failover = s_node with { Code = "nodeFailover" };
        Assert.Equal([failover], Take([failover], First, 0));
        Assert.Empty(Take([failover with { Id = 2, Node = "b" }], First with { Told = ["nodeFailover 10 b"] }, 5));
    }

    [Fact]
    public void Primary_or_standalone_instance_alerts_immediately()
    {
        Assert.Equal([s_node], Take([s_node], null, 0));
        Assert.Equal([s_node], Take([s_node], First with { IsSecond = false }, 0));
    }

    [Theory]
    [InlineData("sourceSilent")]
    [InlineData("sourceStopped")]
    [InlineData("sourceLate")]
    [InlineData("sourceElsewhere")]
    public void Secondary_leaves_source_alerts_to_the_primary(string code) =>
        Assert.Empty(Take([s_node with { Code = code, Node = null }], First, 0));

    [Fact]
    public void Secondary_suppresses_an_alert_sent_by_the_primary_until_the_primary_is_gone()
    {
        PairReport tells = First with { Told = ["nodeUnreachable 10 a"] };
        Assert.Empty(Take([s_node], First, 0));
        Assert.Empty(Take([], tells, 5));
        Assert.Empty(Take([], tells, 600));
        Assert.Empty(_duty.GetAlertedKeys([s_node]));
        Assert.Equal([s_node], Take([], First with { IsSecond = false }, 605));   // the primary is unreachable
        Assert.Single(_duty.GetAlertedKeys([s_node]));
        Assert.Single(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], tells, 700));
    }

    [Fact]
    public void Resolution_of_a_suppressed_alert_is_also_suppressed()
    {
        Assert.Empty(Take([s_node], First, 0));
        Assert.Empty(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], First, 5));
    }

    [Fact]
    public void Incident_that_ends_slightly_earlier_on_the_primary_causes_no_alert()
    {
        PairReport tells = First with { Told = ["nodeUnreachable 10 a"] };
        Assert.Empty(Take([s_node], tells, 0));
        Assert.Empty(Take([], tells, 600));
        Assert.Empty(Take([], First, 605));
        Assert.Empty(Take([s_node with { Ended = DateTimeOffset.UnixEpoch }], First, 610));

        Assert.Empty(Take([s_node], tells, 700));
        Assert.Equal([s_node], Take([], First, 715));   // the incident continues on this instance
    }

    [Fact]
    public void Secondary_alerts_on_its_own_problems_and_on_those_that_the_primary_does_not_see()
    {
        Incident disk = s_node with { Id = 2, Code = "storeFull", Node = null };
        Assert.Equal([disk], Take([s_node, disk], First, 0));
        Assert.Equal([s_node], Take([], First, 15));
    }

    /// <summary>The instances need some time to reconnect.</summary>
    [Fact]
    public void Alert_suppressed_before_a_restart_is_sent_if_the_primary_is_gone()
    {
        _duty = new PairAlertDeduplicator([s_node], TimeSpan.FromSeconds(100));
        Assert.Empty(Take([], First with { IsSecond = false }, 105));
        Assert.Equal([s_node], Take([], First with { IsSecond = false }, 115));
        Assert.Empty(_duty.Suppressed);
    }

    private List<Incident> Take(Incident[] changes, PairReport? other, int second) =>
        _duty.Filter(changes, other, TimeSpan.FromSeconds(second));
}
