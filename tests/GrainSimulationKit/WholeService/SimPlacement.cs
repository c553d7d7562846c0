using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Moves no node. Each lost or duplicate activation counts as a change of the cluster's membership.</summary>
/// <remarks>A node whose activation has ended is activated again by the next health check.</remarks>
internal sealed class SimPlacement(ServiceWorld world, Instance instance) : INodePlacement
{
    /// <summary>Seconds for which a silo considers a membership change recent.</summary>
    private const int RecentSeconds = 60;

    public string? SiloName => null;

    public bool IsIsolated => instance.Has(ServiceEventKind.SiloIsolated);

    public bool IsDatabaseDown => world.Plan.Deployment == Deployment.Cluster && instance.IsStoreDown;

    public bool MayHaveDuplicates => !instance.IsStoreDown && world.Plan.Events.Any(e =>
        e.Kind is ServiceEventKind.LostActivation or ServiceEventKind.DuplicateActivation
        && e.At <= world.Now && world.Now < e.At + RecentSeconds);

    public Task<SiloAddress?> FindAssignedSiloAsync(string node, Uri url) => Task.FromResult<SiloAddress?>(null);

    public Task<SiloAddress?> FindSiloWithRouteAsync(string node, Uri url) => Task.FromResult<SiloAddress?>(null);

    public void Reactivate(string node, Task deactivated, NodeHandoff? handoff)
    {
    }

    public NodeHandoff? TakeHandoff(string node) => null;
}
