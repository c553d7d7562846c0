using OpSync.Contracts.Ranges;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks that overlapping ranges fetch each height once and never wait for a stalled range.</summary>
public sealed class SharingTests
{
    public static TheoryData<RangePost[]> Overlapping => new(
        [NewRangePost(1, 400), NewRangePost(200, 600), NewRangePost(100, 500)],
        [NewRangePost(1, 600), NewRangePost(100, 600, Caller)],   // the same anchor, from different origins
        (RangePost[])[NewRangePost(100, 600, Caller), NewRangePost(1, 600)]);

    [Theory]
    [MemberData(nameof(Overlapping), DisableDiscoveryEnumeration = true)]
    public void Overlapping_ranges_fetch_each_height_once(RangePost[] posts)
    {
        GrainWorld world = Start();
        string[] ranges = [.. posts.Select(world.Post)];
        world.Add(Honest());
        world.Completes(ranges);

        world.Holds(1, 600);
        Assert.Equal(600, world.Requests);
        world.IsClean();
    }

    /// <summary>
    /// The last range waits for the other from height 200 up, and the rest is already stored. It sees the one stored run as two
    /// parts at different times.
    /// </summary>
    [Fact]
    public void Two_overlapping_ranges_do_not_refetch_blocks_that_are_already_stored()
    {
        GrainWorld world = Start(Honest());
        world.Store().Import(1, 400, Configured);
        world.Completes(world.Post(NewRangePost(200, 600)), world.Post(NewRangePost(100, 500)));
        Assert.Equal(200, world.Requests);
    }

    [Fact]
    public void Caller_range_completes_when_another_range_takes_over_its_heights_midway()
    {
        GrainWorld world = Start(Honest("lacking") with { Lacks = static n => n == 300 });
        string caller = world.Post(NewRangePost(1, 400, Caller));
        world.Until(caller, static r => r.InFlight > 0);
        string chain = world.Post(NewRangePost(1, 400));
        world.Until(chain, static r => r.Cursor == 300);

        world.Add(Honest());
        world.Completes(caller, chain);
        world.Holds(1, 400);
        world.Until(() => world.Budget.Used == 0);
    }

    [Fact]
    public void Range_with_its_own_anchor_does_not_wait_for_a_range_stalled_above_it()
    {
        GrainWorld world = Start(Honest("behind") with { HoldsTo = 300 });
        string owner = world.Post(NewRangePost(1, 400));
        world.Completes(world.Post(NewRangePost(100, 300)));

        Assert.Equal((RangeState.Running, 400UL), (world.Range(owner).State, world.Range(owner).Cursor));
        world.Add(Honest());
        world.Completes(owner);
        world.Holds(1, 400);
    }

    /// <summary>Handled sequentially, each would delay the range by the 20 s allowed for confirming an anchor.</summary>
    [Fact]
    public void Range_completes_within_30_s_alongside_40_overlapping_ranges_whose_anchors_no_peer_has()
    {
        GrainWorld world = Start(Honest());
        for (ulong fork = 10; fork < 50; fork++) world.Post(NewRangePost(1, 300, Configured, fork));
        world.Completes(world.Post(NewRangePost(1, 300)));
        Assert.InRange(world.Seconds(), 0, 30);
    }

    [Fact]
    public void Range_waiting_for_an_abandoned_branch_does_not_block_an_internal_range()
    {
        GrainWorld world = Start(Forked("sequencer"));
        world.Store().Import(311, 320, Signed);
        world.Until(world.Post(NewRangePost(290, 320)), static r => r.Stall == StallReason.HashMismatch);

        RangeReport own = world.End(
            world.Post(NewRangePost(290, 310, Signed, Other) with { Priority = 1, Purpose = "head/Chain" }));

        Assert.Equal((RangeState.Complete, 21UL), (own.State, own.Stored));
        world.NobodySuffers();
    }

    [Theory]
    [InlineData(RangeState.Paused)]
    [InlineData(RangeState.Cancelled)]
    public void Range_takes_over_from_a_paused_or_canceled_range(RangeState state)
    {
        GrainWorld world = Start(Honest());
        string owner = world.Post(NewRangePost(1, 300)), waiting = world.Post(NewRangePost(100, 300));
        world.Until(waiting, static r => r.Stall == StallReason.WaitingForOtherRange);

        bool isPause = state == RangeState.Paused;
        if (isPause) Assert.Equal(RangeCommandResult.Done, world.Wait(world.ChainGrain.PauseRange(owner, on: true)));
        else Assert.True(world.Wait(world.ChainGrain.CancelRange(owner)));

        world.Completes(waiting);
        world.Holds(100, 300);
        Assert.Equal((state, isPause), (world.Range(owner).State, world.ChainReport.RangeIds.Contains(owner)));
        world.Until(() => world.Budget.Used == 0);
    }

    [Fact]
    public void Range_that_waits_for_a_stalled_range_reports_that_stall_until_it_ends()
    {
        GrainWorld world = Start();
        string owner = world.Post(NewRangePost(1, 300));
        world.Post(NewRangePost(50, 300));
        string waiting = world.Post(NewRangePost(100, 300));
        string cause = world.Until(owner, static r => r.Stall == StallReason.NoPeers).StallText;

        string expected = $"Waiting for another range to fetch block 300. That download is stalled: {cause}";
        world.Until(waiting, r => r.StallText == expected);

        world.Add(Honest());
        world.Completes(waiting);
    }

