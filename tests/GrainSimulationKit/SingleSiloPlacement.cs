using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;

namespace OpSync.GrainSimulationKit;

/// <summary>Keeps all nodes and peers on the simulated silo. Only calls and reminders activate them.</summary>
internal sealed class SingleSiloPlacement : INodePlacement, IPeerPlacement
{
    public string? SiloName => null;

    public bool IsIsolated => false;

    public Task<SiloAddress?> FindAssignedSiloAsync(string node, Uri url) => Task.FromResult<SiloAddress?>(null);

    public Task<SiloAddress?> FindSiloWithRouteAsync(string node, Uri url) => Task.FromResult<SiloAddress?>(null);

    public void Reactivate(string node, Task deactivated, NodeHandoff? handoff)
    {
    }

    public NodeHandoff? TakeHandoff(string node) => null;

    public SiloAddress? FindDestination(PeerKey peer) => null;
}
