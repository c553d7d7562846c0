using OpSync.Contracts.Heads;
using OpSync.Grains.Nodes;
using OpSync.SimulationKit;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Nodes;

public sealed class SyncTargetWatcherTests
{
    private readonly FakeTime _time = new();
    private readonly TipBuffer _tip = new();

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
        using SyncTargetWatcher watcher = Watch(heads, stored);

        Assert.Equal(isConfirmed ? stored : null, (await watcher.FindAsync(Scenario.ChainId)).Tip);
    }

    [Fact]
    public async Task Nodes_keep_the_last_top_without_tags_and_are_woken_by_gossip_while_the_head_grain_hangs()
    {
        int calls = 0;
        Task<HeadsReport> report = Task.FromResult(HeadsReport.Of(Scenario.ChainId, 1, FollowState.Live));
        IHeadGrain heads = StubProxy.Of<IHeadGrain>(
            (_, _) => calls++ == 0 ? report : new TaskCompletionSource<HeadsReport>().Task);
        using SyncTargetWatcher watcher = Watch(heads, new NodeSyncTarget(Id(100), Id(90), Id(80)));
        Assert.Equal(Id(80), (await watcher.FindAsync(Scenario.ChainId)).Tip?.Finalized);

        _time.Advance(TimeSpan.FromSeconds(3));
        (NodeSyncTarget? target, Task changed) = await watcher.FindAsync(Scenario.ChainId);
        Assert.Equal((new NodeSyncTarget(Id(100)), false), (target, changed.IsCompleted));
        _tip.Add(new StoredBlock(101, Id(101).Hash, Id(100).Hash, 0, default));
        Assert.True(changed.IsCompleted);
    }

    private SyncTargetWatcher Watch(IHeadGrain heads, NodeSyncTarget? stored) => new(
        StubProxy.Of<IGrainFactory>((_, _) => heads),
        StubProxy.Of<INodeLinks>((method, _) => method.Name == nameof(INodeLinks.GetTip) ? _tip : Task.FromResult(stored)),
        _time);
}
