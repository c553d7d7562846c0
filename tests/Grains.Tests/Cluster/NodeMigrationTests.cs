using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Cluster;
using OpSync.Silo.Cluster;
using OpSync.SiloKit;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>Nodes move between silos that stop, fail or lose a connection.</summary>
[Full(Part.Cluster)]
public sealed class NodeMigrationTests
{
    private const string Node = "replica-0";

    [Fact]
    public async Task Stopping_silo_hands_over_its_nodes_with_their_last_report_while_the_store_and_its_shutdown_hang()
    {
        FakeLogger<SiloEvacuator> log = new();

        // A silo hands nothing over to one that has missed its probes, which can happen on a busy machine.
        RoutedTime probeTime = new(
            static due => due == ClusterMonitor.ProbeTimeout ? PatientTime.ForAllWaits : TimeProvider.System);
        await using FleetCluster fleet = new()
        {
            ConfigureServices = s => s.AddHostedService<SlowStoppingService>()
                .Configure<HostOptions>(static o => o.ShutdownTimeout = Timeout.InfiniteTimeSpan)
                .AddKeyedSingleton<TimeProvider>(TimeProviderNames.Membership, probeTime)
                .AddSingleton<ILogger<SiloEvacuator>>(log),
        };
        await fleet.StartAsync(silos: 2, clients: 1);
        InProcessSiloHandle stopping = fleet.FindSilo(Node)!;
        InProcessSiloHandle other = fleet.Silos.Single(s => s != stopping);
        NodeReport before = (await fleet.Grains.GetNode(Node).GetReport())!;
        foreach (SiloFaults faults in fleet.Faults) faults.Store.Begin();
        Get<SiloFaults>(other).Clients.Begin();   // its first poll cannot supply the head

        SlowStoppingService slow = Get<IEnumerable<IHostedService>>(stopping).OfType<SlowStoppingService>().Single();
        using CancellationTokenSource shutdown = new();
        slow.IsHanging = true;
        Task stop = stopping.SiloHost.StopAsync(shutdown.Token);

        await UntilAsync(() => fleet.FindSilo(Node) == other && fleet.FindSilo(fleet.Heads) == other, "The grains did not move.");
        NodeReport after = (await fleet.Grains.GetNode(Node).GetReport())!;
        Assert.InRange(after.Head!.Value.Number, before.Head!.Value.Number, fleet.Tip);
        await UntilAsync(
            () => log.Messages().Any(static line => line.StartsWith("Stopping without the database", StringComparison.Ordinal)),
            "The silo did not log the outage.");
        Assert.False(stop.IsCompleted);
        await shutdown.CancelAsync();
        await stop.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_advance_after_a_silo_has_left_and_are_rebalanced_when_one_joins(bool isKilled)
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 3, clients: 9);
        await UntilBalancedAsync();
        InProcessSiloHandle leaving = fleet.FindSilo(Node)!;

        await (isKilled ? fleet.Cluster.KillSiloAsync(leaving) : fleet.Cluster.StopSiloAsync(leaving));
        await fleet.ClientsAdvanceAsync();
        InProcessSiloHandle joined = await fleet.Cluster.StartAdditionalSiloAsync();

        await UntilBalancedAsync();
        Assert.Contains(fleet.Clients.Keys, node => fleet.FindSilo(node) == joined);
        await fleet.ClientsAdvanceAsync();
        Assert.All(fleet.Clients.Values, static client => Assert.Empty(client.Model.Mistakes));

