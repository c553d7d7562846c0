using Orleans.Runtime.Placement;

namespace OpSync.Silo.Cluster;

/// <summary>The strategy of <see cref="HealthySiloDirector"/>. It is the silo's default, so grains need no attribute.</summary>
internal sealed class HealthySiloPlacement : PlacementStrategy;

/// <summary>
/// Places grains on the healthiest silos: nodes by rendezvous hashing of their names, and other grains as Orleans would.
/// Silos that lack a grain's chain are avoided.
/// </summary>
internal sealed class HealthySiloDirector(
    ClusterMonitor cluster, IClusterMembershipService membership, PlacementDirectorResolver directors,
    ChainPlacementFilter chains) : IPlacementDirector
{
    private static readonly ResourceOptimizedPlacement OrleansDefault = new();

    private enum Fitness
    {
        Unavailable,
        WithoutStore,
        Healthy,
    }

    public async Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        SiloAddress[] compatible = context.GetCompatibleSilos(target);
        if (compatible is [var only]) return only;
        compatible = WithChain(target.GrainIdentity, compatible, context.LocalSilo);
        if (IPlacementDirector.GetPlacementHint(target.RequestContextData, compatible) is { } hint) return hint;

        SiloAddress[] best = [.. compatible.GroupBy(s => FitnessOf(s, context.LocalSilo)).MaxBy(static g => g.Key)!];
        if (target.GrainIdentity.Type != LocalActivations.NodeType)
        {
            SiloAddress proposed = await directors.GetPlacementDirector(OrleansDefault)
                .OnAddActivation(OrleansDefault, target, context).ConfigureAwait(false);
            if (best.Contains(proposed)) return proposed;
        }

        string key = $"{target.GrainIdentity.Key}";
        return best.MaxBy(s => RendezvousHash.WeightOf(key, NameOf(s)))!;
    }

    /// <summary>A call to an unavailable silo would hang, so any other silo is better even if it lacks the chain.</summary>
    private SiloAddress[] WithChain(GrainId grain, SiloAddress[] silos, SiloAddress self)
    {
        SiloAddress[] serving = chains.Filter(grain, silos);
        return serving.Any(s => FitnessOf(s, self) != Fitness.Unavailable) ? serving : silos;
    }

    private string NameOf(SiloAddress silo) =>
        membership.CurrentSnapshot.Members.TryGetValue(silo, out ClusterMember? member) ? member.Name : "";

    private Fitness FitnessOf(SiloAddress silo, SiloAddress self)
    {
        if (silo.Equals(self))
        {
            if (cluster.IsStopping) return Fitness.Unavailable;
            return cluster.Current.HasStore ? Fitness.Healthy : Fitness.WithoutStore;
        }

        return cluster.Current.Find(silo) switch
        {
            { IsAvailable: false } => Fitness.Unavailable,
            { HasStore: false } => Fitness.WithoutStore,
            _ => Fitness.Healthy,
        };
    }
}
