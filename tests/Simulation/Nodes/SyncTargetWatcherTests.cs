using OpSync.Contracts.Heads;
using OpSync.Grains.Nodes;
using OpSync.SimulationKit;
using OpSync.Sync.Nodes;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Nodes;

public sealed class SyncTargetWatcherTests
{
    /// <summary>After a restart the report has the persisted head, which may have been reorged out in the meantime.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_get_a_sync_target_only_if_the_head_is_confirmed(bool isConfirmed)
    {
        NodeSyncTarget? stored = new NodeSyncTarget(Id(100));
        HeadsReport report = HeadsReport.Of(Scenario.ChainId, 1, FollowState.Behind) with
        {
            Stored = Id(100),
            IsUnsure = !isConfirmed,
        };
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report));
        SyncTargetWatcher watcher = new(
            StubProxy.Of<IGrainFactory>((_, _) => heads), StubProxy.Of<INodeLinks>((_, _) => Task.FromResult(stored)),
            TimeProvider.System);

        Assert.Equal(isConfirmed ? stored : null, (await watcher.FindAsync(Scenario.ChainId)).Tip);
    }
}
