using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Tests the lifecycle of a range across deactivations and process restarts.</summary>
public sealed class RangeLifecycleTests
{
    [Theory]
    [InlineData(RangeState.Running)]
    [InlineData(RangeState.Paused)]
    public void Range_state_survives_a_kill_right_after_the_acknowledgment(RangeState state)
    {
        GrainWorld world = Start();
        string range = world.Post(NewRangePost(1, 50));
        if (state == RangeState.Paused) world.Wait(world.ChainGrain.PauseRange(range, on: true));

        world.Restart();

        Assert.Equal([range], world.ChainReport.RangeIds);
        Assert.Equal((1UL, 50UL, state), (world.Range(range).First, world.Range(range).Last, world.Range(range).State));
        world.Add(Honest());
        world.Pass(10);
        Assert.Equal(state == RangeState.Paused ? 0 : 50, world.Requests);
        world.Wait(world.ChainGrain.PauseRange(range, on: false));
        world.Completes(range);
    }

    /// <summary>The process died after the chain grain persisted the range, but before the range grain did.</summary>
    [Fact]
    public void Range_persisted_only_by_the_chain_grain_before_a_crash_can_be_paused()
    {
        GrainWorld world = Start();
        world.Disk.Unwritable.Add("syncrange");
        Assert.ThrowsAny<OrleansException>(() => world.Offer(NewRangePost(1, 50)));
        world.Restart();
        string range = Assert.Single(world.ChainReport.RangeIds);
        world.Disk.Unwritable.Clear();
        world.Deactivate(world.Grains.GetRange(Scenario.ChainId, range));

        Assert.Equal(RangeCommandResult.Done, world.Wait(world.ChainGrain.PauseRange(range, on: true)));

        world.Pass(120);
        Assert.Equal(RangeState.Paused, world.Range(range).State);
    }

    [Fact]
    public void Range_running_after_a_failed_resume_is_not_paused_again_by_a_kill()
    {
        GrainWorld world = Start();
        string range = world.Post(NewRangePost(1, 50));
        world.Wait(world.ChainGrain.PauseRange(range, on: true));
        world.Disk.Unwritable.Add("syncrange");
        Assert.ThrowsAny<OrleansException>(() => world.Wait(world.ChainGrain.PauseRange(range, on: false)));
        world.Disk.Unwritable.Clear();
        world.Pass(120);
        Assert.Equal(RangeState.Running, world.Range(range).State);

        world.Restart();

        Assert.Equal(RangeState.Running, world.Range(range).State);
    }

    [Fact]
    public void Canceled_range_leaves_nothing_in_quarantine()
    {
        GrainWorld world = Start(Honest() with { HoldsTo = 299 });
        string range = world.Post(NewRangePost(1, 300));
        world.Until(range, static r => r.Quarantined == 299);

        Assert.True(world.Wait(world.ChainGrain.CancelRange(range)));

        world.Until(() => world.Budget.Used == 0);
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
        Assert.False(world.Wait(world.ChainGrain.CancelRange(range)));
    }

    [Fact]
    public void Slow_commit_causes_no_repeated_promotion_or_request()
    {
        GrainWorld world = new(Plan with { Peers = [Honest()], CommitTime = TimeSpan.FromSeconds(12) });
        int promotions = 0;
        world.Silo.Sent += call => promotions += call.Arguments is [PromoteRequest] ? 1 : 0;

        world.Completes(world.Post(NewRangePost(1, 100)));

        Assert.Equal((100, 100), (promotions, world.Requests));
    }

    [Theory]
    [InlineData(RangeState.Complete)]
    [InlineData(RangeState.Cancelled)]
    public void Ended_range_releases_its_core_and_still_reports_its_figures(RangeState end)
    {
        GrainWorld world = Start(Honest() with { HoldsTo = 299 });
        string range = world.Post(NewRangePost(200, end == RangeState.Complete ? 299UL : 300UL));
        world.Until(range, static r => r.Requests >= 100);
        if (end == RangeState.Cancelled) world.Wait(world.ChainGrain.CancelRange(range));

        RangeReport report = world.End(range);

        Assert.Null(Checks.StatusOf(world.Silo.Peek(SimSilo.IdOf(world.Grains.GetRange(Scenario.ChainId, range)))!));
        Assert.Equal((end, 0.0), (report.State, report.SmoothedBlocksPerSecond));
        Assert.True(report.Requests >= 100);
    }

