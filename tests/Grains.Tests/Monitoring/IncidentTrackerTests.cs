using OpSync.Contracts.Monitoring;
using OpSync.Grains.Monitoring;
using Xunit;

namespace OpSync.Grains.Tests.Monitoring;

/// <summary>When a finding becomes an incident, and when the incident is resolved.</summary>
public sealed class IncidentTrackerTests
{
    private static readonly DateTimeOffset s_start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly HealthMonitorDocument _document = new();

    [Fact]
    public void Flapping_finding_does_not_become_an_incident()
    {
        IncidentTracker book = new(_document);
        for (int second = 0; second < 300; second += 5)
            Assert.Empty(Take(book, second, second / 20 % 2 == 0 ? [Symptom("late")] : []));
        Assert.True(book.Summary.Ok);
        Assert.Equal("All is well.", book.Summary.Text);
        Assert.Empty(_document.Incidents);
    }

    [Fact]
    public void Persistent_finding_is_reported_once_when_it_starts_and_once_when_it_ends()
    {
        IncidentTracker book = new(_document);
        List<Incident> updates = [];
        for (int second = 0; second <= 600; second += 5)
        {
            // The finding disappears for 30 seconds in between.
            updates.AddRange(Take(book, second, second is < 200 or > 230 and <= 400 ? [Symptom("late")] : []));
            if (second == 215) Assert.True(book.Summary.Ok);
            if (second == 300) Assert.Equal("Unhealthy: 1 problem.", book.Summary.Text);
        }

        Assert.Equal([null, s_start.AddSeconds(400)], updates.Select(static i => i.Ended));
        Assert.All(updates, static i => Assert.Equal((1, s_start), (i.Id, i.Began)));
        Assert.Equal(updates[1], Assert.Single(_document.Incidents));
    }

    [Fact]
    public void Problems_are_sorted_by_severity_and_notices_are_not_counted()
    {
        IncidentTracker book = new(_document);
        HealthFinding[] all =
        [
            Symptom("a", Severity.Notice), Symptom("b"), Symptom("c", Severity.Critical),
            Symptom("c", Severity.Critical),
        ];
        Take(book, 0, all);
        Take(book, 60, all);
        Assert.Equal(["c", "b", "a"], book.Summary.Troubles.Select(static t => t.Code));
        Assert.Equal("Unhealthy: 2 problems.", book.Summary.Text);
    }

    [Fact]
    public void Nodes_with_the_same_failure_count_as_one_problem_and_start_together()
    {
        IncidentTracker book = new(_document);
        HealthFinding[] all =
        [
            .. Enumerable.Range(1, 41).Select(static i => Symptom("down") with { Node = $"n{i}", Text = $"n{i} has {i} peers." }),
        ];
        Assert.Empty(Take(book, 0, all[..1]));
        Assert.Equal(41, Take(book, 30, all).Count);   // 40 of them were first seen in this call
        Assert.Equal(("Unhealthy: 1 problem.", HealthState.NotWell), (book.Summary.Text, book.Summary.State));
        Assert.Single(Incidents.GroupByCause(book.Summary.Troubles));

        Take(book, 900, [.. all, Symptom("down") with { Node = "late", Text = "late has 0 peers." }]);
        Take(book, 930, [.. all, Symptom("down") with { Node = "late", Text = "late has 0 peers." }]);
        Assert.Equal("Unhealthy: 2 problems.", book.Summary.Text);   // a failure that starts this much later has a separate cause
    }

    [Fact]
    public void Non_overlapping_outages_are_not_grouped()
    {
        IncidentTracker book = new(_document);
        HealthFinding down = Symptom("down") with { Node = "a", Text = "It does not answer." };
        for (int second = 0; second <= 300; second += 5)
        {
            // The other node was removed after 20 s, and this one fails a minute later.
            Take(book, second, second <= 40 ? [down with { Node = "gone" }] : second >= 100 ? [down] : []);
        }

        Assert.Equal(2, Incidents.GroupByCause(_document.Incidents).Count());
    }

