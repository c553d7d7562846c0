using OpSync.Codec.Primitives;
using OpSync.SimulationKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// The worst setup for rule F5: a kona-node ignores parent hashes and usually misses the hardfork, and no client rejects its
/// branch. It is the only source, or an op-node beside it has the same faults.
/// </summary>
internal static class KonaScenario
{
    private const int Slots = 450;

    /// <returns>The violated check, or null.</returns>
    public static string? Run(int seed, bool hasGossip)
    {
        Random random = new(seed);
        DerivationWorld world = new(new RollupPlan(Hardfork: random.Next(40, 250), HasSpans: false), random);
        DerivingNode node = new(world.Rollup) { HasP2P = true, IsOutdated = random.NextDouble() < 0.7, SkipsParentCheck = true };
        world.Options = world.Options with { Signer = hasGossip ? default(Address) : null };
        world.Sources.Add(new DerivingSource("kona", [node], ServesConfig: true));
        if (seed % 3 == 2)
        {
            DerivingNode opNode = new(world.Rollup) { HasP2P = true, IsOutdated = node.IsOutdated };
            world.Sources.Add(new DerivingSource("op-node", [opNode], ServesConfig: true));
        }

        List<(string Name, Action<int> Inject)> faults =
        [
            ("restart", slots => world.Restart(random.Next(3) == 0 ? slots : 0)),
            ("gossip outage", slots => world.NoGossipUntil = world.Rollup.Slot + slots),
            ("source outage", slots => node.DownUntil = world.Rollup.Slot + slots),
            ("source restart", _ => node.Restart()),
            ("source upgrade", _ => node.Upgrade()),
            ("rejected transaction", _ => RejectTransaction(world)),
        ];

        try
        {
            for (int slot = 0; slot < Slots; slot++)
            {
                world.Run(1);
                if (random.NextDouble() >= 0.02) continue;
                (string name, Action<int> inject) = faults[random.Next(faults.Count)];
                world.Note($"fault: {name}");
                inject(random.GetItems([1, 5, 30, 100, 220], 1)[0]);
            }

            world.Recover();
            return null;
        }
        catch (SimulationException e)
        {
            return $"{SeedRun.SeedVariable}={seed} OPSYNC_TRACE=1: {e.Message}";
        }
    }

    private static void RejectTransaction(DerivationWorld world)
    {
        foreach (DerivingNode node in world.Nodes) node.RejectedHeight = Math.Min(node.RejectedHeight, world.Rollup.Slot + 1);
    }
}
