using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>The age of the safe and finalized heads, on a chain with a sequencing window of 3,600 L1 blocks.</summary>
public sealed class HeadAgeRulesTests
{
    private const ulong Tip = 140_000_000, BlocksPerHour = 1_800;

    private static readonly ChainSpec Chain = Networks.OpMainnet;

    private static readonly DateTimeOffset Now = Chain.TimeOf(Tip);

    [Theory]
    [InlineData(1, 2, 12, null)]
    [InlineData(4, 8, 12, null)]
    [InlineData(6, 12, 12, null)]
    [InlineData(7, 7, 12, "safeHeadStalled Warning")]
    [InlineData(10, 20, 12, "safeHeadStalled Critical")]
    [InlineData(0, 10, 12, null)]   // a long batch may have arrived just now
    [InlineData(0, 30, 12, "finalityStalled Warning")]
    [InlineData(0, 34, 12, "finalityStalled Critical")]
    [InlineData(1.25, 1.25, 2, "safeHeadStalled Warning")]   // L1 is a rollup, so the window is only 2 h
    public void Severity_depends_on_safe_or_finalized_head_age_relative_to_the_sequencing_window(
        double safeHours, double finalHours, int l1Seconds, string? expected)
    {
        HealthFinding? found = Evaluate(Heads(safeHours, finalHours, l1Seconds));
        Assert.Equal(expected, found is null ? null : $"{found.Code} {found.Level}");
    }

    /// <param name="speed">Seconds of the chain that become safe per second. The tip advances by one.</param>
    [Theory]
    [InlineData(0, 11)]      // the batcher is down
    [InlineData(0.5, 11)]    // its backlog grows
    [InlineData(1, 11)]      // its backlog is constant
    [InlineData(3, null)]    // the trusted source or the batcher is catching up
    public void Old_safe_head_opens_an_incident_after_ten_minutes_unless_it_is_catching_up(double speed, int? expectedMinute)
    {
        HeadAgeRules rules = WithShortBatches();
        IncidentTracker tracker = new(new HealthMonitorDocument());
        Assert.Equal(expectedMinute, Enumerable.Range(0, 300).Cast<int?>().FirstOrDefault(m => Opens(m!.Value)));

        bool Opens(int minute)
        {
            (double hours, TimeSpan clock) = (minute / 60.0, TimeSpan.FromSeconds(minute * 59.9));
            HeadsReport heads = Heads(8 - speed * hours, 8 - speed * hours) with { Unsafe = Heads(-hours, 0).Safe };
            return tracker.Update(rules.Evaluate(new ChainSnapshot(Chain) { Heads = heads }, clock), Now + clock, clock)
                is [_, ..];
        }
    }

    [Fact]
    public void Stalled_safe_head_is_reported_with_its_block_and_age() => Assert.Equal(
        "The safe head, block 139,987,400, is 7 h behind the tip. The sequencing window is 12 h.", Evaluate(Heads(7, 7))!.Text);

    [Fact]
    public void Failed_trusted_source_neither_opens_nor_resolves_an_incident()
    {
        HeadsReport stalled = Heads(10, 10);
        HeadsReport failed = stalled with { Source = new SourceReport(SourceKind.OpNode, "n", "down", null) };
        Assert.Equal([0, 0, 1, 0, 0], CountHourlyChanges(failed, failed, stalled, failed, failed));
    }

    [Fact]
    public void Stalled_safe_head_neither_opens_nor_resolves_a_finality_incident()
    {
        Assert.Equal([0, 1, 0], CountHourlyChanges(Heads(7, 37), Heads(7, 37), Heads(7, 37)));
        Assert.Equal([0, 1, 0, 1], CountHourlyChanges(Heads(0, 30), Heads(0, 30), Heads(7, 37), Heads(7, 37)));
    }

    [Fact]
    public void Missing_trusted_source_is_not_reported_as_a_stalled_head()
    {
        Assert.Null(Evaluate(Heads(7, 7) with { Safe = null, Finalized = null }));
    }

    [Fact]
    public void Stalled_finality_names_the_missing_condition_even_without_a_finalized_head()
    {
        HeadsReport waiting = Heads(0, 30) with { FinalityWait = "Finality waits for a batch." };
        Assert.EndsWith(waiting.FinalityWait, Evaluate(waiting)!.Text, StringComparison.Ordinal);
        waiting = waiting with { Finalized = null };
        Assert.Equal([0, 0, 0, 0, 0, 0, 1], CountHourlyChanges([.. Enumerable.Range(0, 7).Select(h => Later(waiting, h))]));

        HeadAgeRules rules = WithShortBatches();
        Assert.Null(Evaluate(waiting, rules));
        Assert.Equal($"The chain has no finalized head yet. {waiting.FinalityWait}", Evaluate(Later(waiting, 5), rules)!.Text);
    }

    [Theory]
    [InlineData(4, false, null)]
    [InlineData(5, false, Severity.Warning)]
    [InlineData(10, false, Severity.Critical)]
    [InlineData(16, true, null)]
    [InlineData(17, true, Severity.Warning)]
    public void Finality_is_stalled_once_a_block_has_been_safe_for_too_long(int hours, bool isAwaitingBatch, Severity? expected)
    {
        HeadAgeRules rules = WithShortBatches();
        HeadsReport heads = Heads(0, 5) with { IsAwaitingBatch = isAwaitingBatch };
        Assert.Null(Evaluate(heads, rules));
        Assert.Equal(expected, Evaluate(Later(heads, hours), rules)?.Level);
    }