    [Fact]
    public void Incident_is_listed_as_ended_once_its_finding_clears_and_as_open_if_it_returns()
    {
        IncidentTracker book = new(_document);
        Take(book, 0, [Symptom("late")]);
        Take(book, 40, [Symptom("late")]);
        Assert.Null(Assert.Single(book.List(s_start.AddMinutes(2))).Ended);
        Assert.Empty(Take(book, 45, []));
        Assert.Equal(s_start.AddSeconds(40), Assert.Single(book.List(s_start.AddMinutes(2))).Ended);
        Take(book, 50, [Symptom("late")]);
        Assert.Null(Assert.Single(book.List(s_start.AddMinutes(2))).Ended);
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
            Began = s_start,
        }));
        IncidentTracker book = new(_document);
        Take(book, 60, [Symptom("rangeStalled") with { ChainId = 10, Range = "10-7" }]);
        Assert.Equal((1, "10-7"), (Assert.Single(_document.Incidents).Id, _document.Incidents[0].Range));
    }

    [Fact]
    public void Restart_neither_ends_nor_reopens_incidents()
    {
        IncidentTracker book = new(_document);
        Take(book, 0, [Symptom("stays"), Symptom("goes")]);
        Assert.Equal(2, Take(book, 60, [Symptom("stays"), Symptom("goes")]).Count);

        book = new IncidentTracker(_document);
        Assert.Empty(Take(book, 1_000, [Symptom("stays")]));
        Assert.Equal("stays", Assert.Single(book.Summary.Troubles).Code);
        Incident over = Assert.Single(Take(book, 1_070, [Symptom("stays")]));
        Assert.Equal(("goes", s_start.AddSeconds(1_000)), (over.Code, over.Ended));
    }

    [Fact]
    public void Incident_history_is_limited_to_one_week_and_a_maximum_count()
    {
        IncidentTracker book = new(_document);
        HealthFinding[] many =
        [
            .. Enumerable.Range(0, IncidentTracker.IncidentsMax + 10).Select(static i => Symptom("late") with { Node = $"n{i}" }),
        ];
        Take(book, 0, many);
        Take(book, 60, many);
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Equal(HealthSummary.ProblemsMax, book.Summary.Troubles.Length);
        Take(book, 120, [Symptom("other")]);
        Take(book, 180, [Symptom("other")]);   // the earlier incidents have ended, so the oldest is evicted
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Contains(_document.Incidents, static i => i.Code == "other");
        Take(book, 300, []);
        Take(book, 6 * 86_400, []);
        Assert.Equal(IncidentTracker.IncidentsMax, _document.Incidents.Count);
        Assert.Empty(book.List(s_start.AddDays(8)));
        Take(book, 8 * 86_400, [Symptom("new")]);
        Take(book, (8 * 86_400) + 60, [Symptom("new")]);
        Assert.Equal("new", Assert.Single(_document.Incidents).Code);
    }

    [Theory]
    [InlineData(-7_200)]
    [InlineData(5_000_000)]
    public void Incident_starts_and_ends_correctly_across_wall_clock_jumps(int jump)
    {
        IncidentTracker book = new(_document);
        List<Incident> updates = [];
        for (int second = 0; second <= 300; second += 5)
        {
            DateTimeOffset now = s_start.AddSeconds(second >= 20 ? second + jump : second);
            updates.AddRange(book.Update(second < 120 ? [Symptom("late")] : [], now, TimeSpan.FromSeconds(second)));
            Assert.Equal(second is < 30 or >= 120, book.Summary.Ok);
        }

        Assert.Equal(2, updates.Count);
        Assert.True(updates[1].Ended >= updates[1].Began);
    }

    [Fact]
    public void Clock_briefly_months_ahead_does_not_delete_incidents()
    {
        IncidentTracker book = new(_document);
        for (int second = 0; second <= 180; second += 5) Take(book, second, second < 60 ? [Symptom("late")] : []);
        book.Update([Symptom("clockOff")], s_start.AddDays(60), TimeSpan.FromSeconds(185));
        Assert.Equal("late", Assert.Single(book.List(s_start.AddSeconds(190))).Code);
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

    private static HealthFinding Symptom(string code, Severity level = Severity.Warning) =>
        new(new Condition(code, level, "Late.", "Wait."), "It is late.");

    private static List<Incident> Take(IncidentTracker book, int second, HealthFinding[] findings) =>
        book.Update(findings, s_start.AddSeconds(second), TimeSpan.FromSeconds(second));
}
