using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>A node is at the tip, and its own op-node sets its safe and finalized heads. Heads are given in seconds.</summary>
public sealed class NodeDerivationRulesTests
{
    private const int Minute = 60;
    private const int Hour = 3_600;
    private const int Epoch = 384;

    private static readonly DateTimeOffset Start = new(2027, 2, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly ChainSpec Chain = ChainProfile.Small.CreateSpec(Start);

    private readonly HealthMonitorDocument _document = new();
    private ProgressTracker _progress;
    private NodeDerivationRules _rules;
    private IncidentTracker _tracker;
    private NodeReport _node =
        new() { Name = "n", ChainId = Chain.ChainId, Address = "http://n", State = NodeState.Standby, LagSeconds = 1 };
    private int _batchInterval = Minute;
    private int? _nodeStep;   // null if the node's heads advance by whole batches
    private int _now;

    public NodeDerivationRulesTests()
    {
        _progress = new ProgressTracker(_document);
        _rules = new NodeDerivationRules(_progress);
        _tracker = new IncidentTracker(_document);
    }

    [Fact]
    public void Restart_of_OpSync_pauses_the_detection()
    {
        Run(20 * Minute, static _ => (0, 0));
        _now += Hour;
        _progress = new ProgressTracker(_document);
        _rules = new NodeDerivationRules(_progress);
        _tracker = new IncidentTracker(_document);

        Run((3 * Minute) - 10, static _ => (0, 0));
        Assert.Empty(_document.Incidents);
        Run(40, static _ => (0, 0));
        Assert.Single(_document.Incidents);
    }

    [Theory]
    [InlineData(NodeKind.Engine, NodeState.Standby, null, true)]
    [InlineData(NodeKind.Engine, NodeState.Standby, PairDriver.OpNode, true)]
    [InlineData(NodeKind.OpNode, NodeState.AtTip, null, true)]
    [InlineData(NodeKind.Engine, NodeState.Standby, PairDriver.OtherInstance, false)]
    [InlineData(NodeKind.Engine, NodeState.AtTip, null, false)]
    [InlineData(NodeKind.OpNode, NodeState.Unreachable, null, false)]
    public void Frozen_heads_open_a_warning_only_if_an_op_node_keeps_the_node_at_the_tip(
        NodeKind kind, NodeState state, PairDriver? driver, bool opens)
    {
        _node = _node with { Kind = kind, State = state, DrivenBy = driver };
        Run(22 * Minute, static _ => (0, 0));
        Assert.Empty(_document.Incidents);
        Run(2 * Minute, static _ => (0, 0));
        Assert.Equal(opens ? 1 : 0, _document.Incidents.Count);
    }

    [Fact]
    public void Warning_names_the_op_node_and_outlasts_a_restart_of_OpSync_until_the_node_has_caught_up()
    {
        Run(Hour, static _ => (0, 0));
        Incident incident = Assert.Single(_tracker.Summary.Troubles);
        Assert.Equal(("nodeNotDeriving", Severity.Warning, "n"), (incident.Code, incident.Level, incident.Node));
        Assert.Equal(
            "The op-node receives new blocks, but leaves the safe head at block 20,000,000, 1,800 blocks behind OpSync's.",
            incident.Text);

        _progress = new ProgressTracker(_document);
        _rules = new NodeDerivationRules(_progress);
        _tracker = new IncidentTracker(_document);
        Run(Hour, static _ => (0, 0));
        Assert.Null(Assert.Single(_document.Incidents).Ended);

        Run(2 * Minute, static now => (now, now));
        Assert.NotNull(Assert.Single(_document.Incidents).Ended);
    }

    [Fact]
    public void Frozen_finalized_head_opens_a_warning_while_the_safe_head_advances()
    {
        Run(Hour, static now => (now, 0));
        Assert.Contains("the finalized head", Assert.Single(_tracker.Summary.Troubles).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Op_node_that_derives_at_half_the_speed_of_the_chain_opens_one_warning()
    {
        Run(3 * Hour, static now => (now / 2, now / 2));
        Assert.Null(Assert.Single(_document.Incidents).Ended);
    }

    /// <summary>The op-node is far behind from the batch of minute 32, and applies its next batch 250 s later.</summary>
    [Fact]
    public void Batch_that_a_slow_op_node_applies_during_the_first_measurement_does_not_delay_the_warning()
    {
        _batchInterval = 4 * Minute;
        Run(22 * Minute, static now => (Math.Min(now, 16 * Minute), now));
        Run(20 * Minute, static now => (now < (32 * Minute) + 250 ? 16 * Minute : 20 * Minute, now));

        Assert.Single(_document.Incidents);
    }

    [Fact]
    public void Op_node_that_starts_late_and_needs_20_minutes_for_each_rare_batch_opens_nothing()
    {
        const int interval = 5 * Hour;
        _batchInterval = interval;
        _nodeStep = 2;
        Run(11 * Hour, static now =>
        {
            int batchAt = now - (now % interval);
            int derived = Math.Min(batchAt, batchAt - interval + (15 * Math.Max(0, now - batchAt - (3 * Minute))));
            return (derived, derived);
        });

        Assert.Empty(_document.Incidents);
    }

    [Theory]
    [InlineData(Minute)]
    [InlineData(5 * Hour)]
    public void Op_node_that_is_minutes_late_with_each_batch_opens_nothing(int batchInterval)
    {
        _batchInterval = batchInterval;
        Run(11 * Hour, static now => (now - (5 * Minute), now - Epoch));
        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Op_node_that_catches_up_from_a_snapshot_opens_nothing()
    {
        Run(5 * Hour, static now => (CatchUp(now), CatchUp(now)));
        Assert.Empty(_document.Incidents);

        static int CatchUp(int now) => (3 * now) - (24 * Hour);
    }

    [Fact]
    public void Time_for_which_a_node_was_down_does_not_count()
    {
        Run(20 * Minute, static _ => (0, 0));
        _node = _node with { State = NodeState.Unreachable };
        Run(Hour, static _ => (0, 0));
        _node = _node with { State = NodeState.Standby };
        Run(5 * Minute, static _ => (0, 0));
        Assert.Empty(_document.Incidents);
    }

    /// <param name="derivedUntil">Returns the times up to which the node has safe and finalized batches.</param>
    private void Run(int seconds, Func<int, (int Safe, int Finalized)> derivedUntil)
    {
        for (int end = _now + seconds; _now < end;)
        {
            _now += 10;
            DateTimeOffset now = Start.AddSeconds(_now);
            (int safe, int finalized) = derivedUntil(_now);
            Head own = new(new L2BlockRef(BatchAt(_now), default, 0, null, 0), HeadSource.TrustedSource, now);
            BlockId latest = new(ChainProfile.Small.Height + (ulong)(_now / 2), default);
            Head tip = new(new L2BlockRef(latest, default, 0, null, 0), HeadSource.TrustedSource, now);
            ChainSnapshot snapshot = new(Chain)
            {
                Heads = HeadsReport.Of(Chain.ChainId, 1, FollowState.Live) with { Unsafe = tip, Safe = own, Finalized = own },
                Nodes = [_node with { Safe = BatchAt(safe, _nodeStep), Finalized = BatchAt(finalized, _nodeStep) }],
            };
            _progress.BeginEvaluation(now - Start);
            _tracker.Update(_rules.Evaluate(snapshot, now - Start), now, now - Start);
            _progress.CompleteEvaluation();
            Assert.Empty(_tracker.Pending);
        }
    }

    /// <summary>Returns the last block of the latest batch at a time.</summary>
    private BlockId BatchAt(int seconds, int? interval = null)
    {
        long blocks = (seconds - (seconds % (interval ?? _batchInterval))) / 2;
        return new BlockId((ulong)((long)ChainProfile.Small.Height + blocks), default);
    }
}
