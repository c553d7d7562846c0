using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

public sealed class NodeLagRulesTests
{
    private static readonly NodeReport Node =
        new() { Name = "n", ChainId = 1, Address = "http://n:8551", State = NodeState.AtTip };

    private static readonly NodeReport Late =
        Node with { Head = new(100, default), Top = new(133, default), LagSeconds = 66, BlocksPerSecond = 0.3 };

    [Fact]
    public void Lagging_other_driver_is_reported_with_both_remedies()
    {
        NodeReport node = Node with { State = NodeState.Standby, Head = new(100, default), Top = new(400, default) };
        node = node with { Newest = 400, LagSeconds = 600 };
        Assert.Matches("own op-node.*--op-node.*--driver opsync", NodeHealthRules.Evaluate(node, isChainLate: false)?.Advice);
    }

    [Theory]
    [InlineData(0.03, "OpSync may be waiting")]
    [InlineData(3.0, "Check the client's disk")]
    public void Slow_catch_up_is_attributed_to_the_client_only_if_it_executes_slowly(double blockSeconds, string advice)
    {
        NodeReport node = Late with { State = NodeState.Syncing, BlockSeconds = blockSeconds };
        Assert.StartsWith(advice, NodeHealthRules.Evaluate(node, isChainLate: false)?.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Node_that_advanced_until_it_needed_a_backfill_is_not_called_too_slow()
    {
        RangeReport backfill = new() { ChainId = 1, First = 101, Last = 133, State = RangeState.Running, BlocksPerSecond = 5 };
        HealthFinding? found = NodeHealthRules.Evaluate(Late with { State = NodeState.Waiting }, isChainLate: false, [backfill]);
        Assert.Equal("Catching up: OpSync is backfilling the blocks that the node needs.", found?.Text);
    }

    [Fact]
    public void Node_that_has_every_block_is_not_reported_as_catching_up()
    {
        NodeReport node = Node with { State = NodeState.Waiting, Head = new(100, default), Top = new(100, default) };
        Assert.Null(NodeHealthRules.Evaluate(
            node with { Newest = 100, LagSeconds = 90, BlocksPerSecond = 3 }, isChainLate: true));
    }
}
