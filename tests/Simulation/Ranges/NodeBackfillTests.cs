using OpSync.Contracts.Ranges;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Backfills for nodes, of blocks that no data source serves.</summary>
public sealed class NodeBackfillTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Backfill_is_canceled_only_once_its_node_stops_requesting_it(bool restarts)
    {
        GrainWorld world = Start();
        string head = world.Post(For("head/Chain"));
        string needed = world.Post(For("node/waiting"));
        world.Post(For("node/removed"));
        if (restarts) world.Restart();

        for (int i = 0; i < 10; i++)
        {
            world.Pass(30);
            Assert.Equal(needed, world.Post(For("node/waiting")));
        }

        Assert.Equal([head, needed], world.ChainReport.InternalRangeIds);
    }

    private static RangePost For(string purpose) => NewRangePost(1, 60, TrustRank.Signed) with { Purpose = purpose };
}
