using System.Diagnostics;
using System.Globalization;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>Prints how long clients stall during each fault, and the memory use during a database outage.</summary>
/// <remarks>
/// <code>
/// dotnet run -c Release --project tests/Cluster -- -explicit only -showLiveOutput [-method '*Stall*' | -method '*Memory*']
/// BENCH_FAULTS=SiloKilled,DiskFull   selects faults; default: all
/// BENCH_OUTAGE_SECONDS=1800          length of the outage for the memory figures; default: 20
/// BENCH_VERBOSE=1                    also prints the status and the logs at the end of each fault
/// </code>
/// </remarks>
[Trait("Length", "Benchmark")]
public sealed class AvailabilityBenchmarks(ITestOutputHelper output)
{
    /// <summary>A fault outlasts failure detection, and then continues until all clients are at the tip.</summary>
    private static readonly TimeSpan FaultMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FaultMax = TimeSpan.FromSeconds(30);

    private const int MemorySamples = 10;
    private const int RebalanceSecondsMax = 30;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Stall_of_clients_during_each_fault()
    {
        Fault[] faults = Environment.GetEnvironmentVariable("BENCH_FAULTS") is { Length: > 0 } names
            ? [.. names.Split(',').Select(static name => Enum.Parse<Fault>(name, ignoreCase: true))]
            : Enum.GetValues<Fault>();
        output.WriteLine(
            "| Fault | Stall (goal) | Clients of other silos (goal) | Wrong checks | Lower heads | Status | New alerts |");

        foreach (IGrouping<Fault, Fault> group in faults.GroupBy(static f => SharesCluster(f) ? Fault.None : f))
        {
            FleetOptions options = FaultInjector.NeedsSingleInstance(group.Key)
                ? new FleetOptions { Silos = 0, Profile = SampleProfile.Default }
                : new FleetOptions { HasNetworks = group.Any(FaultInjector.NeedsNetworks) };
            if (FaultInjector.NeedsPair(group.Key)) options = new FleetOptions { Silos = 0, IsPair = true, Clients = 12 };
            await using FleetDeployment fleet = await FleetDeployment.StartAsync(options);
            foreach (Fault fault in group) await MeasureAsync(fleet, fault);
        }
    }

