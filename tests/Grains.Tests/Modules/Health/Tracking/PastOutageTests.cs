using System.Globalization;
using System.Net;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Peers;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Modules.Health.Tracking;
using OpSync.Silo.Cluster;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>Outages that the health monitor has missed are in the history, with their real times.</summary>
public sealed class PastOutageTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly IncidentTracker _tracker = new(new HealthMonitorDocument());

    /// <summary>Each process is the second of its start, that of its last heartbeat, and its status.</summary>
    [Theory]
    [InlineData("0 100 lost, 10 103 lost, 180 200 active", "Critical 103-180")]
    [InlineData("0 100 lost, 10 103 stopped, 180 200 active", "Notice 103-180")]
    [InlineData("0 100 lost, 140 141 lost, 180 200 active", "Critical 100-180")]   // a start has failed in between
    [InlineData("0 50 lost, 80 100 lost, 180 200 active", "Critical 100-180, Critical 50-80")]
    [InlineData("0 190 stopped, 10 50 lost, 180 200 active", "")]
    [InlineData("0 20 active, 10 50 lost, 180 200 active", "")]   // the copy of the table has an old heartbeat
    [InlineData("0 177 lost, 180 200 active", "")]
    [InlineData("-9000 -8000 lost, -7000 200 active", "")]
    public void Period_without_any_silo_is_recorded_once(string table, string expected)
    {
        MembershipEntry[] entries = [.. table.Split(", ").Select(ToEntry)];

        for (int i = 0; i < 2; i++) _tracker.RecordOutages(SiloListBuilder.FindOutages(entries), At(200));

        Assert.Equal(expected, History());
    }

    [Fact]
    public void Silo_that_is_found_lost_after_an_outage_of_all_silos_has_been_lost_since_its_start()
    {
        PastOutage[] outages = [PastOutage.OfAllSilos(At(103), At(180), wasGraceful: false)];

        Evaluate(195, 200, new HealthFinding(Conditions.SiloLost, "Silo a stopped responding."), outages);
        Evaluate(201, 300, null, outages);

        Assert.Equal("Critical 103-180, Warning 103-200", History());
    }

    [Theory]
    [InlineData(0)]   // the monitor's silo has died, and its incident was never written
    [InlineData(15)]
    [InlineData(70)]
    public void Database_outage_is_one_incident_however_much_of_it_the_monitor_has_observed(int observedUntil)
    {
        DatabaseOutageLog log = new();
        for (int second = 0; second < 80; second++) log = log.After(second is >= 10 and < 70, At(second));
        DatabaseOutage[] ofTwoSilos = [.. log.Ended, new(At(11), At(69))];

        Evaluate(12, observedUntil, new HealthFinding(Conditions.DatabaseUnavailable, "Down.") { IsUrgent = true }, []);
        Evaluate(75, 200, null, [.. ofTwoSilos.Select(PastOutage.OfDatabase)]);

        Assert.Equal("Critical 10-70", History());
    }

    private void Evaluate(int from, int to, HealthFinding? finding, PastOutage[] outages)
    {
        HealthFinding[] findings = finding is null ? [] : [finding with { GracePeriod = TimeSpan.Zero }];
        for (int second = from; second <= to; second++)
        {
            _tracker.Update(findings, At(second), TimeSpan.FromSeconds(second));
            _tracker.RecordOutages(outages, At(second));
        }
    }

    private string History() => string.Join(
        ", ", _tracker.List(At(300)).Select(static i => $"{i.Level} {SecondOf(i.Began)}-{SecondOf(i.Ended!.Value)}"));

    private static MembershipEntry ToEntry(string process, int index)
    {
        string[] parts = process.Split(' ');
        SiloAddress address = SiloAddress.New(IPAddress.Loopback, 1, index + 1);
        MembershipEntry entry = new()
        {
            SiloAddress = address,
            StartTime = Parse(parts[0]),
            IAmAliveTime = Parse(parts[1]),
            Status = parts[2] == "active" ? SiloStatus.Active : SiloStatus.Dead,
        };
        if (parts[2] == "stopped") entry.AddSuspector(address, entry.IAmAliveTime);
        if (parts[2] == "lost") entry.AddSuspector(SiloAddress.New(IPAddress.Loopback, 2, 1), At(200).UtcDateTime);
        return entry;

        static DateTime Parse(string second) => At(int.Parse(second, CultureInfo.InvariantCulture)).UtcDateTime;
    }

    private static DateTimeOffset At(int second) => Start.AddSeconds(second);

    private static int SecondOf(DateTimeOffset time) => (int)(time - Start).TotalSeconds;
}