        Task UntilBalancedAsync() => UntilAsync(
            () => fleet.Clients.Keys.All(n => fleet.FindSilo(n) == fleet.Silos.MaxBy(s => RendezvousHash.WeightOf(n, s.Name))),
            "Some nodes are not on their assigned silos.");
    }

    [Fact]
    public async Task Grains_of_a_chain_move_to_a_joining_silo_with_a_higher_weight()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 1, clients: 1);
        InProcessSiloHandle first = fleet.Silos[0];
        InProcessSiloHandle assigned;
        do assigned = await fleet.Cluster.StartAdditionalSiloAsync();
        while (WeightOf(assigned) < WeightOf(first));

        await UntilAsync(
            () => fleet.FindSilo(fleet.Heads) == assigned && fleet.FindSilo(fleet.Grains.GetChain(TestChain.Id)) == assigned,
            "The grains did not move.");

        await fleet.StoreAdvancesAsync();
        await fleet.ClientsAdvanceAsync(blocks: 1);

        static ulong WeightOf(InProcessSiloHandle silo) => RendezvousHash.WeightOf($"{TestChain.Id}", silo.Name);
    }

    [Fact]
    public async Task Silo_that_has_lost_the_store_gives_up_its_grains_and_a_pause_holds()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 6);
        InProcessSiloHandle cut = fleet.FindSilo(fleet.Heads)!;
        string paused = fleet.Clients.Keys.First(node => fleet.FindSilo(node) == cut);
        await fleet.Grains.GetNode(paused).Pause(on: true);
        ulong tipAtPause = fleet.Tip;

        Get<SiloFaults>(cut).Store.Begin();

        await UntilAsync(
            () => fleet.FindSilo(fleet.Heads) != cut && fleet.Clients.Keys.All(node => fleet.FindSilo(node) != cut),
            "The silo keeps its grains.");
        await fleet.StoreAdvancesAsync();
        await fleet.ClientsAdvanceAsync(except: paused);
        Assert.InRange(fleet.Clients[paused].Head, 1UL, tipAtPause);

        // The silo still owns some of the nodes' reminders, which must not fail their commands.
        foreach (string node in fleet.Clients.Keys) await fleet.Grains.GetNode(node).Pause(on: false);
        await fleet.ClientsAdvanceAsync();
    }

    [Fact]
    public async Task Node_that_is_still_loading_on_a_silo_without_the_store_reloads_its_settings_on_another()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 1);
        InProcessSiloHandle cut = fleet.FindSilo(Node)!;
        INodeGrain node = fleet.Grains.GetNode(Node);
        IGrainContext activation = Get<LocalActivations>(cut).All.Single(a => a.GrainId == node.GetGrainId());

        Get<SiloFaults>(cut).Store.Begin();
        activation.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Test"), CancellationToken.None);
        await activation.Deactivated;
        node.Poke().Ignore();   // the outage is not detected yet, so it activates on the same silo

        await UntilAsync(() => fleet.FindSilo(Node) is { } silo && silo != cut, "The node did not move.");
        Assert.NotNull(await node.GetReport());
        await fleet.ClientsAdvanceAsync();
    }

    [Fact]
    public async Task Node_moves_only_if_another_silo_reaches_it_and_its_own_does_not()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 1);
        InProcessSiloHandle cut = fleet.FindSilo(Node)!;
        InProcessSiloHandle other = fleet.Silos.Single(s => s != cut);
        Uri url = fleet.Clients[Node].Url;
        Assert.Null(await Get<INodePlacement>(cut).FindSiloWithRouteAsync(Node, url));
        foreach (SiloFaults faults in fleet.Faults) faults.Clients.Begin();
        Assert.Null(await Get<INodePlacement>(cut).FindSiloWithRouteAsync(Node, url));

        Get<SiloFaults>(other).Clients.End();

        await fleet.ClientsAdvanceAsync();
        Assert.Same(other, fleet.FindSilo(Node));
        Assert.Null(await Get<INodePlacement>(other).FindAssignedSiloAsync(Node, url));
    }

    /// <summary>Stops first, and can use up the shutdown timeout, like a service that waits for the store.</summary>
    private sealed class SlowStoppingService : IHostedService
    {
        public bool IsHanging { get; set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            if (!IsHanging) return;
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
