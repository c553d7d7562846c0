using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Storage;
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
        Assert.NotEqual(NodeState.Paused, (await fleet.Grains.GetNode(Node).GetReport())!.State);
        foreach (SiloFaults faults in fleet.Faults) faults.Store.End();
        await fleet.StoreAdvancesAsync();
        Assert.Single(await fleet.Store.GetIslandsAsync(new BlockRange(1, fleet.Tip), TrustRank.Signed, CancellationToken.None));
        await fleet.ClientsAdvanceAsync(except: hangs ? Node : null);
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
