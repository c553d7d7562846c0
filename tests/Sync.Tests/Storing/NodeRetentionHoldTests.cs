using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

/// <summary>Tests which nodes prevent pruning of old blocks, and for how long.</summary>
public sealed class NodeRetentionHoldTests
{
    private const ulong Last = 20_000_000, Day = 43_200;

    private static readonly ChainSpec Chain = Networks.OpSepolia;

    [Theory]
    [InlineData(NodeState.Syncing, 30 * Day, true)]
    [InlineData(NodeState.Waiting, 30 * Day, true)]
    [InlineData(NodeState.Unreachable, 3 * Day, true)]
    [InlineData(NodeState.Unreachable, (3 * Day) + 1, false)]
    [InlineData(NodeState.Refusing, 4 * Day, false)]
    [InlineData(NodeState.Stopped, 4 * Day, false)]
    [InlineData(NodeState.Paused, 4 * Day, false)]
    public void Unavailable_node_prevents_pruning_only_while_at_most_three_days_behind(
        NodeState state, ulong behind, bool holds) =>
        Assert.Equal(holds, NodeRetentionHold.Holds(Chain, new BlockRange(1, Last), Last - behind, state));

    [Fact]
    public void Node_far_below_the_stored_blocks_does_not_prevent_pruning()
    {
        Assert.True(NodeRetentionHold.Holds(Chain, new BlockRange(NodeRetentionHold.FetchMax, Last), 0, NodeState.Syncing));
        Assert.False(NodeRetentionHold.Holds(Chain, new BlockRange(NodeRetentionHold.FetchMax + 1, Last), 0, NodeState.Syncing));
    }

    [Fact]
    public void Unreachable_node_ahead_of_the_store_is_not_treated_as_too_far_behind() =>
        Assert.True(NodeRetentionHold.Holds(Chain, new BlockRange(1, Last), Last + 5, NodeState.Unreachable));

    [Theory]
    [InlineData(3, true)]
    [InlineData(14, true)]
    [InlineData(15, false)]
    public void Node_of_a_200_ms_chain_is_backfilled_for_up_to_14_days(ulong days, bool isBackfilled)
    {
        ChainSpec fast = new(
            Chain.ChainId, Chain.Genesis, Chain.GenesisTime, Chain.L1Genesis, Chain.Forks, new BlockTime(0, 200));
        ulong head = Last - (days * 10 * Day);
        Assert.Equal(isBackfilled, NodeRetentionHold.CanBackfill(fast, head + 1, Last));
        Assert.Equal(isBackfilled, NodeRetentionHold.Holds(fast, new BlockRange(Last, Last), head, NodeState.Waiting));
    }
}