    [Fact]
    public void Late_message_to_a_deleted_range_leaves_no_activation()
    {
        GrainWorld world = Start();
        ISyncRangeGrain range = world.Grains.GetRange(Scenario.ChainId, "deleted");

        world.Wait(range.Acknowledge(new AckBatch([])));

        world.Pass(11);
        Assert.False(world.IsActive(range));
    }

    [Fact]
    public void Deactivated_range_can_be_canceled()
    {
        GrainWorld world = Start();
        string range = world.Post(NewRangePost(1, 300));
        world.Deactivate(world.Grains.GetRange(Scenario.ChainId, range));

        Assert.True(world.Wait(world.ChainGrain.CancelRange(range)));

        world.Restart();
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
    }

    [Fact]
    public void Deadline_ends_the_range_and_the_reason_survives_a_restart()
    {
        GrainWorld world = Start(Honest() with { Lacks = static n => n == 105 });
        string range = world.Post(NewRangePost(100, 109) with { Deadline = world.Now.AddMinutes(1) });
        world.Pass(30);
        world.Restart();

        RangeReport report = world.End(range);

        Assert.Equal((RangeState.DeadlinePassed, StallReason.DeadlinePassed), (report.State, report.Stall));
        Assert.Equal(60, (report.Ended - report.Began)!.Value.TotalSeconds, 0.2);
        Assert.StartsWith("The deadline passed with", report.StallText, StringComparison.Ordinal);
        world.Restart();
        RangeReport later = world.Range(range);
        Assert.Equal((report.State, report.Stall, report.StallText), (later.State, later.Stall, later.StallText));
    }

    [Fact]
    public void Late_duplicate_or_unknown_range_message_changes_nothing()
    {
        GrainWorld world = Start(Honest());
        string ended = world.Post(NewRangePost(1, 20)), open = world.Post(NewRangePost(5_000, 50_000));
        world.Completes(ended);
        world.Pass(1);

        world.Wait(world.ChainGrain.RangeStateChanged(new RangeStateChange(ended, 9, 9, RangeState.Complete)));
        world.Wait(world.ChainGrain.RangeStateChanged(new RangeStateChange("unknown", 1, 1, RangeState.Complete)));

        Assert.Equal([open], world.ChainReport.RangeIds);
        Assert.Equal([ended], world.ChainReport.EndedRangeIds);
    }

    [Fact]
    public void Range_completes_after_the_chain_grain_reactivates_with_the_clock_set_back_an_hour()
    {
        GrainWorld world = Start();
        string range = world.Post(NewRangePost(1, 20));
        world.Deactivate(world.ChainGrain);
        world.Time.Set = TimeSpan.FromHours(-1);
        world.Add(Honest());
        world.Completes(range);
    }

    /// <summary>Only the reminder reactivates the grains.</summary>
    [Fact]
    public void Range_resumes_after_all_grains_are_deactivated()
    {
        GrainWorld world = Start(Honest());
        world.Post(NewRangePost(1, 3_000));
        world.Silo.Deactivate(static _ => true);
        world.Until(() => world.Store().Appended.Count == 3_000);
    }

    [Fact]
    public void Joined_silos_are_persisted_and_returned_to_silos_that_join_later()
    {
        GrainWorld world = Start();
        foreach (string silo in (string[])["a", "b", "a"]) world.Wait(world.ChainGrain.JoinSilo(silo));
        world.Restart();
        Assert.Equal(["a", "b", "c"], world.Wait(world.ChainGrain.JoinSilo("c")).PeerIds);
    }

    [Fact]
    public void Block_delayed_by_an_unresponsive_preferred_peer_is_fetched_from_another_without_a_penalty()
    {
        GrainWorld world = Start(Scenario.Bad("silent", PeerBehavior.Silent), Honest());

        RangeReport report = world.End(world.Post(NewRangePost(100, 100) with { PreferredPeer = "silent" }));

        Assert.Equal((RangeState.Complete, 2), (report.State, report.Requests));
        world.Pass(1);
        PeerReport silent = world.Peer("silent");
        Assert.Equal((0, 0L, 0.0, null), (silent.InFlight, silent.Timeouts, silent.Score, silent.RestingUntil));
    }

    [Fact]
    public void Stall_message_suggests_a_wrong_rollup_config_when_no_peer_serves_the_chain()
    {
        GrainWorld world = Start(Honest("a") with { Chains = [11] }, Honest("b") with { Chains = [11] });
        RangeReport report = world.Until(world.Post(NewRangePost(1, 20)), static r => r.IsStalled);
        Assert.EndsWith("check that rollup.json is for the right chain: its `l2_chain_id` is 10.", report.StallText);
    }
}
