using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;
using OpSync.Storage;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>A silo dies while the store is unavailable, so its nodes cannot move.</summary>
[Long]
public sealed class DeadSiloTests
{
    private const string Node = "replica-0";

    [Fact]
    public async Task Surviving_silo_reports_that_the_client_has_stalled()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 1);
        await UntilAsync(
            () => fleet.Silos.All(static s => Get<NodeSnapshotCache>(s).Find(Node) is not null), "A silo lacks the node.");
        foreach (SiloFaults faults in fleet.Faults) faults.Store.Begin(new StoreUnavailableException("Stopped."));
        InProcessSiloHandle driver = fleet.FindSilo(Node) ?? fleet.Silos[0];

        // A silo in this process could otherwise still drive its node, or hand it over, while it is being killed.
        SiloFaults connections = Get<SiloFaults>(driver);
        connections.Clients.Begin();
        connections.SiloProbes.Begin();
        await UntilAsync(() => Get<INodePlacement>(driver).IsIsolated, "The silo is not isolated.");
        await fleet.Cluster.KillSiloAsync(driver);

        INodeReaderGrain reader = fleet.Grains.GetGrain<INodeReaderGrain>(0);
        NodeReport? stalled = await TestTime.UntilAsync(
            () => reader.Read(Node),
            static node => NodeServing.Decide(Node, node, [], null, new ServingLimits(MaxLag: 4)).Status == ServingStatus.Behind);
        Assert.Equal(fleet.Clients[Node].Head, stalled!.Head?.Number);
    }
}
