using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Detecting slow nodes and the likely cause.</summary>
public sealed class SlowNodeRulesTests
{
    [Fact]
    public void Node_is_reported_as_slow_only_if_it_executes_blocks_much_slower_than_the_other_nodes()
    {
        NodeReport[] fleet = [Node("replica-1", 0.06), Node("replica-2", 0.05), Node("replica-9", 0.41), Node("replica-3", 0.07)];
        HealthFinding found = Assert.Single(Evaluate(fleet));
        Assert.Equal(("nodeSlow", "replica-9"), (found.Code, found.Node));
        Assert.Equal("Block execution takes 410 ms; other nodes take 60 ms.", found.Text);
        Assert.Empty(Evaluate([Node("replica-1", 0.41)]));
        Assert.Empty(Evaluate([Node("replica-1", 0.06), Node("replica-2", 0.15), Node("replica-3", null)]));
    }

    [Fact]
    public void Client_version_is_reported_if_all_nodes_running_it_are_slow()
    {
        NodeReport[] fleet =
            [Node("a", 0.06, "Geth 1"), Node("b", 0.07, "Geth 1"), Node("c", 0.41, "Geth 2"), Node("d", 0.5, "Geth 2")];
        HealthFinding[] found = Evaluate(fleet);
        Assert.Equal(["c", "d"], found.Select(static f => f.Node));
        Assert.All(found, static f => Assert.Contains("as on all nodes with Geth 2", f.Text, StringComparison.Ordinal));
        Assert.Single(Evaluate([.. fleet[..3], Node("d", 0.06, "Geth 2")]));
    }

    [Fact]
    public void Client_that_cannot_keep_up_with_the_chain_is_a_warning()
    {
        HealthFinding found = Assert.Single(Evaluate([Node("a", 2.4)]));
        Assert.Equal((Severity.Warning, "nodeTooSlow"), (found.Level, found.Code));
        Assert.Equal("Block execution takes 2.4 s, but the block time is 2 s: the client cannot keep up.", found.Text);
    }

    [Fact]
    public void Block_processing_time_reflects_the_most_recent_blocks()
    {
        ExecutionTimeAverage pace = default;
        pace.Add(1, TimeSpan.FromSeconds(9));
        Assert.Null(pace.Seconds);
        pace.Add(32, TimeSpan.FromSeconds(3.2));
        Assert.InRange(pace.Seconds!.Value, 0.1, 0.3);
        for (int i = 0; i < 200; i++) pace.Add(1, TimeSpan.FromMilliseconds(50));
        Assert.Equal(0.05, pace.Seconds!.Value, 3);
    }

    private static HealthFinding[] Evaluate(NodeReport[] nodes) => [.. SlowNodeRules.Evaluate(Networks.OpMainnet, nodes)];

    private static NodeReport Node(string name, double? seconds, string? version = null) => new()
    {
        Name = name,
        ChainId = 10,
        Address = "http://n:8551",
        State = NodeState.AtTip,
        Head = Networks.OpMainnet.Genesis,
        BlockSeconds = seconds,
        Version = version,
    };
}
