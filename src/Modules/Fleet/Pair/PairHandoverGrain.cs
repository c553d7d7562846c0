using OpSync.Contracts.Nodes;
using Orleans.Concurrency;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Passes a handover from the gateway to the silo. Needs no store, so it also works on a full disk.</summary>
[StatelessWorker(1)]
[GrainType("pairhandover")]
internal sealed class PairHandoverGrain(IPairLink link, PairView view, PairHeartbeats heartbeats) : Grain, IPairHandoverGrain
{
    public Task<bool> Accept()
    {
        if (link.Address is null) return Task.FromResult(false);
        view.OnOtherStopping();
        heartbeats.OnOtherStopping();
        return Task.FromResult(true);
    }
}
