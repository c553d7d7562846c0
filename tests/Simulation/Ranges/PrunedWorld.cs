using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Cluster;
using OpSync.SimulationKit;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Builds simulations in which every block below <see cref="Kept"/> is due for pruning.</summary>
internal static class PrunedWorld
{
    public const ulong Kept = 1_000;

    private const ulong Tip = Kept + RetentionPolicy.NewestKept;

    /// <summary>Starts a service that has its retained blocks and an honest peer, and runs a pruning pass every minute.</summary>
    public static GrainWorld Start(int seed = 1, double loss = 0, PeerPolicyOptions? peers = null)
    {
        GrainWorld world = new(Plan with
        {
            Seed = seed,
            Loss = loss,
            Peers = [Honest()],
            PeerOptions = peers ?? Plan.PeerOptions,
            Keep = new RetentionPolicy(RetentionUnit.Blocks, (long)RetentionPolicy.NewestKept),
            Starting = AddPruning,
        });
        world.Store().Import(Kept, Tip, TrustRank.Signed);
        return world;
    }

    extension(GrainWorld world)
    {
        public IPrunerGrain Pruner => world.Grains.GetPruner(Scenario.ChainId);

        /// <summary>Returns the number of a range's blocks that are stored.</summary>
        public ulong CountStored(RangeReport range) =>
            (ulong)Enumerable.Range((int)range.First, (int)range.Total).Count(n => world.Store().At((ulong)n) is not null);
    }

    public static void AddPruning(GrainWorld world)
    {
        world.Silo.Add(new DiskForecast());
        world.Silo.Add(new NodeSnapshotCache());
        world.Silo.Add(StubProxy.Of<ITrieStores>(
            static (method, _) => method.ReturnType == typeof(bool) ? false : (object)default(ValueTask<ITrieStore?>)));
        RunPass();

        void RunPass()
        {
            _ = world.Silo.Grains.GetPruner(Scenario.ChainId).Reconcile();
            world.Scheduler.After(TimeSpan.FromMinutes(1), RunPass);
        }
    }
}
