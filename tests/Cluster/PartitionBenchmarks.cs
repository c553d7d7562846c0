using System.Diagnostics;
using OpSync.Cluster.Availability;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Silos lose only each other. The results depend on Orleans' real timers, so CI does not run these.</summary>
[Trait("Length", "Benchmark")]
public sealed class PartitionBenchmarks(ITestOutputHelper output)
{
    /// <summary>Blocks of 1 s that outlast failure detection.</summary>
    private const ulong InterruptionBlocks = 9;

    /// <summary>Blocks of 1 s that outlast the longest backoff of a queued vote.</summary>
    private const ulong BackoffBlocks = 75;

    [Fact]
    public async Task Network_interruption_during_a_database_outage_evicts_no_silo_afterward()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Silos = 2, Clients = 2, HasNetworks = true });
        string[] other = [fleet.Networks!.Address(1)];
        await fleet.UntilClientsAdvanceAsync(InterruptionBlocks);

        await fleet.Postgres!.StopAsync();
        await fleet.Networks.DropAsync(0, other);
        await fleet.UntilClientsAdvanceAsync(InterruptionBlocks);
        await fleet.Networks.RestoreAsync(0, other);
        await fleet.UntilAsync("reconnected silos", () => Task.FromResult(
            fleet.Silos.All(static s => s.Said.Contains("Reconnected to", StringComparison.Ordinal))));
        await fleet.Postgres.StartAgainAsync();

        ulong end = fleet.Chain.Tip + BackoffBlocks;
        await fleet.UntilAsync("the queued votes", () => Task.FromResult(fleet.Chain.Tip >= end || HasSiloExited()));
        output.WriteLine(await fleet.DescribeAsync());
        Assert.False(HasSiloExited());
        await fleet.UntilRecoveredAsync();

        bool HasSiloExited() => fleet.Silos.Any(static s => s.HasExited);
    }

    [Fact]
    public async Task Silo_that_restarts_while_it_is_cut_off_waits_and_evicts_no_other()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Clients = 3, HasNetworks = true });
        string[] others = [fleet.Networks!.Address(1), fleet.Networks.Address(2)];
        await fleet.Networks.DropAsync(0, others);
        await fleet.UntilAsync("the exit of the silo", () => Task.FromResult(fleet.Silos[0].HasExited));

        Task restart = fleet.Silos[0].ReviveAsync();
        ulong end = fleet.Chain.Tip + (4 * InterruptionBlocks);
        await fleet.UntilAsync("the joining silo's votes", () => Task.FromResult(fleet.Chain.Tip >= end || HasOtherExited()));
        output.WriteLine(await fleet.DescribeAsync());
        Assert.False(HasOtherExited());
        Assert.False(restart.IsCompleted);

        await fleet.Networks.RestoreAsync(0, others);
        await restart;
        await fleet.UntilRecoveredAsync();
        Assert.False(HasOtherExited());

        bool HasOtherExited() => fleet.Silos.Skip(1).Any(static s => s.HasExited);
    }

    [Fact]
    public async Task Time_until_a_silo_that_reaches_only_the_database_exits()
    {
        await using FleetDeployment fleet = await FleetDeployment.StartAsync(
            new FleetOptions { Clients = 3, HasNetworks = true });
        await fleet.UntilClientsAdvanceAsync(InterruptionBlocks);

        Stopwatch partition = Stopwatch.StartNew();
        await fleet.Networks!.DropAsync(0, [fleet.Networks.Address(1), fleet.Networks.Address(2)]);
        await fleet.UntilAsync("the exit of the silo", () => Task.FromResult(fleet.Silos[0].HasExited));
        output.WriteLine($"The silo exited {partition.Elapsed.TotalSeconds:F1} s after the partition began.");

        await fleet.UntilClientsAdvanceAsync(2);
    }
}
