using OpSync.Grains.Cluster;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

public sealed class ReceiptRetentionTests
{
    [Fact]
    public void Missing_record_of_the_policy_counts_as_the_default_so_a_shorter_one_is_delayed()
    {
        GrainWorld world = new(Plan with
        {
            Receipts = RetentionPolicy.Nothing,
            Starting = static w =>
            {
                w.Silo.Add(new DiskForecast());
                w.Silo.Add(new NodeSnapshotCache());
            },
        });
        int deletions = 0;
        world.Store().Import(1, 2_000, TrustRank.Signed);
        world.Store().ReportedBlocks = 2_000;
        world.Store().Receipts = StubProxy.Of<IReceiptStore>((_, _) =>
        {
            deletions++;
            return ValueTask.CompletedTask;
        });

        world.Wait(world.Pruner.Reconcile());
        world.Pass(60);
        string? pending = world.Wait(world.Pruner.Reconcile()).PendingPruning;
        Assert.Contains("'receipts' is set to none", pending, StringComparison.Ordinal);
        Assert.Equal(0, deletions);

        world.Pass(600);
        world.Wait(world.Pruner.Reconcile());
        world.Until(() => deletions > 0);
    }
}
