using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Which health requests open an incident.</summary>
public sealed class ProbeRulesTests
{
    private static readonly NodeReport Known = new() { Name = "known", ChainId = 10, Address = "" };

    [Theory]
    [InlineData("known", "old", 120, "sidecarRejected")]
    [InlineData("known", "old", 110, null)]
    [InlineData("known", "never-valid", 300, null)]
    [InlineData("other", "old", 300, null)]
    [InlineData("removed", null, 120, "nodeNotInDns")]
    [InlineData("removed", null, 110, null)]
    [InlineData("known", null, 300, null)]
    [InlineData("other", null, 300, null)]
    public void Only_2_minutes_of_requests_that_once_succeeded_open_an_incident_which_silence_resolves(
        string node, string? rejectedToken, int seconds, string? expected)
    {
        ProbeRules beforeRestart = new(new ProbeHistory([], []));
        beforeRestart.Record(new ProbeReport(["old"], [], []), TimeSpan.Zero);
        beforeRestart.RecordRemoval(new RemovedDnsNode("removed", 10));
        beforeRestart.RecordRemoval(new RemovedDnsNode("known", 10));
        ProbeRules rules = new(beforeRestart.History);
        HealthMonitorDocument document = new();
        IncidentTracker tracker = new(document);
        ProbeReport report = rejectedToken is null ? new([], [], [node]) : new([], [new(node, rejectedToken)], []);

        for (int second = 0; second < 500; second += 5)
        {
            TimeSpan clock = TimeSpan.FromSeconds(second);
            if (second <= seconds) rules.Record(report, clock);
            tracker.Update(rules.Evaluate([Known], clock), DateTimeOffset.UnixEpoch + clock, clock);
        }

        Assert.Equal(expected, document.Incidents.SingleOrDefault()?.Code);
        Assert.True(tracker.Summary.Ok);
    }

    [Fact]
    public void Repeated_token_leaves_the_history_equal_so_that_nothing_is_written()
    {
        ProbeHistory stored = new(["old"], [new RemovedDnsNode("removed", 10)]);
        ProbeRules rules = new(stored);

        rules.Record(new ProbeReport(["old"], [], []), TimeSpan.Zero);
        rules.Evaluate([Known], TimeSpan.Zero);

        Assert.True(stored == rules.History);
    }
}
