using System.Text.Json.Nodes;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>
/// Clients advance while a fault lasts, and the status names its cause. Faults share deployments, which are slow to start.
/// </summary>
[Long]
public sealed class AvailabilityTests
{
    /// <summary>More blocks than can be in flight when a fault begins.</summary>
    private const ulong Blocks = 4;

    private static readonly FleetOptions TwoSilos = new() { Silos = 2, Clients = 4 };

    [Fact]
    public async Task Clients_advance_and_status_names_the_cause_while_the_database_or_a_silo_is_down()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(TwoSilos);
        await SurviveAsync(fleet, Fault.DatabaseFrozen, "databaseUnavailable");
        await SurviveAsync(fleet, Fault.DatabaseStopped, "databaseUnavailable");
        await SurviveAsync(fleet, Fault.SiloKilled, "siloLost");
        await SurviveAsync(fleet, Fault.SiloFrozen, "siloLost");
    }

    [Fact]
    public async Task Clients_advance_while_a_silo_cannot_reach_its_clients_the_database_or_the_cluster()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(TwoSilos with { HasNetworks = true });
        await SurviveAsync(fleet, Fault.SiloLosesClients, incident: null);
        await SurviveAsync(fleet, Fault.SiloLosesDatabase, "databaseUnavailable");
        await SurviveAsync(fleet, Fault.SiloIsolated, "siloLost");
    }

    [Full(Part.Cluster)]
    [Fact]
    public async Task Clients_advance_while_the_disk_of_a_single_instance_is_full()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Silos = 0, Clients = 2, Profile = SampleProfile.Default });
        await SurviveAsync(fleet, Fault.DiskFull, "storeFull");
    }

    [Full(Part.Cluster)]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Single_instance_that_starts_without_its_block_store_drives_unpaused_clients_and_recovers(bool isDiskFull)
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(new FleetOptions { Silos = 0, Clients = 2 });
        string[] second = [FleetDeployment.NodeName(1), "--gateway", fleet.Gateway.ToString()];
        (await Opsync.RunAsync(["nodes", "pause", .. second])).ExpectExit(0);

        Fault fault = isDiskFull ? Fault.RestartOnFullDisk : Fault.RestartWithDamagedStore;
        Func<Task> repair = await FaultInjector.InjectAsync(fleet, fault, silo: 0);

        ulong restartedAt = fleet.Chain.Tip;
        await fleet.UntilAsync("new heads", () => Task.FromResult(fleet.Clients[0].Head >= restartedAt + Blocks));
        await fleet.UntilAsync("a webhook for storeFull", () => Task.FromResult(fleet.Alerts.Contains("storeFull")));
        await fleet.UntilStatusAsync("both nodes", static status => status["nodes"]!.AsArray().Count == 2);
        Assert.True((await fleet.GetAsync("/healthz")).IsSuccess);
        Assert.InRange(fleet.Clients[1].Head, 1UL, restartedAt);

        await repair();
        (await Opsync.RunAsync(["nodes", "resume", .. second])).ExpectExit(0);
        await fleet.UntilRecoveredAsync();
    }

    [Full(Part.Upgrade)]
    [Fact]
    public async Task Clients_advance_after_each_step_of_a_rolling_upgrade_from_the_last_release()
    {
        ReleasedProgram release = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(TwoSilos with { Release = release });
        for (int member = 0; member <= TwoSilos.Silos; member++)
        {
            await fleet.RestartAsync(member);
            await fleet.UntilRecoveredAsync();
        }

        JsonNode status = await fleet.UntilStatusAsync(
            "2 active silos",
            static s => s["verdict"]?["silos"]?.AsArray().Count(static silo => (string?)silo!["state"] == "active") == 2);
        int crashes = status["verdict"]!["silos"]!.AsArray().Sum(static silo => (int)silo!["recentCrashes"]!);
        Assert.InRange(crashes, 0, fleet.UncleanStops);
    }

    [Full(Part.Upgrade)]
    [Fact]
    public async Task Pair_with_the_last_release_takes_over_in_both_directions_after_a_stop_and_a_kill()
    {
        ReleasedProgram release = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Silos = 0, IsPair = true, Clients = 2, Release = release });
        await fleet.RestartAsync(1);

        foreach ((int driver, bool isKilled) in ((int, bool)[])[(0, false), (1, false), (0, true), (1, true)])
        {
            await using StallRecorder recorder = new(fleet);
            if (isKilled) await fleet.Silos[driver].KillAsync();
            else await fleet.Silos[driver].TerminateAsync();
            await fleet.UntilClientsAdvanceAsync(Blocks);
            TestContext.Current.TestOutputHelper!.WriteLine(
                $"Instance {driver} was {(isKilled ? "killed" : "stopped")}: stall of {recorder.Stalls.Max():F1} s");
            await fleet.StartAgainAsync(driver);
        }

        await fleet.UntilRecoveredAsync();
    }

    private static async Task SurviveAsync(FleetDeployment fleet, Fault fault, string? incident)
    {
        TestContext.Current.TestOutputHelper!.WriteLine($"{fault} at block {fleet.Chain.Tip}");
        (int silo, int[] clients) = await fleet.FindBusiestSiloAsync();
        if (FaultInjector.AffectsOneSilo(fault)) Assert.NotEmpty(clients);
        Func<Task> repair = await FaultInjector.InjectAsync(fleet, fault, silo);
        if (incident is not null)
        {
            // An incident that recurs within a minute is not sent again.
            await fleet.UntilAsync($"a webhook for {incident}", () => Task.FromResult(fleet.Alerts.Contains(incident)));
            await fleet.UntilStatusAsync(incident, status => HasIncident(status) == true);
        }

        await fleet.UntilClientsAdvanceAsync(Blocks);
        string[] checks = [.. fleet.Clients.Select(static (_, i) => $"/v1/nodes/{FleetDeployment.NodeName(i)}/health?maxLag=4")];
        foreach (string path in checks.Append("/metrics"))
        {
            await fleet.UntilAsync($"success of {path}", async () => (await fleet.GetAsync(path)).IsSuccess);
        }

        await fleet.UntilAsync("the nodes in 'opsync status'", async () =>
        {
            Opsync.Result result = await Opsync.RunAsync("status", "--gateway", fleet.Gateway.ToString());
            return result.Output.Contains(FleetDeployment.NodeName(0), StringComparison.Ordinal);
        });
        if (FaultInjector.AffectsOneSilo(fault))
        {
            string block = $"/v1/chains/{fleet.Chain.Spec.ChainId}/blocks/{fleet.Chain.Tip}?format=header";
            await fleet.UntilAsync("a new block from the store", async () => (await fleet.GetAsync(block)).IsSuccess);
        }

        await repair();
        await fleet.UntilRecoveredAsync();
        await fleet.UntilStatusAsync($"the end of {incident}", status => HasIncident(status) == false);

        bool? HasIncident(JsonNode status) => status["verdict"]?["troubles"]!.AsArray().Any(t => (string?)t!["code"] == incident);
    }
}
