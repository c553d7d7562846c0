using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>The state between healthy and unhealthy: how many blocks remain and how long they will take.</summary>
public sealed class CatchUpEstimatorTests
{
    private static readonly HeadsReport Live = HeadsReport.Of(TestChain.Id, 1, FollowState.Live);

    private static readonly ChainSnapshot Well =
        new(TestChain.Right.Spec) { Heads = Live, Nodes = [NodeOf("a", NodeState.AtTip)] };

    private static readonly ChainSnapshot Behind = Well with
    {
        Heads = Live with { State = FollowState.Behind, Missing = 1_250 },
        Ranges = [new() { ChainId = TestChain.Id, First = 1, Last = 2_000, State = RangeState.Running, BlocksPerSecond = 20 }],
    };

    [Fact]
    public void No_catch_up_message_for_nodes_that_are_at_the_tip_paused_ahead_or_seconds_behind()
    {
        Assert.Null(CatchUpEstimator.Describe([Well], []));
        Assert.Null(CatchUpEstimator.Describe(
            [Well with { Nodes = [NodeOf("a", NodeState.Paused), NodeOf("b", NodeState.Ahead)] }], []));
        Assert.Null(
            CatchUpEstimator.Describe([Well with { Nodes = [NodeOf("a", NodeState.Syncing) with { LagSeconds = 3 }] }], []));
        Assert.Equal(("Healthy.", HealthState.Well, true), Summarize(null));
    }

    [Fact]
    public void Missing_blocks_are_reported_with_count_and_estimated_time()
    {
        Assert.Equal("Catching up: 1,250 blocks, about a minute.", CatchUpEstimator.Describe([Well, Behind], []));
        Assert.Equal("Catching up: 1,250 blocks.", CatchUpEstimator.Describe([Behind with { Ranges = [] }], []));
        Assert.Equal(("Catching up: 9 blocks.", HealthState.CatchingUp, true), Summarize("Catching up: 9 blocks."));
    }

    [Fact]
    public void Headline_does_not_blame_the_store_for_a_call_that_failed_with_a_silo()
    {
        ChainSnapshot chain = Well with { Chain = new(TestChain.Id, [], [], [], [], [], []), IsStoreUnreadable = true };
        HealthFinding[] findings = [.. ChainHealthRules.Evaluate(chain, DateTimeOffset.UnixEpoch)];
        HealthFinding silo = new(Conditions.SiloLost, "Silo a stopped responding.");

        Assert.Equal(
            "Possible problem: A part of the chain's status is unavailable.", CatchUpEstimator.Describe([chain], findings));
        Assert.Equal("Possible problem: Silo a stopped responding.", CatchUpEstimator.Describe([chain], [.. findings, silo]));
    }

    /// <summary>The tip advances while a node catches up.</summary>
    [Fact]
    public void Node_lag_is_measured_from_the_latest_block()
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
            "Catching up: 1,000 blocks, about 17 minutes.", CatchUpEstimator.Describe([Well with { Nodes = [late] }], []));
        Assert.Equal(
            "Catching up: 1,000 blocks.",
            CatchUpEstimator.Describe([Well with { Nodes = [late with { BlocksPerSecond = 0 }] }], []));
    }

    /// <summary>The latest blocks arrive within seconds. The blocks that a node is waiting for take longer.</summary>
    [Fact]
    public void Time_is_estimated_only_if_every_rate_is_known()
    {
        NodeReport late = NodeOf("b", NodeState.Waiting) with
        {
            Head = TestChain.Right.IdAt(0),
            Top = TestChain.Right.IdAt(5),
            Newest = 2_400,
            LagSeconds = 2_000,
        };
        Assert.Equal(
            "Catching up: 2,400 blocks, about 2 minutes.", CatchUpEstimator.Describe([Behind with { Nodes = [late] }], []));
        NodeReport stuck = late with { State = NodeState.Syncing };
        Assert.Equal("Catching up: 2,400 blocks.", CatchUpEstimator.Describe([Behind with { Nodes = [stuck] }], []));
    }

    [Fact]
    public void Nodes_with_no_known_status_yet_are_listed_by_name()
    {
        NodeReport[] nodes = [.. new[] { "n10", "n2", "n1" }.Select(static n => NodeOf(n, NodeState.Starting))];
        Assert.Equal(
            "Catching up: n1, n2 and n10 are not at the tip yet.",
            CatchUpEstimator.Describe([Well with { Nodes = nodes }], []));
        Assert.Equal(
            "Catching up: n10 is not at the tip yet.", CatchUpEstimator.Describe([Well with { Nodes = nodes[..1] }], []));
    }

    /// <summary>
    /// An unresponsive source or clock skew is shown immediately, although it only becomes an incident if it persists.
    /// </summary>
    [Fact]
    public void New_finding_takes_precedence_over_catch_up_progress()
    {
        HealthFinding[] begun =
        [
            new(Conditions.RangeStalled, "One range.") { IsDelay = true },
            new(Conditions.SourceSilent, "10.0.0.7:9545 does not answer. Start it."),
        ];
        Assert.Equal("Possible problem: 10.0.0.7:9545 does not answer.", CatchUpEstimator.Describe([Behind], begun));
        Assert.Equal(
            "Catching up: this instance has just started.", CatchUpEstimator.Describe([Behind], begun, isStarting: true));
        Assert.Null(CatchUpEstimator.Describe([Well], begun[..1]));
        HealthFinding unknown = new(Conditions.TipUnknown, "No tip block was received yet.") { IsDelay = true };
        Assert.Equal("Possible problem: No tip block was received yet.", CatchUpEstimator.Describe([Well], [unknown]));
    }

    [Fact]
    public void Node_whose_op_node_is_slower_than_the_chain_is_not_described_as_catching_up()
    {
        NodeReport node = NodeOf("a", NodeState.Standby) with { Head = new(100, default), Top = new(150, default) };
        node = node with { LagSeconds = 100, BlocksPerSecond = 0.2 };

        Assert.Equal(
            "Possible problem: a: The node is 50 blocks behind, and its other driver is not catching up.",
            CatchUpEstimator.Describe([Well with { Nodes = [node] }], [NodeHealthRules.Evaluate(node, isChainLate: false)!]));
    }

    private static (string, HealthState, bool) Summarize(string? delay)
    {
        HealthSummary verdict = new() { Delay = delay };
        return (verdict.Text, verdict.State, verdict.Ok);
    }

    private static NodeReport NodeOf(string name, NodeState state) =>
        new() { Name = name, ChainId = TestChain.Id, Address = "http://n:8551", State = state };
}
