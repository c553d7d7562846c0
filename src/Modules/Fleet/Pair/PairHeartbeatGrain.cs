using OpSync.Contracts.Nodes;
using Orleans.Concurrency;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Passes a heartbeat from the gateway to the silo. Needs no store, so it also works on a full disk.</summary>
[StatelessWorker(1)]
[GrainType("pairheartbeat")]
internal sealed class PairHeartbeatGrain(PairHeartbeats heartbeats) : Grain, IPairHeartbeatGrain
{
    public Task<PairHeartbeat?> Exchange(PairHeartbeat heartbeat) => Task.FromResult(heartbeats.Respond(heartbeat));
}
