using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>Clients advance while the store or the head grain is unavailable.</summary>
[Long]
public sealed class ControlPathOutageTests
{
    private const string Node = "replica-0";

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task Clients_advance_during_a_store_outage_and_the_gap_is_filled_afterward(short silos, bool hangs)
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos, clients: 4);
        foreach (SiloFaults faults in fleet.Faults) faults.Store.Begin(hangs ? null : new StoreUnavailableException("Stopped."));

        Task pause = fleet.Grains.GetNode(Node).Pause(on: true);
        await fleet.ClientsAdvanceAsync(blocks: 8);

        Assert.False(pause.IsCompletedSuccessfully);

        // A failed pause may have been stored, so a resume cannot succeed without the store.
        if (!hangs) await Assert.ThrowsAnyAsync<OrleansException>(fleet.Grains.GetNode(Node).ResumeWithFleet);
        Assert.NotEqual(NodeState.Paused, (await fleet.Grains.GetNode(Node).GetReport())!.State);
        foreach (SiloFaults faults in fleet.Faults) faults.Store.End();
        await fleet.StoreAdvancesAsync();
        Assert.Single(await fleet.Store.GetRunsAsync(new BlockRange(1, fleet.Tip), TrustRank.Signed, CancellationToken.None));
        await fleet.ClientsAdvanceAsync(except: hangs ? Node : null);
    }

    [Fact]
    public async Task Clients_advance_during_a_store_outage_with_a_full_memory_budget()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 1, clients: 2);
        foreach (SiloFaults faults in fleet.Faults) faults.Store.Begin();
        IByteBudget budget = Get<IByteBudget>(fleet.Silos[0]);
        List<BudgetLease> leases = [];
        for (int size = 1 << 20; size > 0; size /= 2)
        {
            while (BudgetLease.TryTake(budget, size, urgent: true) is { } lease) leases.Add(lease);
        }

        await fleet.ClientsAdvanceAsync(blocks: 3);

        leases.ForEach(static lease => lease.Dispose());
        foreach (SiloFaults faults in fleet.Faults) faults.Store.End();
        await fleet.StoreAdvancesAsync();
    }

    [Fact]
    public async Task Clients_advance_while_the_head_grain_hangs_and_gossip_arrives_through_another_silo()
    {
        await using FleetCluster fleet = new() { ConfigureChain = static options => options with { PeerAddresses = [] } };
        await fleet.StartAsync(silos: 2, clients: 6);
        await fleet.ClientsAdvanceAsync(blocks: 3);

        foreach (SiloFaults faults in fleet.Faults) faults.HeadGrain.Begin();

        await fleet.ClientsAdvanceAsync(blocks: 5);
    }

    /// <summary>Without the database, a lost silo stays a member, and keeps its part of the directory.</summary>
    [Fact]
    public async Task Liveness_passes_while_the_grain_directory_of_another_silo_is_unreachable()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 0);
        foreach (SiloFaults faults in fleet.Faults) faults.Directory.Begin();

        for (int probe = 0; probe < 50; probe++)
        {
            foreach (InProcessSiloHandle silo in fleet.Silos) Assert.Empty(await Get<SiloHealth>(silo).CheckAliveAsync());
        }
    }

    [Fact]
    public async Task Fork_choice_moves_to_a_silo_that_reaches_the_trusted_source()
    {
        // The source fails all polls, so only the route differs between the silos.
        await using RpcEndpoint source = new(0, static _ => null) { Refusal = static _ => (500, "starting", null) };
        SourceEndpoint[] sources = [new(new Uri($"{source.Url}"), null, [])];
        await using FleetCluster fleet = new()
        {
            ConfigureChain = options => options with { Following = options.Following with { Sources = sources } },
        };
        await fleet.StartAsync(silos: 2, clients: 0);
        InProcessSiloHandle first = fleet.FindSilo(fleet.Heads)!;

        Get<SiloFaults>(first).Clients.Begin(new HttpRequestException("No route to host."));

        await UntilAsync(() => fleet.FindSilo(fleet.Heads) is { } silo && silo != first, "Fork choice does not move.");
        await fleet.StoreAdvancesAsync();
    }

    [Fact]
    public async Task Isolated_silo_withholds_blocks_until_its_client_has_stalled()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 1);
        InProcessSiloHandle isolated = fleet.FindSilo(Node)!;

        Get<SiloFaults>(isolated).SiloProbes.Begin();
        Get<SiloFaults>(isolated).Store.Begin();

        await UntilAsync(() => Get<INodePlacement>(isolated).IsIsolated, "The silo does not notice its isolation.");
        await UntilAsync(() => fleet.Clients[Node].Head + 2 <= fleet.Tip, "The silo leaves no time for its replacement.");
        await fleet.ClientsAdvanceAsync();
        Get<SiloFaults>(isolated).EndAll();
        await UntilAsync(() => !Get<INodePlacement>(isolated).IsIsolated, "The silo stays isolated.");
        await fleet.ClientsAdvanceAsync();
    }
}