    [Fact]
    public void Warning_waits_for_the_length_of_the_last_batch_even_if_it_was_derived_in_steps()
    {
        HealthMonitorDocument document = new();
        HeadAgeRules rules = new(document.HeadProgress, document.MarkChanged);
        Assert.Null(Evaluate(Heads(7, 7), rules));
        for (int hours = 6; hours >= 0; hours--) Assert.Null(Evaluate(Heads(hours, hours), rules));
        Assert.True(document.TakeChanges());
        Assert.Null(Evaluate(WithoutBatch(7.5), rules));
        Assert.False(document.TakeChanges());

        HeadAgeRules restarted = new(document.HeadProgress);
        Assert.Null(Evaluate(WithoutBatch(7.5), restarted));
        Assert.Equal(Severity.Warning, Evaluate(WithoutBatch(8), restarted)?.Level);

        static HeadsReport WithoutBatch(double hours) => Heads(0, 0) with { Unsafe = Heads(-hours, 0).Safe };
    }

    [Fact]
    public void Batcher_outage_does_not_delay_the_warning_for_the_next_one()
    {
        HeadAgeRules rules = WithShortBatches();
        Assert.NotNull(Evaluate(Heads(8, 8), rules));
        for (int quarters = 0; quarters <= 12; quarters++) Assert.Null(Evaluate(Later(Heads(0, 0), quarters / 4.0), rules));

        Assert.Equal(Severity.Warning, Evaluate(Heads(-3, -3) with { Unsafe = Heads(-10, 0).Safe }, rules)?.Level);
    }

    [Fact]
    public void Source_that_missed_a_hardfork_opens_no_incident_that_blames_the_batcher()
    {
        HeadsReport held =
            Heads(10, 10) with { Sources = [new SourceReport(SourceKind.OpNode, "n", null, null) { HardforkTime = 1 }] };
        Assert.Equal([0, 0, 0], CountHourlyChanges(held, held, held));
    }

    [Fact]
    public void Old_safe_head_is_not_blamed_on_the_batcher_while_every_source_has_stopped_deriving()
    {
        SourceReport stopped = new(SourceKind.OpNode, "a", "it has stopped", null, Trouble: Conditions.SourceStopped.Code);
        HeadsReport all = Heads(7, 7) with { Sources = [stopped] };
        HeadsReport some = all with { Sources = [stopped, new SourceReport(SourceKind.OpNode, "b", null, null)] };
        Assert.Equal([0, 0, 0], CountHourlyChanges(all, all, all));
        Assert.Equal([0, 1, 0], CountHourlyChanges(some, some, some));
    }

    [Fact]
    public void Critical_wait_opens_an_incident_that_names_the_stopped_source()
    {
        SourceReport stopped = new(SourceKind.OpNode, "a", "it has stopped", null, Trouble: Conditions.SourceStopped.Code);
        HeadsReport warning = Heads(8, 8) with { Sources = [stopped] };
        HeadsReport critical = Heads(10, 10) with { Sources = [stopped] };
        Assert.Equal([0, 0, 1], CountHourlyChanges(warning, warning, critical));

        HealthFinding finding = Evaluate(critical)!;
        Assert.Equal(Severity.Critical, finding.Level);
        Assert.Contains("L1 and beacon endpoints", finding.Text, StringComparison.Ordinal);
        Assert.Null(finding.Advice);
    }

    private static HeadAgeRules WithShortBatches() => new(new() { [Chain.ChainId] = new HeadProgress { BatchPercent = 1 } });

    /// <summary>Advances the tip and the safe head, but not the finalized head.</summary>
    private static HeadsReport Later(HeadsReport heads, double hours) =>
        heads with { Unsafe = Heads(-hours, 0).Safe, Safe = Heads(-hours, 0).Safe };

    private static HealthFinding? Evaluate(HeadsReport heads, HeadAgeRules? rules = null) =>
        (rules ?? WithShortBatches()).Evaluate(new ChainSnapshot(Chain) { Heads = heads }, TimeSpan.Zero).FirstOrDefault();

    private static int[] CountHourlyChanges(params HeadsReport[] reports)
    {
        HeadAgeRules rules = WithShortBatches();
        IncidentTracker tracker = new(new HealthMonitorDocument());
        return
        [
            .. reports.Select((heads, hour) => tracker.Update(
                rules.Evaluate(new ChainSnapshot(Chain) { Heads = heads }, TimeSpan.FromHours(hour)), Now.AddHours(hour),
                TimeSpan.FromHours(hour)).Count),
        ];
    }

    private static HeadsReport Heads(double safeHours, double finalHours, int l1Seconds = 12)
    {
        return HeadsReport.Of(10, 1, FollowState.Live) with { Unsafe = At(0), Safe = At(safeHours), Finalized = At(finalHours) };

        Head At(double hours)
        {
            ulong number = (ulong)(Tip - hours * BlocksPerHour), time = Chain.TimestampOf(number);
            BlockId origin = new(Chain.L1Genesis.Number + (time - Chain.GenesisTime) / (ulong)l1Seconds, default);
            return new Head(new L2BlockRef(new(number, default), default, time, origin, 0), default, Chain.TimeOf(number));
        }
    }
}
