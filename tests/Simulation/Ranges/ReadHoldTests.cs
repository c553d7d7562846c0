using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks that a completed range's blocks outlast automatic pruning until its deadline, and no longer.</summary>
public sealed class ReadHoldTests
{
    private readonly GrainWorld _world = PrunedWorld.Start();

    [Fact]
    public void Completed_range_is_readable_for_30_minutes_despite_a_restart_and_then_reports_that_it_was_pruned()
    {
        RangeReport range = Fetch(101, 200);
        Assert.Equal(range.Ended + TimeSpan.FromMinutes(30), range.ReadableUntil);

        _world.Pass(600);
        _world.Restart();
        _world.RunOn(range.ReadableUntil!.Value - _world.Now);
        _world.Holds(101, 200);

        _world.Pass(65);
        RangeReport pruned = _world.Range(range.RangeId);
        Assert.Equal((RangeState.Complete, "pruned", 0UL), (pruned.State, pruned.StatusLabel, pruned.Stored));
        Assert.Equal(0UL, _world.CountStored(range));
    }

    [Fact]
    public void Blocks_below_a_completed_range_are_pruned_immediately()
    {
        _world.Store().Import(1, 100, TrustRank.Signed);
        Fetch(101, 200);
        _world.Pass(65);

        Assert.Null(_world.Store().At(100));
        _world.Holds(101, 200);
    }

    [Fact]
    public void Ranges_that_complete_every_20_s_delay_pruning_by_at_most_an_hour_and_each_keeps_its_deadline()
    {
        List<RangeReport> ranges = [Fetch(101, 110)];
        List<DateTimeOffset> prunings = [_world.Now];
        _world.Store().Before = (method, below) =>
        {
            if (method != "PruneBelowAsync") return;
            Assert.Equal(PrunedWorld.Kept, below);
            Assert.All(ranges, r => Assert.True(r.ReadableUntil <= _world.Now));
            prunings.Add(_world.Now);
        };

        while (prunings.Count < 3)
        {
            _world.Pass(20);
            string id = _world.Post(NewRangePost(101, 110));
            if (_world.Range(id).Stall == StallReason.WaitingForPruning) _world.Pass(240);
            ranges.Add(_world.End(id));
            Assert.InRange(_world.Now - prunings[^1], TimeSpan.Zero, TimeSpan.FromHours(1));
        }

        Assert.All(ranges, static r => Assert.True(r.ReadableUntil - r.Ended >= TimeSpan.FromMinutes(2)));
        _world.Holds(101, 110);
    }

    /// <summary>Without the wait, it would find its blocks in the store and complete just before they are deleted.</summary>
    [Fact]
    public void Range_posted_during_a_long_deletion_waits_and_fetches_its_blocks_afterward()
    {
        _world.Store().Import(101, 200, TrustRank.Configured);
        _world.Store().PruningDelay = () => Task.Delay(TimeSpan.FromMinutes(10), _world.Time);
        _world.Pass(65);

        string old = _world.Post(NewRangePost(101, 200));
        _world.Completes(_world.Post(NewRangePost(PrunedWorld.Kept, PrunedWorld.Kept + 10)));
        _world.Pass(500);
        Assert.Equal(StallReason.WaitingForPruning, _world.Range(old).Stall);

        _world.Completes(old);
        _world.Pass(900);
        _world.Holds(101, 200);
    }

    [Fact]
    public void Range_stops_waiting_for_a_pruner_that_no_longer_calls()
    {
        IChainGrain holds = _world.ChainGrain;
        Assert.Equal(500UL, _world.Wait(holds.ReservePruning(new BlockRange(1, 499))));
        string id = _world.Post(NewRangePost(101, 110));
        Assert.Equal(StallReason.WaitingForPruning, _world.Range(id).Stall);

        _world.Completes(id);
    }

    [Fact]
    public void Hold_of_the_first_of_100_completed_ranges_is_not_evicted()
    {
        Fetch(1, 1);
        for (ulong number = 101; number < 200; number++) Fetch(number, number);
        _world.Pass(65);

        _world.Holds(1, 1);
    }

    [Fact]
    public void Hold_of_an_old_range_expires_although_many_ranges_at_the_tip_keep_completing()
    {
        Fetch(101, 110);
        for (ulong number = 5_001; number <= 5_100; number++)
        {
            Fetch(number, number);
            _world.Pass(20);
        }

        Assert.Null(_world.Store().At(101));
    }

