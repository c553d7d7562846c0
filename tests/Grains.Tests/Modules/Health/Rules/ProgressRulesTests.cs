using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Modules.Health.Tracking;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Something that is far behind gets a warning unless it keeps up with the chain. Positions are in seconds.</summary>
public sealed class ProgressRulesTests
{
    private const int Minute = 60;
    private const int Hour = 3_600;
    private const int Deadline = 10 * Minute;

    private static readonly DateTimeOffset Start = new(2027, 2, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly ChainSpec Chain = ChainProfile.Small.CreateSpec(Start);
    private static readonly string[] Codes = ["sourceLate", "nodeBehind", "chainBehind"];

    private HealthMonitorDocument _document = new();
    private HealthRuleSet _rules;
    private IncidentTracker _tracker;
    private int _now;

    public ProgressRulesTests()
    {
        _rules = new HealthRuleSet(_document, sources: null);
        _tracker = new IncidentTracker(_document);
    }

    private string[] Open => [.. _tracker.Summary.Troubles.Select(static i => i.Code)];

    [Theory]
    [InlineData(false, 0.5, 2 * Minute, true)]
    [InlineData(false, 0.9, 2 * Minute, true)]
    [InlineData(false, 0.5, 5 * Hour, true)]
    [InlineData(false, 1.0, 2 * Minute, false)]
    [InlineData(false, 1.1, 5 * Hour, false)]
    [InlineData(true, 0.5, Minute, true)]
    [InlineData(true, 0.5, 3 * Minute, true)]
    [InlineData(true, 1.0, Minute, false)]
    [InlineData(true, 1.0, 10 * Minute, false)]
    [InlineData(true, 1.1, Hour, false)]
    [InlineData(true, 1.5, 2 * Minute, false)]
    public void Source_that_is_3_hours_behind_has_one_warning_only_if_it_is_slower_than_the_chain(
        bool hidesDerivation, double speed, int batchInterval, bool warns)
    {
        Run(Deadline + (hidesDerivation ? 2 * batchInterval : 0), Snapshot);
        Assert.Equal(warns ? ["sourceLate"] : [], Open);

        Run(8 * Hour, Snapshot);
        Assert.Equal(warns ? 1 : 0, _document.Incidents.Count);
        Assert.All(_document.Incidents, static i => Assert.Null(i.Ended));

        ChainSnapshot Snapshot() => WithSource((int)(speed * _now) - (3 * Hour), batchInterval, hidesDerivation);
    }

    /// <summary>In each round of four batches, they get further apart, and each waits a minute longer for inclusion.</summary>
    [Theory]
    [InlineData(Minute)]
    [InlineData(20 * Minute)]
    public void Irregular_batches_open_nothing(int inclusionDelay)
    {
        int derived = -inclusionDelay;
        for (int batch = 0; batch < 20; batch++)
        {
            Run((6 + (10 * (batch % 4))) * Minute, () => WithPosition(_now, derived, hidesDerivation: true));
            derived = _now - inclusionDelay - (batch % 4 * Minute);
        }

        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Warning_about_slow_steps_resolves_when_a_step_gains()
    {
        Run(Hour, () => WithSource((_now / 2) - Hour, 3 * Minute, hidesDerivation: true));
        Assert.Equal(["sourceLate"], Open);

        Run(Deadline, () => WithSource((2 * (_now - Hour)) - (Hour / 2), 3 * Minute, hidesDerivation: true));
        Assert.Empty(Open);
    }

    [Fact]
    public void Warning_about_slow_steps_resolves_when_the_source_catches_up_without_a_rest_after_an_outage()
    {
        Run(Hour, () => WithSource((_now / 2) - Hour, 3 * Minute, hidesDerivation: true));
        Run(3 * Hour, () => WithSource(-Hour / 2, 3 * Minute, hidesDerivation: true));
        Assert.Equal(["sourceLate"], Open);

        Run(Deadline, () => WithSource((4 * (_now - (4 * Hour))) - (Hour / 2), 3 * Minute, hidesDerivation: true));
        Assert.DoesNotContain("sourceLate", Open);
    }

    [Fact]
    public void Outage_of_a_source_that_catches_up_in_steps_opens_nothing()
    {
        Run(Hour, () => At(2 * _now));
        Run(Hour, () => At(2 * Hour));
        Run(Hour, () => At(2 * (_now - Hour)));

        Assert.Empty(_document.Incidents);

        ChainSnapshot At(int derived) => WithSource(derived - (24 * Hour), 20 * Minute, hidesDerivation: true);
    }

    /// <summary>The source is 5 minutes behind L1 about 3 minutes after it has slowed down.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(60)]
    [InlineData(90)]
    [InlineData(120)]
    [InlineData(150)]
    public void Source_that_slows_down_has_its_warning_in_time_whenever_its_next_batch_is_due(int phase)
    {
        const int lag = 168;
        Run(Hour, () => At(_now - lag));
        Run((3 * Minute) + Deadline, () => At(Hour - lag + ((_now - Hour) / 4)));

        Assert.Equal(["sourceLate"], Open);

        ChainSnapshot At(int l1Position) =>
            WithPosition(l1Position, RoundDown(l1Position + phase, 3 * Minute) - phase, hidesDerivation: false);
    }

    /// <summary>The source's L1 position waits while it applies a batch, at 15 times the chain's speed.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_that_needs_20_minutes_for_each_rare_batch_opens_nothing(bool hidesDerivation)
    {
        const int interval = 5 * Hour;
        Run(11 * Hour, () =>
        {
            int batchAt = _now - (_now % interval);
            int derived = Math.Min(batchAt, batchAt - interval + (15 * (_now - batchAt)));
            return WithPosition(derived < batchAt ? batchAt : _now, derived, hidesDerivation);
        });

        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Source_that_is_restored_from_a_snapshot_during_its_catch_up_opens_nothing()
    {
        Run(20 * Minute, () => WithSource((2 * _now) - Hour));
        Run(Hour, () => WithSource((2 * _now) - (24 * Hour)));

        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Source_that_loses_in_each_crash_most_of_what_it_gained_has_a_warning()
    {
        const int round = 3 * Minute;
        Run(Deadline + round, () => WithSource((_now / round * Minute) + (5 * (_now % round)) - Hour));

        Assert.Equal(["sourceLate"], Open);
    }

    [Fact]
    public void Source_behind_a_halted_L1_opens_nothing()
    {
        ChainSnapshot halted = WithSource(-Hour);
        Run(Hour, () => halted);

        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Warning_outlasts_a_restart_of_OpSync_and_resolves_while_the_source_gains()
    {
        Run(Hour, () => WithSource((_now / 2) - Hour));
        _document = JsonSerializer.Deserialize<HealthMonitorDocument>(JsonSerializer.Serialize(_document))!;
        _rules = new HealthRuleSet(_document, sources: null);
        _tracker = new IncidentTracker(_document);
        Run(Hour, () => WithSource((_now / 2) - Hour));
        Assert.Null(Assert.Single(_document.Incidents).Ended);

        Run(Deadline, () => WithSource(2 * (_now - (2 * Hour))));
        Assert.NotNull(Assert.Single(_document.Incidents).Ended);
    }

    /// <summary>The node is fast for 10 s of each minute, which ends the grace period of the rule for its speed.</summary>
    [Theory]
    [InlineData(NodeKind.Engine, 3, true)]
    [InlineData(NodeKind.OpNode, 3, true)]
    [InlineData(NodeKind.Engine, 7, false)]
    public void Node_that_advances_in_bursts_has_a_warning_only_if_it_loses_ground(NodeKind kind, int burstSpeed, bool warns)
    {
        Run(Deadline, () =>
        {
            int burstSeconds = (_now / Minute * 10) + Math.Min(10, _now % Minute);
            NodeReport node = NodeAt((burstSpeed * burstSeconds) - Hour) with
            {
                Kind = kind,
                BlocksPerSecond = _now % Minute <= 10 ? burstSpeed / 2.0 : 0,
            };
            return Live() with { Nodes = [node] };
        });

        Assert.Equal(warns ? ["nodeBehind"] : [], Open);
    }

    [Theory]
    [InlineData(0.2, true)]
    [InlineData(0.6, false)]
    public void Node_that_waits_for_a_backfill_has_a_warning_only_if_that_is_slower_than_the_chain(double rate, bool warns)
    {
        NodeReport Waiting() => NodeAt(-Hour) with { State = NodeState.Waiting };
        Run(Deadline, () => Live() with { Nodes = [Waiting()], Ranges = [Backfill(rate)] });

        Assert.Equal(warns ? ["nodeBehind"] : [], Open);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Client_in_execution_layer_sync_has_a_warning_only_without_new_highs(bool hasNewHighs)
    {
        Run(Hour, () => Live() with { Nodes = [NodeAt(-Hour) with { IsElSyncAdvancing = hasNewHighs }] });

        Assert.Equal(hasNewHighs ? [] : ["nodeBehind"], Open);
    }

    /// <summary>A constant gap is one that the running range does not fill.</summary>
    [Theory]
    [InlineData(0.3, true)]
    [InlineData(0.0, true)]
    [InlineData(-0.1, false)]
    public void Chain_whose_gap_does_not_shrink_has_an_incident_although_a_range_advances(double growth, bool opens)
    {
        Run(Deadline, () => Live() with
        {
            Heads = Live().Heads! with
            {
                State = FollowState.Behind,
                Stored = BlockAt(-Hour),
                Missing = (ulong)(1_800 + (growth * _now)),
            },
            Ranges = [Backfill(0.2)],
        });

        Assert.Equal(opens ? ["chainBehind"] : [], Open);
    }

    private static BlockId BlockAt(int seconds) => new((ulong)((long)ChainProfile.Small.Height + (seconds / 2)), default);

    private static L2BlockRef RefAt(int seconds) => new(BlockAt(seconds), default, 0, null, 0);

    private static int RoundDown(int seconds, int step) => step * (int)Math.Floor((double)seconds / step);

    private static ulong L1TimeAt(int seconds) => (ulong)(Start.ToUnixTimeSeconds() + RoundDown(seconds, 12));

    private ChainSnapshot Live() => new(Chain)
    {
        Chain = new(Chain.ChainId, [], [], ["a"], ["a"], [], []),
        Heads = HeadsReport.Of(Chain.ChainId, 1, FollowState.Live) with
        {
            Unsafe = new Head(RefAt(_now), HeadSource.TrustedSource, Start.AddSeconds(_now)),
        },
    };

    private ChainSnapshot WithSource(int l1Position, int batchInterval = Minute, bool hidesDerivation = false) =>
        WithPosition(l1Position, RoundDown(l1Position, batchInterval), hidesDerivation);

    private ChainSnapshot WithPosition(int l1Position, int derived, bool hidesDerivation)
    {
        SourcePosition position = new((ulong)_now / 12, RefAt(derived), 0, L1TimeAt(_now), L1TimeAt(Math.Min(_now, l1Position)))
        {
            HidesDerivation = hidesDerivation,
        };
        SourceReport source = new(SourceKind.OpNode, "source:9545", null, null) { Position = position };
        return Live() with { Heads = Live().Heads! with { Sources = [source] } };
    }

    private NodeReport NodeAt(int seconds) => new()
    {
        Name = "n",
        ChainId = Chain.ChainId,
        Address = "http://n",
        State = NodeState.Syncing,
        Head = BlockAt(seconds),
        Top = BlockAt(_now),
        LagSeconds = _now - seconds,
    };

    private RangeReport Backfill(double blocksPerSecond) => new()
    {
        ChainId = Chain.ChainId,
        RangeId = "r",
        First = BlockAt(-Hour).Number + 1,
        Last = BlockAt(0).Number,
        State = RangeState.Running,
        Stored = (ulong)(blocksPerSecond * _now),
        BlocksPerSecond = blocksPerSecond,
    };

    /// <summary>Evaluates all rules every 5 s, and tracks the incidents about progress.</summary>
    private void Run(int seconds, Func<ChainSnapshot> snapshot)
    {
        for (int end = _now + seconds; _now < end;)
        {
            _now += 5;
            ChainSnapshot chain = snapshot();
            DateTimeOffset now = Start.AddSeconds(_now);
            HealthInputs inputs = new(
                _document, new(), [Chain.ChainId], [chain], [.. chain.Nodes], [], null, null, default, [], now, now - Start,
                now - Start);
            _tracker.Update(_rules.Evaluate(inputs).Where(static f => Codes.Contains(f.Code)), now, now - Start);
        }
    }
}
