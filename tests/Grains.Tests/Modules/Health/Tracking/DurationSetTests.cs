using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Modules.Health.Tracking;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>Times are in seconds.</summary>
public sealed class DurationSetTests
{
    private readonly HealthMonitorDocument _document = new();

    [Fact]
    public void Document_is_marked_as_changed_only_when_its_entries_change()
    {
        DurationSet<string, Suspicion> set = Restore();
        List<int> changedAt = [];
        for (int second = 0; second <= 60; second += 5)
        {
            if (second <= 40) Observe(set, second);
            set.CompleteEvaluation(TimeSpan.FromSeconds(second));
            if (_document.TakeChanges()) changedAt.Add(second);
        }

        Assert.Equal([15, 30, 45], changedAt);
        Assert.Empty(_document.Suspicions);
    }

    [Theory]
    [InlineData(59, 30)]
    [InlineData(60, 0)]
    public void Stored_duration_resumes_without_the_downtime_only_within_the_resume_window(int uptime, int expected)
    {
        const int startedAt = 1_000;
        _document.Suspicions = [new Suspicion("a", TimeSpan.FromSeconds(30))];
        DurationSet<string, Suspicion> set = Restore();
        set.CompleteEvaluation(TimeSpan.FromSeconds(startedAt));
        set.CompleteEvaluation(TimeSpan.FromSeconds(startedAt + uptime));

        Assert.Equal(TimeSpan.FromSeconds(expected), Observe(set, startedAt + uptime + 1));
    }

    private static TimeSpan Observe(DurationSet<string, Suspicion> set, int second)
    {
        TimeSpan clock = TimeSpan.FromSeconds(second);
        TimeSpan observed = set.Measure("a", clock);
        set.Record("a", new Suspicion("a", ObservedTime.Round(observed, TimeSpan.MaxValue)), observed, clock);
        return observed;
    }

    private DurationSet<string, Suspicion> Restore() => new(
        _document, _document.Suspicions.ToDictionary(static s => s.Key), static s => s.Observed,
        suspicions => _document.Suspicions = [.. suspicions.Values]);
}
