using OpSync.Grains.Cluster;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Heads.Following;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>The silo's services that the parts of a node grain share.</summary>
internal sealed record NodeServices(
    INodeLinks Links, SyncTargetWatcher Targets, OpNodeDirectory OpNodes, INodePlacement Placement, IHeadSourcePoller Chains,
    IPairLink Pair, IGrainFactory Grains, TimeProvider Time, BackgroundScheduler? Scheduler = null)
{
    public PairView PairView { get; } = new(Time);

    public PairHeartbeats Heartbeats { get; } = new(Time, Scheduler ?? new BackgroundScheduler());
}
