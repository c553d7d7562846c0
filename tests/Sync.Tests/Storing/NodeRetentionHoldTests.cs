using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

/// <summary>For whom old blocks stay, and for how long.</summary>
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
    public void Node_that_is_away_holds_blocks_for_three_days(NodeState state, ulong behind, bool holds) =>
        Assert.Equal(holds, NodeRetentionHold.Holds(Chain, new BlockRange(1, Last), Last - behind, state));

    [Fact]
    public void Node_whose_next_blocks_are_nowhere_near_holds_none()
    {
        Assert.True(NodeRetentionHold.Holds(Chain, new BlockRange(NodeRetentionHold.FetchMax, Last), 0, NodeState.Syncing));
        Assert.False(NodeRetentionHold.Holds(Chain, new BlockRange(NodeRetentionHold.FetchMax + 1, Last), 0, NodeState.Syncing));
    }

    [Fact]
    public void Node_that_is_ahead_and_gone_is_no_matter() =>
        Assert.True(NodeRetentionHold.Holds(Chain, new BlockRange(1, Last), Last + 5, NodeState.Unreachable));
}
