using OpSync.ProcessKit.Deployments;
using OpSync.Storage;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>Causes and repairs faults in a <see cref="FleetDeployment"/>.</summary>
internal static class FaultInjector
{
    /// <summary>Outlasts failure detection, so that the silos queue eviction votes.</summary>
    private static readonly TimeSpan Interruption = TimeSpan.FromSeconds(7);

    /// <summary>Blocks of 1 s that outlast the detection of a database outage.</summary>
    private const ulong OutageBlocks = 5;

    public static bool NeedsNetworks(Fault fault) =>
        fault is Fault.SiloPartitioned or Fault.SiloIsolated or Fault.SiloLosesDatabase or Fault.SiloLosesClients
            or Fault.SiloLosesDatabaseDuringRestart or Fault.SiloLosesSilos or Fault.InterruptionDuringOutage;

    public static bool AffectsOneSilo(Fault fault) =>
        fault is Fault.SiloKilled or Fault.SiloFrozen or Fault.SiloStoppedDuringOutage || NeedsNetworks(fault);

    public static bool NeedsSingleInstance(Fault fault) =>
        fault is Fault.DiskFull or Fault.RestartOnFullDisk or Fault.RestartWithDamagedStore;

    public static bool NeedsPair(Fault fault) =>
        fault is Fault.PairRestart or Fault.PairInstanceKilled or Fault.PairInstanceFrozen;

    /// <summary>Causes a fault, and returns the function that repairs it.</summary>
    /// <param name="silo">Index of the affected silo, for a fault that affects one.</param>
    public static async Task<Func<Task>> InjectAsync(FleetDeployment fleet, Fault fault, int silo)
    {
        Member member = fleet.Silos[silo];
        switch (fault)
        {
            case Fault.None:
                return static () => Task.CompletedTask;
            case Fault.DatabaseStopped:
                await fleet.Postgres!.StopAsync();
                return fleet.Postgres.StartAgainAsync;
            case Fault.DatabaseFrozen:
                await fleet.Postgres!.FreezeAsync(on: true);
                return () => fleet.Postgres.FreezeAsync(on: false);
            case Fault.RollingRestart or Fault.PairRestart:
                for (int i = 0; i < fleet.Silos.Count; i++) await fleet.RestartAsync(i);
                return static () => Task.CompletedTask;
            case Fault.SiloKilled or Fault.PairInstanceKilled:
                await member.KillAsync();
                return () => member.StartAsync(tries: 3);
            case Fault.SiloFrozen:
                await member.FreezeAsync();
                return member.ThawAsync;
            case Fault.PairInstanceFrozen:
                fleet.FirstInstanceFrozen.SetResult();
                await member.FreezeAsync();
                return () =>
                {
                    fleet.FirstInstanceFrozen = new TaskCompletionSource();
                    return member.ThawAsync();
                };
            case Fault.DiskFull:
                return fleet.FillDisk();
            case Fault.RestartOnFullDisk:
                await member.TerminateAsync();
                File.Delete(Path.Combine(fleet.DataDir, DiskBallast.FileName));
                Func<Task> free = fleet.FillDisk();
                await member.StartAsync();
                return free;
            case Fault.RestartWithDamagedStore:
                await member.TerminateAsync();
                fleet.DestroyedBlocks = fleet.Chain.Tip;
                string chain = Path.Combine(fleet.DataDir, $"{fleet.Chain.Spec.ChainId}");
                File.Delete(Path.Combine(chain, "blocks.db-wal"));
                await File.WriteAllTextAsync(Path.Combine(chain, "blocks.db"), new string('x', 8_192));
                await member.StartAsync();
                return () => Task.Run(() => Directory.Move(chain, chain + ".damaged"));
            case Fault.SiloLosesDatabaseDuringRestart:
                Func<Task> reconnect = await InjectAsync(fleet, Fault.SiloLosesDatabase, silo);
                Member other = fleet.Silos[(silo + 1) % fleet.Silos.Count];
                await other.TerminateAsync();
                return () => Task.WhenAll(reconnect(), other.StartAsync(tries: 3));
            case Fault.SiloStoppedDuringOutage:
                return await StopDuringOutageAsync(fleet, member);
            case Fault.InterruptionDuringOutage:
                return await InterruptDuringOutageAsync(fleet, silo);
            default:
                string[] lost = FindLostAddresses(fleet, fault, silo);
                await fleet.Networks!.DropAsync(silo, lost);
                return () => fleet.Networks.RestoreAsync(silo, lost);
        }
    }

    private static async Task<Func<Task>> StopDuringOutageAsync(FleetDeployment fleet, Member member)
    {
        await fleet.Postgres!.StopAsync();
        await fleet.UntilClientsAdvanceAsync(OutageBlocks);
        await member.TerminateAsync();
        return async () =>
        {
            await fleet.Postgres.StartAgainAsync();
            await member.StartAsync(tries: 3);
        };
    }

    private static async Task<Func<Task>> InterruptDuringOutageAsync(FleetDeployment fleet, int silo)
    {
        await fleet.Postgres!.StopAsync();
        Func<Task> reconnect = await InjectAsync(fleet, Fault.SiloLosesSilos, silo);
        await Task.Delay(Interruption, TestContext.Current.CancellationToken);
        await reconnect();
        return fleet.Postgres.StartAgainAsync;
    }

    private static string[] FindLostAddresses(FleetDeployment fleet, Fault fault, int silo)
    {
        SiloNetworks networks = fleet.Networks!;
        string[] others = [.. Enumerable.Range(0, fleet.Silos.Count).Where(i => i != silo).Select(networks.Address)];
        return fault switch
        {
            Fault.SiloLosesDatabase => [networks.DatabaseAddress],
            Fault.SiloLosesClients => [networks.ClientAddress],
            Fault.SiloLosesSilos => others,
            Fault.SiloIsolated => [networks.DatabaseAddress, .. others],
            Fault.SiloPartitioned => [networks.DatabaseAddress, networks.ClientAddress, networks.HostAddress, .. others],
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
    }
}
