using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>What is said of a node whose last answer is old.</summary>
public sealed class PendingCallStatusTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly Instant Asked = (Instant)Start;
    private static readonly BlockId Block = DevnetBlocks.Ids[460];

    public static TheoryData<NodeStep, NodeState, string> Steps => new()
    {
        { new NodeStep.Push(459, 460, null), NodeState.Syncing, "blocks 459 to 460 for 12 s" },
        { new NodeStep.Choose(Block, null, null), NodeState.Syncing, "block 460 for 12 s" },
        { new NodeStep.Look(), NodeState.Unreachable, "not answered for 12 s" },
        { new NodeStep.Compare(400), NodeState.Unreachable, "not answered for 12 s" },
    };

    /// <summary>A client that is frozen was shown at the tip for a minute.</summary>
    [Theory]
    [MemberData(nameof(Steps))]
    public void Node_that_does_not_answer_is_not_at_the_tip(NodeStep step, NodeState state, string words)
    {
        NodeStatus before = new(NodeState.AtTip, "", Asked);
        Assert.Equal(before, PendingCallStatus.During(before, step, Asked, Asked + TimeSpan.FromSeconds(4)));
        NodeStatus now = PendingCallStatus.During(before, step, Asked, Asked + TimeSpan.FromSeconds(12));
        Assert.Equal(state, now.State);
        Assert.Contains(words, now.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Engine_call_that_hangs_is_reported_within_a_minute()
    {
        NodeStatus before = new(NodeState.AtTip, "", Asked);
        Assert.All<NodeStep>(
            [new NodeStep.Push(460, 460, null), new NodeStep.Choose(Block, null, null)],
            step => Assert.Equal(
                NodeState.Unreachable, PendingCallStatus.During(before, step, Asked, Asked + TimeSpan.FromSeconds(45)).State));
    }

    [Fact]
    public void Client_is_stuck_once_no_block_can_take_so_long()
    {
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.Push(459, 460, null), TimeSpan.FromMinutes(9)));
        Assert.True(PendingCallStatus.IsStuck(new NodeStep.Push(459, 460, null), TimeSpan.FromMinutes(10)));
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.Choose(Block, null, null), TimeSpan.FromMinutes(10)));
        // perhaps only OpSync cannot reach it
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.Look(), TimeSpan.FromHours(1)));
    }

    /// <summary>With a sequencer that had stopped, clients were shown at the tip.</summary>
    [Theory]
    [InlineData(NodeState.AtTip, FollowState.Live, NodeState.AtTip)]
    [InlineData(NodeState.AtTip, FollowState.Off, NodeState.AtTip)]
    [InlineData(NodeState.AtTip, FollowState.Behind, NodeState.Waiting)]
    [InlineData(NodeState.AtTip, FollowState.CaughtUp, NodeState.Waiting)]
    [InlineData(NodeState.Syncing, FollowState.Behind, NodeState.Syncing)]
    public void Node_is_not_at_the_tip_while_the_chain_is_late(NodeState says, FollowState chain, NodeState shown) =>
        Assert.Equal(shown, PendingCallStatus.WithChainState(new NodeStatusView(says, "", Start), chain, Start).State);

    [Fact]
    public void Trouble_that_is_known_stays_in_sight_while_the_node_is_asked_again()
    {
        NodeStatus before = new(NodeState.Refusing, "Compare the JWT secret.", Asked);
        Assert.Equal(before, PendingCallStatus.During(before, new NodeStep.Look(), Asked, Asked + TimeSpan.FromSeconds(12)));
    }

    [Theory]
    [InlineData(FollowState.Live, 100, 100, 1)]
    [InlineData(FollowState.Live, 90, 100, 11)]
    [InlineData(FollowState.Behind, 100, 100, 1)]
    [InlineData(FollowState.CaughtUp, 90, 90, 11)]      // the chain stands still, which is no reason to call the node well
    [InlineData(FollowState.Live, 102, 102, 0)]         // our clock is a little late
    [InlineData(FollowState.Off, 90, 100, 10)]          // nobody knows the tip
    [InlineData(FollowState.Off, 100, 90, 0)]
    public void Node_is_late_by_the_clock_where_anybody_knows_the_tip(FollowState state, int head, int newest, int expected) =>
        Assert.Equal(
            TimeSpan.FromSeconds(expected),
            PendingCallStatus.LateBy(Start.AddSeconds(head), Start.AddSeconds(newest), state, now: Start.AddSeconds(101)));
}
