using OpSync.Contracts.Nodes;
using Orleans.Concurrency;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Gives gateways access to a silo's link to the other instance of the HA pair. Needs no store to activate.</summary>
[StatelessWorker(1)]
[Reentrant]
[GrainType("pairreader")]
internal sealed class PairReaderGrain(IPairLink link) : Grain, IPairReaderGrain
{
    public Task<NodeReport[]?> GetNodes() => link.GetNodesAsync();
}
