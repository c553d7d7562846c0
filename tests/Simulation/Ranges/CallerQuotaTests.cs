using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Peers and callers without the scope admin add only a limited size to a store that has a caller quota.</summary>
public sealed class CallerQuotaTests
{
    private const long Quota = 100 * BlockSize;

    private static readonly PeerPolicyOptions Slow = new() { Rate = 10, Burst = 10, LearnsRate = false };

    [Fact]
    public void Running_range_stops_at_the_quota_also_across_restarts_and_continues_once_keep_is_set()
    {
        GrainWorld world = StartWithQuota();
        string id = world.Post(ByTeam(1, 1_000));
        world.Until(id, static r => r.Stored >= 60);
        world.Restart();
        world.Pass(60);
        world.Restart();
        world.Pass(60);

        RangeReport waiting = world.Range(id);
        Assert.Equal((RangeState.Running, StallReason.StoreStalled), (waiting.State, waiting.Stall));
        Assert.Contains("chains[].keep", waiting.StallText, StringComparison.Ordinal);
        Assert.InRange(world.Store().Appended.Count, 90, 150);

        world.CallerQuota = null;
        world.Completes(id);
    }

    [Fact]
    public void Restart_of_the_chain_alone_counts_no_block_twice()
    {
        GrainWorld world = StartWithQuota();
        string id = world.Post(ByTeam(1, 90));
        world.Until(id, static r => r.Stored >= 60);
        world.Disturb(DisturbanceKind.LoseChain);

        world.Completes(id);
        world.Pass(10);

        Assert.Null(world.ChainReport.QuotaRefusal);
    }

    [Fact]
    public void Beyond_the_quota_only_stored_blocks_and_the_work_of_administrators_and_OpSync_are_accepted()
    {
        GrainWorld world = StartWithQuota();
        UseUp(world);
        world.Restart();

        RangePostResult refused = world.Offer(ByTeam(201, 210));
        Assert.Contains("chains[].keep", refused.Refusal, StringComparison.Ordinal);
        Assert.False(refused.IsTemporary);
        Assert.False(AdmitBlock(world, 500));
        Assert.Equal(refused.Refusal, world.Wait(world.Grains.GetChainStore(Scenario.ChainId).AdmitState(1)));

        world.Completes(world.Post(ByTeam(11, 20)), world.Post(ByTeam(201, 210) with { IsAdministrator = true }));
        world.Post(NewRangePost(301, 310) with { Purpose = "head/test" });
        world.Pass(10);
        world.Holds(301, 310);
        world.Holds(1, 100, TrustRank.Caller);
    }

    [Fact]
    public void Range_that_an_administrator_shares_is_exempt_until_the_administrator_withdraws()
    {
        GrainWorld world = StartWithQuota();
        string id = world.Post(ByTeam(1, 1_000));
        world.Post(ByTeam(1, 1_000) with { Caller = "operator", IsAdministrator = true });
        world.Until(id, static r => r.Stored >= 300);
        Assert.Null(world.ChainReport.QuotaRefusal);

        world.Wait(world.ChainGrain.ExecuteRangeCommand(new RangeCommand(id, RangeAction.Cancel, "operator", true, false)));

        Assert.InRange(world.Until(id, static r => r.Stall == StallReason.StoreStalled).Stored, 350UL, 500UL);
    }

    /// <summary>The blocks are deleted without any grain, as by a command that opens the database itself.</summary>
    [Fact]
    public void Pruning_lowers_the_count_by_the_deleted_blocks()
    {
        GrainWorld world = StartWithQuota();
        UseUp(world);

        world.Wait(world.Store().PruneBelowAsync(41, CancellationToken.None).AsTask());
        world.Pass(15);

        Assert.InRange(Enumerable.Range(500, 100).Count(number => AdmitBlock(world, (ulong)number)), 35, 40);
    }

    [Theory]
    [InlineData(false, TargetState.SourcesFailed)]
    [InlineData(true, TargetState.Complete)]
    public void Sync_to_a_head_is_refused_beyond_the_quota_unless_an_administrator_posts_it(bool isAdministrator, TargetState end)
    {
        GrainWorld world = StartWithQuota(Plan with { Following = new FollowOptions() });
        UseUp(world);
        ISyncManagerGrain manager = world.Grains.GetSyncManager(Scenario.ChainId);

        TargetPost post = new(Id(250).Hash, 250, TrustRank.Signed, First: 201);
        world.Wait(manager.Post(post with { Caller = "team", IsAdministrator = isAdministrator }));

        TargetReport target = world.Until(() => world.Wait(manager.List())[0], static t => t.State != TargetState.Running);
        Assert.Equal((end, !isAdministrator), (target.State, target.Text?.Contains("keep", StringComparison.Ordinal) == true));
    }

    [Fact]
    public void Stream_fails_at_the_quota_with_only_a_notice_while_stored_blocks_and_administrators_are_served()
    {
        HealthWatcher health = new();
        StreamWorld world = new(plan => health.AddTo(plan with { Keep = null }));
        world.World.CallerQuota = 10 * Quota;
        world.Pass(5);

        StreamCaller caller = world.Open(1_025, 15_000);
        world.Until(() => caller.Failure is not null);
        world.Pass(180);

        Assert.Equal((422, "quota-exceeded"), (caller.Failure!.Status, caller.Failure.Code));
        Assert.Contains("chains[].keep", caller.Failure.Detail, StringComparison.Ordinal);
        Assert.InRange(world.Unpruned, 500UL, 3_000UL);
        Assert.Single(health.Find(Conditions.CallerQuotaUsed));
        world.Complete(world.Open(world.Head - 10, world.Head), world.Open(10_001, 10_600, isAdministrator: true));
    }

    [Fact]
    public void Range_that_waits_at_the_quota_opens_no_warning()
    {
        HealthWatcher health = new();
        StreamWorld world = new(plan => health.AddTo(plan with { Keep = null, PeerOptions = Slow }));
        world.World.CallerQuota = Quota;
        world.Pass(5);

        string id = world.World.Post(ByTeam(1, 1_000));
        world.Pass(180);

        Assert.Equal(StallReason.StoreStalled, world.World.Range(id).Stall);
        Assert.Single(health.Find(Conditions.CallerQuotaUsed));
        Assert.Empty(health.Find(Conditions.RangeStalled));
    }

    private static GrainWorld StartWithQuota(WorldPlan? plan = null)
    {
        GrainWorld world = new((plan ?? Plan) with { Peers = [Honest()], PeerOptions = Slow }) { CallerQuota = Quota };
        world.Pass(3);
        return world;
    }

    private static void UseUp(GrainWorld world)
    {
        world.Completes(world.Post(ByTeam(1, 100)));
        world.Pass(10);
        Assert.NotNull(world.ChainReport.QuotaRefusal);
    }

    private static RangePost ByTeam(ulong first, ulong last) =>
        NewRangePost(first, last, TrustRank.Caller) with { Caller = "team" };

    private static bool AdmitBlock(GrainWorld world, ulong number) =>
        world.Wait(world.Grains.GetChainStore(Scenario.ChainId).AdmitBlock(number, BlockSize));
}