    [Fact]
    public void Range_below_its_anchor_reports_the_heights_between_them_until_it_ends()
    {
        GrainWorld world = Start();
        world.Store().Import(281, 290, Configured);
        string id = world.Post(NewRangePost(1, 100) with { Anchor = Id(290) });

        RangeReport report = world.Until(id, static r => r.ToAnchor is not null);

        Assert.Equal(new AnchorLinkReport { First = 101, Last = 290, Stored = 10 }, report.ToAnchor);
        world.Add(Honest());
        Assert.Null(world.End(id).ToAnchor);
    }

    [Fact]
    public void No_range_waits_for_a_paused_range_that_failed_to_resume()
    {
        GrainWorld world = Start(Honest());
        string paused = world.Post(NewRangePost(1, 300));
        world.Wait(world.ChainGrain.PauseRange(paused, on: true));
        world.Disk.Unwritable.Add("chain");
        Assert.ThrowsAny<OrleansException>(() => world.Wait(world.ChainGrain.PauseRange(paused, on: false)));
        world.Disk.Unwritable.Clear();

        world.Completes(world.Post(NewRangePost(100, 300)));

        Assert.Equal(RangeState.Paused, world.Range(paused).State);
    }

    [Fact]
    public void Range_inherits_the_priority_of_an_urgent_range_that_waits_for_it()
    {
        GrainWorld world = Start();
        string backfill = world.Post(NewRangePost(1, 500)), urgent = world.Post(NewRangePost(400, 550) with { Priority = 7 });
        Assert.Equal((7, 7), (world.Range(urgent).Priority, world.Range(backfill).Priority));
        world.Wait(world.ChainGrain.CancelRange(urgent));
        Assert.Equal(0, world.Range(backfill).Priority);
    }

    /// <summary>The peer's rate limit is the bottleneck, and the large range has used up its burst.</summary>
    [Theory]
    [InlineData(100, -100, null, false)]
    [InlineData(1, 0, null, false)]
    [InlineData(1, 0, "head/Below", false)]
    [InlineData(100, -100, null, true)]
    public void Urgent_range_inside_a_large_one_takes_at_most_twice_its_time_alone(
        int urgent, int large, string? purpose, bool isRaisedLater)
    {
        RangePost inside = NewRangePost(101, 150) with { Priority = urgent };
        GrainWorld alone = StartWithRateLimit();
        alone.Pass(5);
        RangeReport reference = alone.End(alone.Post(inside));

        GrainWorld world = StartWithRateLimit();
        world.Post(NewRangePost(1, 4_900) with { Priority = large, Purpose = purpose });
        world.Pass(5);
        if (isRaisedLater) world.Post(inside with { Priority = large });
        RangeReport report = world.End(world.Post(inside));

        Assert.Equal(RangeState.Complete, report.State);
        Assert.InRange((report.Ended - report.Began)!.Value, TimeSpan.Zero, 2 * (reference.Ended - reference.Began)!.Value);

        static GrainWorld StartWithRateLimit() => new(new WorldPlan { Seed = 1, Chains = [Chain], Peers = [Honest()] });
    }

    [Fact]
    public void Large_range_does_not_fetch_the_heights_of_an_urgent_range_inside_it()
    {
        GrainWorld world = Start();
        string[] ranges = [world.Post(NewRangePost(1, 600)), world.Post(NewRangePost(101, 150) with { Priority = 5 })];
        world.Add(Honest());
        world.Completes(ranges);

        world.Holds(1, 600);
        Assert.Equal(600, world.Requests);
    }

    [Fact]
    public void Urgent_range_whose_anchor_no_peer_has_does_not_block_the_large_range_around_it()
    {
        GrainWorld world = Start();
        string large = world.Post(NewRangePost(1, 600));
        world.Post(NewRangePost(401, 450, Configured, Nobodys) with { Priority = 100 });
        world.Add(Honest());

        world.Completes(large);
        world.Holds(1, 600);
        Assert.InRange(world.Seconds(), 0, 15);
    }

    [Fact]
    public void Most_urgent_of_three_nested_ranges_waits_for_neither_of_the_others()
    {
        GrainWorld world = Start();
        world.Post(NewRangePost(1, 600));
        string urgent = world.Post(NewRangePost(101, 110) with { Priority = 9 });
        world.Post(NewRangePost(51, 300) with { Priority = 5 });
        world.Add(Honest("low") with { HoldsTo = 110 });

        world.Completes(urgent);
        Assert.InRange(world.Seconds(), 0, 1.5);   // before the first review would reorder stuck ranges
    }

    [Fact]
    public void Ranges_hit_by_store_errors_do_not_block_others_and_resume_later()
    {
        GrainWorld world = Start();
        string[] failing = [world.Post(NewRangePost(1, 10)), world.Post(NewRangePost(11, 20))];
        string other = world.Post(NewRangePost(101, 150));
        world.Store().Before = static (_, first) => _ = first < 50 ? throw new IOException("The store is unavailable.") : "";
        world.Restart();
        world.Add(Honest());

        world.Completes(other);

        world.Store().Before = static (_, _) => { };
        world.Completes(failing);
    }
}
