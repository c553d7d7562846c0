using System.Globalization;
using System.Net;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>The silo list and its incidents, for a given membership table.</summary>
public sealed class ClusterHealthRulesTests
{
    private static readonly DateTime Now = new(2026, 12, 1, 0, 0, 0, DateTimeKind.Utc);

    /// <summary>Each process is its name, the minutes since its start, and optionally how and when it ended.</summary>
    [Theory]
    [InlineData("a 90, b 90 lost 1", "a Active, b Lost", "siloLost")]
    [InlineData("a 90, b 90 stopped 1", "a Active, b Stopped", "")]
    [InlineData("a 90, b 90 lost 2, b 1", "a Active, b Active", "")]
    [InlineData("a 90 lost 3, b 90 lost 2, c 1", "a Lost, c Active", "siloLost")]   // a new name replaces only one silo
    [InlineData("a 90 stopped 2, a 1, b 90 lost 3", "a Active, b Lost", "siloLost")]   // a restart replaces no other silo
    [InlineData("a 2000, b 2000 lost 1500", "a Active", "")]
    [InlineData("a 90 lost 9, a 8 lost 7, a 6 lost 5, a 4", "a Active", "siloCrashLoop")]
    [InlineData("a 90 lost 31, a 8 lost 7, a 6 lost 5, a 4", "a Active", "")]
    [InlineData("a 90 stopped 9, a 8 stopped 7, a 6 stopped 5, a 4", "a Active", "")]
    public void Lost_silo_is_reported_until_it_is_replaced_and_a_graceful_stop_is_not(string table, string listed, string codes)
    {
        SiloReport[] silos = SiloListBuilder.Build([.. table.Split(", ").Select(ToEntry)], static _ => SiloState.Active, Now);

        Assert.Equal(listed, string.Join(", ", silos.Select(static s => $"{s.Name} {s.State}")));
        Assert.Equal(codes, string.Join(", ", ClusterHealthRules.Evaluate(new(Silos: silos)).Select(static f => f.Code)));
    }

    [Theory]
    [InlineData(SiloState.Unreachable, false, Severity.Warning, "Silo a stopped responding.")]
    [InlineData(SiloState.NoDatabase, false, Severity.Warning, "Silo a cannot reach the database.")]
    [InlineData(SiloState.NoDatabase, true, Severity.Critical, "The database is not responding.")]
    public void Failed_probe_is_one_finding_that_names_its_cause(SiloState state, bool isDown, Severity level, string text)
    {
        SiloReport[] silos = SiloListBuilder.Build([ToEntry("a 90", 0)], _ => state, Now);

        HealthFinding finding = Assert.Single(ClusterHealthRules.Evaluate(new ClusterSnapshot(isDown, silos)));

        Assert.Equal(level, finding.Level);
        Assert.StartsWith(text, finding.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, Severity.Warning)]
    [InlineData(true, Severity.Critical)]
    public void Rejected_password_is_named_with_its_fix_also_while_open_connections_work(bool isDown, Severity level)
    {
        ClusterSnapshot cluster = new(isDown) { IsPasswordRejected = true, PasswordCause = "A cause." };

        HealthFinding finding = Assert.Single(ClusterHealthRules.Evaluate(cluster));

        Assert.Equal(level, finding.Level);
        Assert.Contains("rejects OpSync's password", finding.Text, StringComparison.Ordinal);
        Assert.EndsWith("fails. A cause.", finding.Text, StringComparison.Ordinal);
        Assert.Contains("Passfile", finding.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a 90, b 90, c 90 stopped 1", 2, "a pool of 50: 12 per silo")]
    [InlineData(null, 0, "a pool of 16.")]
    public void Exhausted_pooler_is_a_warning_with_its_address_and_the_number_needed(string? table, int gateways, string text)
    {
        SiloReport[]? silos = table is null ? null
            : SiloListBuilder.Build([.. table.Split(", ").Select(ToEntry)], static _ => SiloState.Active, Now);
        ClusterSnapshot cluster = new(Silos: silos) { Pooler = new("PostgreSQL at bouncer:6432", 12), Gateways = gateways };

        HealthFinding finding = Assert.Single(ClusterHealthRules.Evaluate(cluster));

        Assert.Equal(("poolerExhausted", Severity.Warning), (finding.Code, finding.Level));
        Assert.Matches($"pooler of PostgreSQL at bouncer:6432.*{text}", finding.Text);
    }

    [Theory]
    [InlineData("a 90", SiloState.Active, true)]
    [InlineData("a 90", SiloState.Unreachable, false)]
    [InlineData("a 90 lost 1", SiloState.Active, false)]
    public void Last_activity_of_a_silo_is_listed_only_while_it_responds(string process, SiloState probed, bool isListed)
    {
        SiloActivity last = new(Ranges: 1, Peers: 2, BlocksPerSecond: 3, BytesPerSecond: 4);

        SiloReport silo = Assert.Single(SiloListBuilder.Build([ToEntry(process, 0)], _ => probed, Now, _ => last));

        Assert.Equal(isListed ? last : null, silo.Activity);
    }

    private static MembershipEntry ToEntry(string process, int index)
    {
        string[] parts = process.Split(' ');
        SiloAddress address = SiloAddress.New(IPAddress.Loopback, 1, index + 1);
        MembershipEntry entry =
            new() { SiloName = parts[0], SiloAddress = address, StartTime = Ago(parts[1]), Status = SiloStatus.Active };
        if (parts is [_, _, var how, var minutes])
        {
            entry.Status = SiloStatus.Dead;
            entry.AddSuspector(how == "stopped" ? address : SiloAddress.New(IPAddress.Loopback, 2, 1), Ago(minutes));
        }

        return entry;
    }

    private static DateTime Ago(string minutes) => Now.AddMinutes(-int.Parse(minutes, CultureInfo.InvariantCulture));
}
