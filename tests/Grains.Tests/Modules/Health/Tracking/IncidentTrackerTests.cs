using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>When a finding becomes an incident, and when the incident is resolved.</summary>
public sealed class IncidentTrackerTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly HealthMonitorDocument _document = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Notice_replaces_a_warning_without_a_gap_once_only_a_harmless_finding_remains(bool restarts)
    {
        IncidentTracker tracker = new(_document);
        HealthFinding serious = new(Conditions.PairMismatch, "drivers differ");
        HealthFinding harmless = serious with { IsMinor = true, ResolvesWarning = true };
        for (int second = 0; second < 120; second += 5) Take(tracker, second, [serious]);
        if (restarts) tracker = new IncidentTracker(_document);

        List<Incident> changes = [];
        for (int second = 120; second < 600; second += 5)
        {
            changes.AddRange(Take(tracker, second, [harmless]));
            Assert.Equal(Severity.Notice, Assert.Single(tracker.Summary.Troubles).Level);
        }

        (Severity Level, bool IsResolved)[] expected = [(Severity.Warning, true), (Severity.Notice, false)];
        Assert.Equal(expected, changes.Select(static i => (i.Level, i.Ended.HasValue)));
    }

    [Fact]
    public void Flapping_finding_does_not_become_an_incident()
    {
        IncidentTracker tracker = new(_document);
        for (int second = 0; second < 300; second += 5)
            Assert.Empty(Take(tracker, second, second / 20 % 2 == 0 ? [Symptom("late")] : []));
        Assert.True(tracker.Summary.Ok);
        Assert.Equal("Healthy.", tracker.Summary.Text);
        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Persistent_finding_is_reported_once_when_it_starts_and_once_when_it_ends()
    {
        IncidentTracker tracker = new(_document);
        List<Incident> updates = [];
        for (int second = 0; second <= 600; second += 5)
        {
            // The finding disappears for 30 seconds in between.
            updates.AddRange(Take(tracker, second, second is < 200 or > 230 and <= 400 ? [Symptom("late")] : []));
            if (second == 215) Assert.True(tracker.Summary.Ok);
            if (second == 300) Assert.Equal("Unhealthy: 1 problem.", tracker.Summary.Text);
        }

        Assert.Equal([null, Start.AddSeconds(400)], updates.Select(static i => i.Ended));
        Assert.All(updates, static i => Assert.Equal((1, Start), (i.Id, i.Began)));
        Assert.Equal(updates[1], Assert.Single(_document.Incidents));
    }

    [Fact]
    public void Problems_are_sorted_by_severity_and_notices_are_not_counted()
    {
        IncidentTracker tracker = new(_document);
        HealthFinding[] all =
        [
            Symptom("a", Severity.Notice), Symptom("b"), Symptom("c", Severity.Critical),
            Symptom("c", Severity.Critical),
        ];
        Take(tracker, 0, all);
        Take(tracker, 60, all);
        Assert.Equal(["c", "b", "a"], tracker.Summary.Troubles.Select(static t => t.Code));
        Assert.Equal("Unhealthy: 2 problems.", tracker.Summary.Text);
    }

    [Fact]
    public void Nodes_with_the_same_failure_count_as_one_problem_and_start_together()
    {
        IncidentTracker tracker = new(_document);
        HealthFinding[] all =
        [
            .. Enumerable.Range(1, 41).Select(static i => Symptom("down") with { Node = $"n{i}", Text = $"n{i} has {i} peers." }),
        ];
        Assert.Empty(Take(tracker, 0, all[..1]));
        Assert.Equal(41, Take(tracker, 30, all).Count);   // 40 of them were first seen in this call
        Assert.Equal(("Unhealthy: 1 problem.", HealthState.NotWell), (tracker.Summary.Text, tracker.Summary.State));
        Assert.Single(Incidents.GroupByCause(tracker.Summary.Troubles));

        Take(tracker, 900, [.. all, Symptom("down") with { Node = "late", Text = "late has 0 peers." }]);
        Take(tracker, 930, [.. all, Symptom("down") with { Node = "late", Text = "late has 0 peers." }]);
        Assert.Equal(
            "Unhealthy: 2 problems.", tracker.Summary.Text);   // a failure that starts this much later has a separate cause
    }

    [Fact]
    public void Non_overlapping_outages_are_not_grouped()
    {
        IncidentTracker tracker = new(_document);
        HealthFinding down = Symptom("down") with { Node = "a", Text = "It does not answer." };
        for (int second = 0; second <= 300; second += 5)
        {
            // The other node was removed after 20 s, and this one fails a minute later.
            Take(tracker, second, second <= 40 ? [down with { Node = "gone" }] : second >= 100 ? [down] : []);
        }

        Assert.Equal(2, Incidents.GroupByCause(_document.Incidents).Count());
    }

    [Fact]
    public void Incident_is_listed_as_ended_once_its_finding_clears_and_as_open_if_it_returns()
    {
        IncidentTracker tracker = new(_document);
        Take(tracker, 0, [Symptom("late")]);
        Take(tracker, 40, [Symptom("late")]);
        Assert.Null(Assert.Single(tracker.List(Start.AddMinutes(2))).Ended);
        Assert.Empty(Take(tracker, 45, []));
        Assert.Equal(Start.AddSeconds(40), Assert.Single(tracker.List(Start.AddMinutes(2))).Ended);
        Take(tracker, 50, [Symptom("late")]);
        Assert.Null(Assert.Single(tracker.List(Start.AddMinutes(2))).Ended);
    }

    [Fact]
    public void Per_range_incidents_stored_by_an_older_version_are_merged_per_chain()
    {
        _document.Incidents.AddRange(Enumerable.Range(1, 3).Select(static i => new Incident
        {
            Id = i,
            Code = "rangeStalled",
            ChainId = 10,
            Range = $"10-{i}",
            Text = "It gets none.",
            Began = Start,
        }));
        IncidentTracker tracker = new(_document);
        Take(tracker, 60, [Symptom("rangeStalled") with { ChainId = 10, Range = "10-7" }]);
        Assert.Equal((1, "10-7"), (Assert.Single(_document.Incidents).Id, _document.Incidents[0].Range));
    }

    [Fact]
    public void Restart_neither_ends_nor_reopens_incidents()
    {
        IncidentTracker tracker = new(_document);
        Take(tracker, 0, [Symptom("stays"), Symptom("goes")]);
        Assert.Equal(2, Take(tracker, 60, [Symptom("stays"), Symptom("goes")]).Count);

        tracker = new IncidentTracker(_document);
        Assert.Empty(Take(tracker, 1_000, [Symptom("stays")]));
        Assert.Equal("stays", Assert.Single(tracker.Summary.Troubles).Code);
        Incident over = Assert.Single(Take(tracker, 1_070, [Symptom("stays")]));
        Assert.Equal(("goes", Start.AddSeconds(1_000)), (over.Code, over.Ended));
    }

    [Fact]
    public void Incident_that_cleared_during_a_restart_is_not_prolonged_by_later_missing_inputs()
    {
        IncidentTracker tracker = new(_document);
        Take(tracker, 0, [Symptom("goes")]);
        Take(tracker, 60, [Symptom("goes")]);
        tracker = new IncidentTracker(_document);
        Take(tracker, 1_000, []);
        Take(tracker, 1_040, []);

        List<Incident> changed = tracker.Update([], Start.AddSeconds(1_070), TimeSpan.FromSeconds(1_070), static _ => true);

        Assert.Equal(Start.AddSeconds(1_000), Assert.Single(changed).Ended);
    }

    [Fact]
    public void Incident_history_is_limited_to_one_week_and_a_maximum_count()
    {
        IncidentTracker tracker = new(_document);
        HealthFinding[] many =
        [
            .. Enumerable.Range(0, IncidentTracker.IncidentsMax + 10).Select(static i => Symptom("late") with { Node = $"n{i}" }),
        ];
        Take(tracker, 0, many);
        Take(tracker, 60, many);
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Equal(HealthSummary.ProblemsMax, tracker.Summary.Troubles.Length);
        Take(tracker, 120, [Symptom("other")]);
        Take(tracker, 180, [Symptom("other")]);   // the earlier incidents have ended, so the oldest is evicted
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Contains(_document.Incidents, static i => i.Code == "other");
        Take(tracker, 300, []);
        Take(tracker, 6 * 86_400, []);
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Empty(tracker.List(Start.AddDays(8)));
        Take(tracker, 8 * 86_400, [Symptom("new")]);
        Take(tracker, (8 * 86_400) + 60, [Symptom("new")]);
        Assert.Equal("new", Assert.Single(_document.Incidents).Code);
    }

    [Theory]
    [InlineData(-7_200)]
    [InlineData(5_000_000)]
    public void Incident_starts_and_ends_correctly_across_wall_clock_jumps(int jump)
    {
        IncidentTracker tracker = new(_document);
        List<Incident> updates = [];
        for (int second = 0; second <= 300; second += 5)
        {
            DateTimeOffset now = Start.AddSeconds(second >= 20 ? second + jump : second);
            updates.AddRange(tracker.Update(second < 120 ? [Symptom("late")] : [], now, TimeSpan.FromSeconds(second)));
            Assert.Equal(second is < 30 or >= 120, tracker.Summary.Ok);
        }

        Assert.Equal(2, updates.Count);
        Assert.True(updates[1].Ended >= updates[1].Began);
    }

    [Fact]
    public void Clock_briefly_months_ahead_does_not_delete_incidents()
    {
        IncidentTracker tracker = new(_document);
        for (int second = 0; second <= 180; second += 5) Take(tracker, second, second < 60 ? [Symptom("late")] : []);
        tracker.Update([Symptom("clockOff")], Start.AddDays(60), TimeSpan.FromSeconds(185));
        Assert.Equal("late", Assert.Single(tracker.List(Start.AddSeconds(190))).Code);
    }

    [Fact]
    public void Severity_change_is_reported_once_although_the_value_oscillates_around_the_threshold()
    {
        IncidentTracker tracker = new(_document);
        List<(int Second, Severity Level)> changes = [];
        for (int second = 0; second <= 1_500; second += 5)
        {
            bool isUrgent = second is >= 120 and <= 600 && second / 60 % 2 == 0;
            HealthFinding finding = new(Conditions.DiskFills, "Soon.") { IsUrgent = isUrgent };
            changes.AddRange(Take(tracker, second, [finding]).Select(i => (second, i.Level)));
        }

        Assert.Equal([(30, Severity.Warning), (120, Severity.Critical), (1_200, Severity.Warning)], changes);
        Assert.Single(_document.Incidents);
    }

    [Fact]
    public void Cleared_incident_does_not_return_when_its_inputs_become_unavailable()
    {
        IncidentTracker tracker = new(_document);
        for (int second = 0; second <= 50; second += 5) Take(tracker, second, second <= 40 ? [Symptom("late")] : []);
        for (int second = 55; second <= 150; second += 5)
        {
            tracker.Update([], Start.AddSeconds(second), TimeSpan.FromSeconds(second), isUnknown: static _ => true);
            Assert.True(tracker.Summary.Ok);
        }

        Assert.Equal(Start.AddSeconds(40), Assert.Single(_document.Incidents).Ended);
    }

    [Theory]
    [InlineData(false, 1_000, 1_030)]
    [InlineData(false, 1_100, 1_220)]   // the problem ended during the downtime, and this is a new one
    [InlineData(true, 1_000, 1_120)]    // the time before the restart was maintenance
    public void Grace_period_continues_after_a_restart_without_the_downtime(bool wasPlanned, int foundAgainAt, int expected)
    {
        HealthFinding finding = Symptom("late") with { GracePeriod = TimeSpan.FromMinutes(2) };
        IncidentTracker before = new(_document);
        for (int second = 0; second <= 100; second += 5) Take(before, second, [finding with { IsPlanned = wasPlanned }]);

        IncidentTracker after = new(_document);
        int openedAt = Enumerable.Range(1_000, 300).First(s => Take(after, s, s >= foundAgainAt ? [finding] : []).Count > 0);

        Assert.Equal(expected, openedAt);
        Assert.Empty(_document.Pending);
    }

    [Fact]
    public void Restart_within_the_resolve_delay_does_not_move_the_end_of_an_incident()
    {
        IncidentTracker before = new(_document);
        Take(before, 0, [Symptom("late") with { GracePeriod = TimeSpan.Zero }]);
        Take(before, 10, [Symptom("late")]);
        _document.TakeChanges();
        Take(before, 15, []);
        Assert.True(_document.TakeChanges());

        IncidentTracker after = new(_document);
        Take(after, 30, []);

        Assert.Equal(Start.AddSeconds(10), Assert.Single(after.List(Start)).Ended);
        Assert.Equal(Start.AddSeconds(10), Assert.Single(Take(after, 90, [])).Ended);
        Assert.Empty(_document.Cleared);
    }

    /// <summary>Silos notice the end of a database outage at different times.</summary>
    [Fact]
    public void Critical_incident_is_recorded_with_the_text_of_its_critical_finding()
    {
        IncidentTracker tracker = new(_document);
        Take(tracker, 0, [new(Conditions.DatabaseUnavailable, "All silos.") { IsUrgent = true, GracePeriod = TimeSpan.Zero }]);
        Take(tracker, 5, [new(Conditions.DatabaseUnavailable, "Two silos.")]);
        Assert.Equal("Two silos.", Assert.Single(tracker.Summary.Troubles).Text);

        Assert.Equal("All silos.", Assert.Single(Take(tracker, 70, [])).Text);
    }

    private static HealthFinding Symptom(string code, Severity level = Severity.Warning) =>
        new(new Condition(code, level, "Late.", "Wait."), "It is late.");

    private static List<Incident> Take(IncidentTracker tracker, int second, HealthFinding[] findings) =>
        tracker.Update(findings, Start.AddSeconds(second), TimeSpan.FromSeconds(second));
}
