using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Demo.Samples;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>During a rolling restart that adds a chain, only some silos serve it.</summary>
public sealed class ChainPlacementTests
{
    private const ulong Added = 4_242;

    [Fact]
    public async Task Grains_and_nodes_of_an_added_chain_go_to_the_only_silo_that_serves_it()
    {
        using TempDirectory temp = new();
        ChainSpec spec = new SampleChain(new SampleChainOptions { ChainId = Added, Profile = SampleProfile.Small }).Spec;
        await using DataDirectory data = DataDirectory.OpenWriter(temp.Path, ChainIdentity.Of(spec));
        await using ScriptedEngine client = new(spec);
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 1, clients: 0);
        InProcessSiloHandle first = fleet.Silos[0];
        IGrainFactory grains = fleet.Grains;

        // These are activated before any silo has the chain, so they have to move.
        await grains.GetChain(Added).GetReport();
        await grains.GetNodeRegistry().Add("added");
        await grains.GetNode("added").Configure(
            new NodeSetup { ChainId = Added, Kind = NodeKind.Engine, Url = $"{client.Url}", JwtSecret = client.JwtSecret });

        fleet.OtherChains = [new ServedChain(spec, data.Blocks)];
        InProcessSiloHandle second = await fleet.Cluster.StartAdditionalSiloAsync();
        await UntilAsync(() => Get<ChainPlacementFilter>(first).IsOnlyServedElsewhere(Added), "The chain is not advertised.");

        IAddressable[] all = [grains.GetChain(Added), grains.GetHeads(Added), grains.GetNode("added")];
        await SiloWorld.UntilAsync(
            async () =>
            {
                await grains.GetChain(Added).GetReport();   // this grain is deactivated instead of migrated
                return all.All(grain => fleet.FindSilo(grain) == second);
            },
            () => string.Join(", ", all.Select(grain => $"{grain.GetGrainId()} is on {fleet.FindSilo(grain)?.Name}")));

        // A silo learns a node's chain from its next snapshot of the nodes.
        SiloAddress[] both = [first.SiloAddress, second.SiloAddress];
        await UntilAsync(
            () => Get<ChainPlacementFilter>(first).Filter("added", both).SequenceEqual([second.SiloAddress]),
            "The node may return to the silo that lacks its chain.");

        IAddressable[] keyed =
        [
            grains.GetSyncManager(Added), grains.GetStateSync(Added), grains.GetHistory(Added), grains.GetRange(Added, "a"),
            grains.GetBlock(Added, 7), grains.GetPruner(Added),
        ];
        Assert.All(keyed, static grain => Assert.Equal(Added, ChainGrains.ChainOf(grain.GetGrainId())));
    }
}
