using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Monitoring;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

/// <summary>Between "all is well" and "not well": how much is left, and how long it takes.</summary>
public sealed class CatchUpEstimatorTests
{
    private static readonly HeadsReport s_live = HeadsReport.Of(TestChain.Id, 1, FollowState.Live);

    private static readonly ChainSnapshot s_well =
        new(TestChain.Right.Spec) { Heads = s_live, Nodes = [NodeOf("a", NodeState.AtTip)] };

    private static readonly ChainSnapshot s_behind = s_well with
    {
        Heads = s_live with { State = FollowState.Behind, Missing = 1_250 },
        Ranges = [new() { ChainId = TestChain.Id, First = 1, Last = 2_000, State = RangeState.Running, BlocksPerSecond = 20 }],
    };

    [Fact]
    public void Nothing_is_said_where_all_are_where_they_should_be()
    {
        Assert.Null(CatchUpEstimator.Describe([s_well], []));
        Assert.Null(CatchUpEstimator.Describe(
            [s_well with { Nodes = [NodeOf("a", NodeState.Paused), NodeOf("b", NodeState.Ahead)] }], []));
        Assert.Null(
            CatchUpEstimator.Describe([s_well with { Nodes = [NodeOf("a", NodeState.Syncing) with { LagSeconds = 3 }] }], []));
        Assert.Equal(("All is well.", HealthState.Well, true), Told(null));
    }

    [Fact]
    public void Blocks_that_are_missing_are_counted_and_their_time_is_told()
    {
        Assert.Equal("Catching up: 1,250 blocks, about a minute.", CatchUpEstimator.Describe([s_well, s_behind], []));
        Assert.Equal("Catching up: 1,250 blocks.", CatchUpEstimator.Describe([s_behind with { Ranges = [] }], []));
        Assert.Equal(("Catching up: 9 blocks.", HealthState.CatchingUp, true), Told("Catching up: 9 blocks."));
    }

    /// <summary>The tip moves on while a node comes nearer.</summary>
    [Fact]
    public void Node_that_is_behind_is_counted_from_the_newest_block_on()
    {
        NodeReport late = NodeOf("b", NodeState.Syncing) with
        {
            Head = TestChain.Right.IdAt(0),
            Top = TestChain.Right.IdAt(5),
            Newest = 1_000,
            LagSeconds = 2_000,
            BlocksPerSecond = 1 + (TestChain.Right.Spec.BlocksIn(TimeSpan.FromMinutes(1), 0) / 60.0),
        };
        Assert.Equal(
            "Catching up: 1,000 blocks, about 17 minutes.", CatchUpEstimator.Describe([s_well with { Nodes = [late] }], []));
        Assert.Equal(
            "Catching up: 1,000 blocks.",
            CatchUpEstimator.Describe([s_well with { Nodes = [late with { BlocksPerSecond = 0 }] }], []));
    }

    /// <summary>The newest blocks are here within seconds. Those that a node waits for take longer.</summary>
    [Fact]
    public void Time_is_told_only_where_the_speed_of_all_is_known()
    {
        NodeReport late = NodeOf("b", NodeState.Waiting) with
        {
            Head = TestChain.Right.IdAt(0),
            Top = TestChain.Right.IdAt(5),
            Newest = 2_400,
            LagSeconds = 2_000,
        };
        Assert.Equal(
            "Catching up: 2,400 blocks, about 2 minutes.", CatchUpEstimator.Describe([s_behind with { Nodes = [late] }], []));
        NodeReport stuck = late with { State = NodeState.Syncing };
        Assert.Equal("Catching up: 2,400 blocks.", CatchUpEstimator.Describe([s_behind with { Nodes = [stuck] }], []));
    }

    [Fact]
    public void Nodes_of_which_nothing_is_known_yet_are_named()
    {
        NodeReport[] nodes = [.. new[] { "n10", "n2", "n1" }.Select(static n => NodeOf(n, NodeState.Starting))];
        Assert.Equal(
            "Catching up: n1, n2 and n10 are not at the tip yet.",
            CatchUpEstimator.Describe([s_well with { Nodes = nodes }], []));
        Assert.Equal(
            "Catching up: n10 is not at the tip yet.", CatchUpEstimator.Describe([s_well with { Nodes = nodes[..1] }], []));
    }

    /// <summary>A silent source or a clock that is off is told at once, though it becomes a trouble only if it lasts.</summary>
    [Fact]
    public void What_has_just_begun_is_told_before_everything_else()
    {
        HealthFinding[] begun =
        [
            new(Conditions.RangeStalled, "One range.") { IsDelay = true },
            new(Conditions.SourceSilent, "10.0.0.7:9545 does not answer. Start it."),
        ];
        Assert.Equal("Possible problem: 10.0.0.7:9545 does not answer.", CatchUpEstimator.Describe([s_behind], begun));
        Assert.Null(CatchUpEstimator.Describe([s_well], begun[..1]));
        HealthFinding unknown = new(Conditions.TipUnknown, "No block of the tip was heard yet.") { IsDelay = true };
        Assert.Equal("Possible problem: No block of the tip was heard yet.", CatchUpEstimator.Describe([s_well], [unknown]));
    }

    private static (string, HealthState, bool) Told(string? delay)
    {
        HealthSummary verdict = new() { Delay = delay };
        return (verdict.Text, verdict.State, verdict.Ok);
    }

    private static NodeReport NodeOf(string name, NodeState state) =>
        new() { Name = name, ChainId = TestChain.Id, Address = "http://n:8551", State = state };
}