    [Fact(Explicit = true)]
    public async Task Memory_during_a_database_outage_with_60_kB_blocks_every_200_ms()
    {
        int seconds = int.Parse(Environment.GetEnvironmentVariable("BENCH_OUTAGE_SECONDS") ?? "20", CultureInfo.InvariantCulture);
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Silos = 2, Clients = 3, BlockMilliseconds = 200, Profile = SampleProfile.Large });
        await using StallRecorder recorder = new(fleet);
        Print("before the outage");
        Func<Task> repair = await FaultInjector.InjectAsync(fleet, Fault.DatabaseStopped, silo: 0);
        for (int i = 1; i <= MemorySamples; i++)
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds) / MemorySamples, Token);
            Print($"after {seconds * i / MemorySamples} s");
        }

        await repair();
        Stopwatch recovery = Stopwatch.StartNew();
        await fleet.UntilRecoveredAsync();
        Print($"gap filled in {recovery.Elapsed.TotalSeconds:F0} s");

        void Print(string when) => output.WriteLine(
            $"{when}: peak memory of the silos {string.Join(", ", fleet.Silos.Select(static s => s.PeakMemory >> 20))} MiB, "
            + $"longest stall {recorder.Stalls.Max():F1} s, of which {recorder.LongestWait:F1} s behind the chain");
    }

    /// <summary>
    /// False for faults that need their own deployment: those without a cluster, and those that could make a silo fail for the
    /// third time, after which the status reports a crash loop for 30 minutes.
    /// </summary>
    private static bool SharesCluster(Fault fault) => !FaultInjector.NeedsSingleInstance(fault) && !FaultInjector.NeedsPair(fault)
        && fault is not (Fault.SiloLosesSilos or Fault.SiloStoppedDuringOutage or Fault.InterruptionDuringOutage);

    /// <summary>Returns the goal for the affected clients, in seconds.</summary>
    private static int GoalOf(Fault fault) => fault switch
    {
        Fault.RollingRestart or Fault.SiloStoppedDuringOutage or Fault.PairInstanceKilled => 3,
        Fault.PairInstanceFrozen => 5,
        Fault.SiloKilled or Fault.RestartOnFullDisk or Fault.RestartWithDamagedStore => 10,
        Fault.SiloLosesClients => 20,
        _ => FaultInjector.AffectsOneSilo(fault) ? 12 : 2,
    };

    private static string Format(double[] stalls, int goal) =>
        stalls is [] ? "" : $"{stalls.Max():F1} s ({goal} s){MarkMiss(stalls.Max() > goal)}";

    private static string MarkMiss(bool isMissed) => isMissed ? " MISSED" : "";

    /// <summary>Measures from before the fault until the deployment has recovered.</summary>
    private async Task MeasureAsync(FleetDeployment fleet, Fault fault)
    {
        (int silo, int[] ownClients) = await fleet.FindBusiestSiloAsync();
        for (int waited = 0; FaultInjector.AffectsOneSilo(fault) && waited < RebalanceSecondsMax; waited++)
        {
            // The first silo has all nodes until they are rebalanced.
            if (ownClients.Length < fleet.Clients.Count) break;
            await Task.Delay(TimeSpan.FromSeconds(1), Token);
            (silo, ownClients) = await fleet.FindBusiestSiloAsync();
        }

        // The small disk always has a warning that it will soon be full.
        await fleet.UntilStatusAsync(
            "a healthy status", s => FaultInjector.NeedsSingleInstance(fault) || (string?)s["verdict"]?["state"] == "well");
        int alertsBefore = fleet.Alerts.Count;
        int lowerBefore = CountLowerHeads();
        await using StallRecorder recorder = new(fleet);
        await fleet.UntilClientsAdvanceAsync(1);
        Stopwatch duration = Stopwatch.StartNew();
        StatusRecorder statusRecorder = new(fleet);
        Func<Task> repair = await FaultInjector.InjectAsync(fleet, fault, silo);
        string? firstAlert = null;
        while (duration.Elapsed < (IsStalled() ? FaultMax : FaultMin))
        {
            await Task.Delay(100, Token);
            if (fleet.Alerts.Count > alertsBefore) firstAlert ??= $"after {duration.Elapsed.TotalSeconds:F1} s: ";
        }

        string note = IsStalled() ? ", until the fault ended" : "";
        string status = await statusRecorder.StopAsync();
        if (fault is Fault.RollingRestart or Fault.PairRestart && fleet.UncleanStops > 0)
        {
            note += $", {fleet.UncleanStops} unclean stops";
        }

        bool isVerbose = Environment.GetEnvironmentVariable("BENCH_VERBOSE") == "1";
        if (isVerbose || IsStalled()) output.WriteLine(await fleet.DescribeAsync());
        await repair();
        await fleet.UntilRecoveredAsync();

        // A restart moves further clients to the affected silo.
        bool isSplit = FaultInjector.AffectsOneSilo(fault) && fault != Fault.SiloLosesDatabaseDuringRestart
            && ownClients.Length > 0;
        double[] affected = [.. recorder.Stalls.Where((_, i) => !isSplit || ownClients.Contains(i))];
        double[] others = [.. recorder.Stalls.Where((_, i) => isSplit && !ownClients.Contains(i))];
        output.WriteLine(
            $"| {fault} | {Format(affected, GoalOf(fault))}{note} | {Format(others, GoalOf(Fault.None))} | "
            + $"{recorder.WrongChecks} | {CountLowerHeads() - lowerBefore} | {status} | "
            + $"{firstAlert}{string.Join(", ", fleet.Alerts.Skip(alertsBefore).Distinct())} |");

        int CountLowerHeads() => fleet.Clients.Sum(static c => c.Model.LowerHeads);

        bool IsStalled() => fleet.Clients.Any(c => c.Head + 2 < fleet.Chain.Tip);
    }
}
