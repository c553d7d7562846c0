using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.Tip;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Safe_head_that_no_source_reports_is_a_target_only_while_it_is_held(bool isHeld)
    {
        HeadsReport report = HeadsReport.Of(Scenario.ChainId, 1, FollowState.Live) with
        {
            Safe = new Head(new L2BlockRef(Id(90), Id(89).Hash, 0, null, 0), HeadSource.Signature, default),
            IsSafeHeld = isHeld,
        };
        INodeLinks links = StubProxy.Of<INodeLinks>((method, arguments) => method.Name == nameof(INodeLinks.GetTip)
            ? _tip
            : Task.FromResult<NodeSyncTarget?>(new NodeSyncTarget(Id(100), (BlockId?)arguments[2])));
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report));
        using SyncTargetWatcher watcher = new(StubProxy.Of<IGrainFactory>((_, _) => heads), links, _time);

        NodeSyncTarget? target = (await watcher.FindAsync(Scenario.ChainId)).Tip;
        Assert.Equal((isHeld, isHeld), (target?.Safe == Id(90), target?.IsSafeHeld));
    }

    [Fact]
    public async Task Target_has_the_progress_of_the_sources_and_the_time_of_the_head()
    {
        HeadsReport report = HeadsReport.Of(Scenario.ChainId, 1, FollowState.Live) with
        {
            Unsafe = new Head(new L2BlockRef(Id(100), Id(99).Hash, 1_200, null, 0), HeadSource.Signature, default),
            SourceProgress = [new SourceProgress(1, 90, 1_100, NeedsTimeout: false, IsDiverged: false)],
        };
        using SyncTargetWatcher watcher = Watch(
            StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report)), stored: new NodeSyncTarget(Id(100)));

        NodeSyncTarget? target = (await watcher.FindAsync(Scenario.ChainId)).Tip;
        Assert.Equal(report.SourceProgress, target?.Sources);
        Assert.Equal(1_200UL, target?.HeadTime);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Safe_head_needs_the_confirmation_of_the_head_grain_or_of_the_store(bool isConfirmed)
    {
        HeadsReport report = HeadsReport.Of(Scenario.ChainId, 1, FollowState.Live) with
        {
            Safe = new Head(new L2BlockRef(Id(90), Id(89).Hash, 0, null, 0), HeadSource.Signature, default),
            IsSafeHeld = true,
            AreRanksConfirmed = isConfirmed,
        };
        using SyncTargetWatcher watcher = Watch(
            StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report)), stored: new NodeSyncTarget(Id(100)));

        Assert.Equal(isConfirmed, (await watcher.FindAsync(Scenario.ChainId)).Tip?.Safe == Id(90));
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
        Assert.Equal((new NodeSyncTarget(Id(100)) { UnconfirmedHeight = 100 }, false), (target, changed.IsCompleted));
        _tip.Add(new StoredBlock(101, Id(101).Hash, Id(100).Hash, 0, default));
        Assert.True(changed.IsCompleted);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, true, false)]
    [InlineData(true, false, false)]   // the replacement was persisted, but the heads were not published yet
    public async Task Persisted_head_is_extended_without_the_store_unless_its_child_is_excluded(
        bool isReplaced, bool wasPublished, bool isSent)
    {
        ForkChoiceStore inputs = new() { Replaced = isReplaced ? [Id(101)] : [] };
        ChainHeads published = new()
        {
            Unsafe = new Head(new L2BlockRef(Id(100), Id(99).Hash, 0, null, 0), HeadSource.Signature, default),
            PersistedRejected = wasPublished ? [Id(101)] : [],
        };
        HeadsReport report = HeadsReport.Of(Scenario.ChainId, 1, FollowState.Behind) with
        {
            Unsafe = published.Unsafe,
            IsUnsure = true,
            PersistedExclusions = published.FindPersistedExclusions(inputs),
        };
        using SyncTargetWatcher watcher = Watch(StubProxy.Of<IHeadGrain>((_, _) => Task.FromResult(report)), stored: null);
        Assert.Null((await watcher.FindAsync(Scenario.ChainId)).Tip);

        AddBlock(101);

        Assert.Equal(isSent, _tip.FindChild(Id(100)) is not null);
        Assert.Equal(isReplaced == wasPublished, report.PersistedExclusions is not null);
    }

    [Fact]
    public void Blocks_missed_during_a_restart_are_fetched_although_the_persisted_head_is_far_below_them()
    {
        _tip.SetView(new ForkChoiceView(Id(10), Id(9).Hash, Id(10), []) { IsPersisted = true });
        AddBlock(300);
        Assert.Equal([Id(299)], _tip.FindMissing());
    }

    [Fact]
    public async Task Reorg_is_reported_as_blocked_only_during_an_outage()
    {
        int calls = 0;
        Task<HeadsReport> report = Task.FromResult(HeadsReport.Of(Scenario.ChainId, 1, FollowState.Live));
        using SyncTargetWatcher watcher = Watch(
            StubProxy.Of<IHeadGrain>((_, _) => calls++ == 0 ? report : new TaskCompletionSource<HeadsReport>().Task), null);
        await watcher.FindAsync(Scenario.ChainId);
        _tip.SetView(new ForkChoiceView(Id(100), Id(99).Hash, Id(100), []));
        AddBlock(101);
        AddBlock(102);
        BlockId reorgedOut = new(101, Id(1).Hash);
        Assert.False(watcher.IsReorgBlocked(Scenario.ChainId, reorgedOut));

        _time.Advance(TimeSpan.FromSeconds(3));

        Assert.True(watcher.IsReorgBlocked(Scenario.ChainId, reorgedOut));
        Assert.False(watcher.IsReorgBlocked(Scenario.ChainId, Id(101)));
    }

    private void AddBlock(ulong number) => _tip.Add(new StoredBlock(number, Id(number).Hash, Id(number - 1).Hash, 0, default));

    private SyncTargetWatcher Watch(IHeadGrain heads, NodeSyncTarget? stored) => new(
        StubProxy.Of<IGrainFactory>((_, _) => heads),
        StubProxy.Of<INodeLinks>((method, _) => method.Name == nameof(INodeLinks.GetTip) ? _tip : Task.FromResult(stored)),
        _time);
}
