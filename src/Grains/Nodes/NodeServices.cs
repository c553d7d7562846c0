using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>The silo's services that the parts of a node grain share.</summary>
public sealed record NodeServices(
    INodeLinks Links, SyncTargetWatcher Targets, OpNodeDirectory OpNodes, INodePlacement Placement, IHeadSourcePoller Chains,
    IPairLink Pair, IGrainFactory Grains, TimeProvider Time, BackgroundScheduler? Scheduler = null)
{
    public PairView PairView { get; } = new(Time);

    public PairHeartbeats Heartbeats { get; } = new(Time, Scheduler ?? new BackgroundScheduler());
}