    [Fact]
    public void Range_that_is_open_past_the_limit_blocks_no_new_range_and_is_readable_for_30_minutes_but_not_another_hour()
    {
        string open = _world.Post(NewRangePost(1, 50));
        _world.Wait(_world.ChainGrain.PauseRange(open, on: true));
        for (int i = 0; i < 4; i++)
        {
            RangeReport small = Fetch(101, 110);
            Assert.Equal(small.Ended + TimeSpan.FromMinutes(30), small.ReadableUntil);
            _world.Pass(1_200);
        }

        RangeReport range = Resume(open);
        Assert.Equal(range.Ended + TimeSpan.FromMinutes(30), range.ReadableUntil);
        _world.Pass(1_200);
        Assert.Equal(range.ReadableUntil, Fetch(1, 5).ReadableUntil);
        _world.Restart();
        _world.RunOn(range.ReadableUntil!.Value - _world.Now);
        _world.Holds(1, 50);

        _world.Pass(65);
        Assert.Null(_world.Store().At(101));
    }

    /// <summary>The other caller's blocks are lower, and it has delayed pruning for 50 minutes when the range begins.</summary>
    [Fact]
    public void Range_that_takes_an_hour_is_readable_for_30_minutes_although_a_caller_fetches_old_blocks_every_25()
    {
        string? open = null;
        for (int i = 0; i < 5; i++)
        {
            Fetch(1, 5);
            if (i == 2) open = PostPaused(101, 200);
            _world.Pass(i == 4 ? 600 : 1_500);
        }

        RangeReport range = Resume(open!);

        Assert.Equal(range.Ended + TimeSpan.FromMinutes(30), range.ReadableUntil);
        _world.RunOn(range.ReadableUntil!.Value - _world.Now);
        _world.Holds(101, 200);
    }

    [Fact]
    public void Consecutive_ranges_that_each_take_40_minutes_do_not_stop_pruning()
    {
        Fetch(101, 110);
        ulong last = 0;
        while (_world.Store().At(101) is not null)
        {
            Assert.InRange(_world.Elapsed, TimeSpan.Zero, TimeSpan.FromHours(3));
            string open = PostPaused(1, last += 10);
            _world.Pass(2_400);
            Resume(open);
            _world.Pass(10);
        }
    }

    [Fact]
    public void Blocks_below_a_paused_range_are_pruned_although_ranges_keep_completing_past_the_limit()
    {
        _world.Wait(_world.ChainGrain.PauseRange(_world.Post(NewRangePost(501, 550)), on: true));
        Fetch(101, 200);
        while (_world.Store().At(200) is not null)
        {
            Assert.InRange(_world.Elapsed, TimeSpan.Zero, TimeSpan.FromMinutes(65));
            _world.Post(NewRangePost(101, 110));
            Fetch(5_001, 5_001);
            _world.Pass(20);
        }

        // The limit has passed, and the paused range still prevents complete pruning.
        Fetch(101, 200);
        for (int i = 0; i < 15; i++)
        {
            _world.Post(NewRangePost(101, 110));
            Fetch(5_001, 5_001);
            _world.Pass(20);
        }

        Assert.Null(_world.Store().At(200));
        Assert.Equal(RangeState.Complete, Fetch(101, 110).State);
    }

    [Fact]
    public void Range_at_the_tip_is_readable_for_30_minutes_while_old_ranges_delay_pruning()
    {
        _world.Wait(_world.ChainGrain.PauseRange(_world.Post(NewRangePost(1, 50)), on: true));
        for (int i = 0; i < 4; i++)
        {
            Fetch(101, 110);
            _world.Pass(1_200);

            RangeReport tip = Fetch(6_001, 6_001 + (ulong)i);
            Assert.Equal(tip.Ended + TimeSpan.FromMinutes(30), tip.ReadableUntil);
        }
    }

    [Fact]
    public void Hold_that_began_while_the_clock_was_a_day_ahead_ends_after_30_minutes()
    {
        _world.Time.Set = TimeSpan.FromDays(1);
        Fetch(101, 110);
        _world.Pass(65);
        _world.Time.Set = TimeSpan.Zero;
        _world.Pass(33 * 60);

        Assert.Null(_world.Store().At(101));
    }

    [Fact]
    public void Manual_pruning_deletes_the_blocks_of_a_completed_range_without_force()
    {
        RangeReport range = Fetch(101, 200);
        _world.Pass(5);

        Assert.Equal(new PrunePostResult(40, null), _world.Wait(_world.Pruner.Prune(141, force: false)));

        Assert.Equal(60UL, _world.Until(range.RangeId, static r => r.IsPruned).Stored);
    }

    [Fact]
    public void Full_disk_prunes_the_blocks_of_a_completed_range_before_its_deadline()
    {
        RangeReport range = Fetch(101, 200);
        _world.Store().Problem = "No room.";
        _world.Pass(65);

        Assert.True(_world.Range(range.RangeId).IsPruned);
    }

    private string PostPaused(ulong first, ulong last)
    {
        string id = _world.Post(NewRangePost(first, last));
        _world.Wait(_world.ChainGrain.PauseRange(id, on: true));
        return id;
    }

    private RangeReport Resume(string id)
    {
        _world.Wait(_world.ChainGrain.PauseRange(id, on: false));
        return _world.End(id);
    }

    private RangeReport Fetch(ulong first, ulong last) => _world.End(_world.Post(NewRangePost(first, last)));
}
