using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests the status of a node whose last response is old.</summary>
public sealed class PendingCallStatusTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly Instant Asked = (Instant)Start;
    private static readonly BlockId Block = DevnetBlocks.Ids[460];

    public static TheoryData<object, NodeState, string> Steps => new()
    {
        { new NodeStep.Push(459, 460, null), NodeState.Syncing, "blocks 459 to 460 for 12 s" },
        { new NodeStep.Push(459, 460, null), NodeState.Syncing, "or OpSync is waiting for its store or for memory" },
        { new NodeStep.UpdateForkchoice(Block, null, null), NodeState.Syncing, "block 460 for 12 s" },
        { new NodeStep.GetHeads(), NodeState.Unreachable, "poll of the node has been pending for 12 s" },
        { new NodeStep.Compare(400), NodeState.Unreachable, "poll of the node has been pending for 12 s" },
    };

    /// <summary>A frozen client must not keep being shown as at the tip.</summary>
    [Theory]
    [MemberData(nameof(Steps))]
    public void Node_with_a_call_pending_for_12_s_is_shown_as_syncing_or_unreachable(object step, NodeState state, string words)
    {
        NodeStatus before = new(NodeState.AtTip, "", Asked);
        Assert.Equal(before, PendingCallStatus.During(before, (NodeStep)step, Asked, Asked + TimeSpan.FromSeconds(4)));
        NodeStatus now = PendingCallStatus.During(before, (NodeStep)step, Asked, Asked + TimeSpan.FromSeconds(12));
        Assert.Equal(state, now.State);
        Assert.Contains(words, now.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Client_with_an_Engine_API_call_pending_for_45_s_is_shown_as_unreachable()
    {
        NodeStatus before = new(NodeState.AtTip, "", Asked);
        Assert.All<NodeStep>(
            [new NodeStep.Push(460, 460, null), new NodeStep.UpdateForkchoice(Block, null, null)],
            step => Assert.Equal(
                NodeState.Unreachable, PendingCallStatus.During(before, step, Asked, Asked + TimeSpan.FromSeconds(45)).State));
    }

    [Theory]
    [InlineData(false, 56, NodeState.Waiting)]
    [InlineData(false, 55, NodeState.Unreachable)]
    [InlineData(true, 16, NodeState.Syncing)]
    [InlineData(true, 15, NodeState.Unreachable)]
    public void Node_is_unreachable_only_by_the_time_that_a_step_of_60_s_has_waited_for_it(
        bool isPush, int ownSeconds, NodeState state)
    {
        NodeStatus before = new(NodeState.AtTip, "", Asked);
        NodeStep step = isPush ? new NodeStep.Push(460, 460, null) : new NodeStep.GetHeads();
        Instant now = Asked + TimeSpan.FromSeconds(60);
        Assert.Equal(state, PendingCallStatus.During(before, step, Asked, now, ownWait: TimeSpan.FromSeconds(ownSeconds)).State);
    }

    [Fact]
    public void Client_is_stuck_once_a_payload_call_takes_ten_minutes()
    {
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.Push(459, 460, null), TimeSpan.FromMinutes(9)));
        Assert.True(PendingCallStatus.IsStuck(new NodeStep.Push(459, 460, null), TimeSpan.FromMinutes(10)));
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.UpdateForkchoice(Block, null, null), TimeSpan.FromMinutes(10)));
        // it may be unreachable only from OpSync
        Assert.False(PendingCallStatus.IsStuck(new NodeStep.GetHeads(), TimeSpan.FromHours(1)));
    }

    /// <summary>Clients must not be shown as at the tip when the sequencer has stopped.</summary>
    [Theory]
    [InlineData(NodeState.AtTip, FollowState.Live, NodeState.AtTip)]
    [InlineData(NodeState.AtTip, FollowState.Off, NodeState.AtTip)]
    [InlineData(NodeState.AtTip, FollowState.Behind, NodeState.Waiting)]
    [InlineData(NodeState.AtTip, FollowState.CaughtUp, NodeState.Waiting)]
    [InlineData(NodeState.Syncing, FollowState.Behind, NodeState.Syncing)]
    public void Node_at_the_tip_is_shown_as_waiting_while_the_followed_chain_is_behind_or_stalled(
        NodeState says, FollowState chain, NodeState shown) =>
        Assert.Equal(shown, PendingCallStatus.WithChainState(new NodeStatusView(says, "", Start), chain, Start).State);

    [Fact]
    public void Known_problem_stays_in_the_status_during_a_retry()
    {
        NodeStatus before = new(NodeState.Refusing, "Compare the JWT secret.", Asked);
        Assert.Equal(before, PendingCallStatus.During(before, new NodeStep.GetHeads(), Asked, Asked + TimeSpan.FromSeconds(12)));
    }

    [Theory]
    [InlineData(FollowState.Live, 100, 100, 1)]
    [InlineData(FollowState.Live, 90, 100, 11)]
    [InlineData(FollowState.Behind, 100, 100, 1)]
    [InlineData(FollowState.CaughtUp, 90, 90, 11)]      // a stalled chain does not make the node healthy
    [InlineData(FollowState.Live, 102, 102, 0)]         // the local clock is slightly behind
    [InlineData(FollowState.Off, 90, 100, 10)]          // the tip is unknown
    [InlineData(FollowState.Off, 100, 90, 0)]
    public void Node_lag_is_measured_by_the_clock_when_the_tip_is_known(FollowState state, int head, int newest, int expected) =>
        Assert.Equal(
            TimeSpan.FromSeconds(expected),
            PendingCallStatus.LateBy(Start.AddSeconds(head), Start.AddSeconds(newest), state, now: Start.AddSeconds(101)));
}
