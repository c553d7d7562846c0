using System.Text.Json;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.Fleet;
using OpSync.Modules.Fleet.Nodes;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

public sealed class StoredExclusionTests
{
    [Fact]
    public void Stored_exclusion_applies_before_the_first_poll_and_survives_a_write_and_a_restart()
    {
        GrainWorld world = Start();
        NodeDocument stored = new()
        {
            ChainId = Scenario.ChainId,
            Url = "http://node/",
            Exclusion = new BranchExclusion(Id(400, Other), StoppedAt: null),
        };
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(stored, FleetDocumentJson.Default.NodeDocument);
        world.Disk.Put(SimSilo.IdOf(world.Grains.GetNode("a")), NodeDocument.CurrentVersion, json);

        world.Wait(world.Grains.GetNode("a").Pause(true));
        world.Restart();

        Assert.Equal(ServingStatus.ExcludedBranch, ServingPolicy.Evaluate(world.Node("a")!.ToObservation()).Status);
    }
}
