using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Cluster;

/// <summary>Decides which silo of a cluster drives a node.</summary>
public interface INodePlacement
{
    /// <summary>Time before a grain returns to a silo that could not reach its server, in case that route flaps.</summary>
    static TimeSpan ReturnDelay => TimeSpan.FromMinutes(5);

    /// <summary>Name of this silo; null outside a cluster.</summary>
    string? SiloName { get; }

    /// <summary>True if this silo reaches neither the store nor another silo, so the others may have replaced it.</summary>
    bool IsIsolated { get; }

    /// <summary>True if no silo that this one reaches has the store.</summary>
    bool IsDatabaseDown => false;

    /// <summary>True while another silo may have activated a grain of this one, and the store can resolve that.</summary>
    bool MayHaveDuplicates => false;

    /// <summary>Number of active silos, including this one.</summary>
    int Silos => 1;

    /// <summary>Number of silos that this one has seen end without a graceful stop.</summary>
    int LostSilos => 0;

    /// <summary>True if this silo lacks a chain that another one serves. The chain's nodes then move there.</summary>
    bool IsOnlyServedElsewhere(ulong chainId) => false;

    /// <summary>Returns the node's assigned silo, if that is another silo that is ready and reaches the node.</summary>
    Task<SiloAddress?> FindAssignedSiloAsync(string node, Uri url);

    /// <summary>Returns a silo that reaches the node; null if this silo reaches it too, or none does.</summary>
    Task<SiloAddress?> FindSiloWithRouteAsync(string node, Uri url);

    /// <summary>Activates a node again as soon as its current activation has ended.</summary>
    /// <param name="handoff">Memory for the next activation, if that is on this silo.</param>
    void Reactivate(string node, Task deactivated, NodeHandoff? handoff);

    /// <summary>Removes and returns the memory that was passed to <see cref="Reactivate"/>.</summary>
    NodeHandoff? TakeHandoff(string node);
}
