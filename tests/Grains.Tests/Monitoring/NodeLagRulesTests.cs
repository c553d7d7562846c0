using OpSync.Contracts.Nodes;
using OpSync.Grains.Monitoring;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

public sealed class NodeLagRulesTests
{
    private static readonly NodeReport Node =
        new() { Name = "n", ChainId = 1, Address = "http://n:8551", State = NodeState.AtTip };

    [Fact]
    public void Lagging_other_driver_is_reported_with_both_remedies()
    {
        NodeReport node = Node with { State = NodeState.Standby, Head = new(100, default), Top = new(400, default) };
        node = node with { Newest = 400, LagSeconds = 600 };
        Assert.Matches("own op-node.*--op-node.*--driver opsync", NodeHealthRules.Evaluate(node, isChainLate: false)?.Advice);
    }

    [Fact]
    public void Node_that_has_every_block_is_not_reported_as_catching_up()
    {
        NodeReport node = Node with { State = NodeState.Waiting, Head = new(100, default), Top = new(100, default) };
        Assert.Null(NodeHealthRules.Evaluate(
            node with { Newest = 100, LagSeconds = 90, BlocksPerSecond = 3 }, isChainLate: true));
    }
}
