using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Tests how a followed chain handles gossiped blocks and source reports.</summary>
public sealed class FollowTests
{
    [Fact]
    public void Consecutive_blocks_need_no_backfill()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 130; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        Assert.Empty(world.Asked);
        Assert.Equal(
            (100UL, world.Block(130).Id, FollowState.Live), (
                world.Record.From, world.Heads.ContiguousHead, world.Verdict.State));
    }

    [Fact]
    public void Gossip_gap_causes_one_backfill_anchored_at_the_parent_hash_of_the_next_block()
    {
        FollowWorld world = new();
        At(world, 100, () => world.ReceiveGossip(world.Block(100)));
        At(world, 105, () => world.ReceiveGossip(world.Block(105)));
        At(world, 106, () => world.ReceiveGossip(world.Block(106)));
        Gap gap = Assert.Single(world.Asked);
        Assert.Equal(new Gap(new BlockRange(101, 104), world.Block(104).Id.Hash, world.Block(100).Id), gap);
        world.FillAll();
        world.AssertWhole(100, world.Block(106).Id);
        Assert.Single(world.Asked);
    }

    [Fact]
    public void Chain_is_behind_after_an_hour_offline_and_live_again_after_the_backfill()
    {
        FollowWorld world = new();
        At(world, 100, () => world.ReceiveGossip(world.Block(100)));
        world.IsOnline = false;
        At(world, 1_900, () => world.Tick());
        Assert.Equal(FollowState.Behind, world.Verdict.State);
        world.IsOnline = true;
        At(world, 1_900, () => world.ReceiveGossip(world.Block(1_900)));
        Assert.Equal((FollowState.Behind, 1_799UL), (world.Verdict.State, world.Heads.Missing));
        world.FillAll();
        world.AssertWhole(100, world.Block(1_900).Id);
        At(world, 1_901, () => world.ReceiveGossip(world.Block(1_901)));
        Assert.Equal(FollowState.Live, world.Verdict.State);
        Assert.Single(world.Asked);
    }

    [Fact]
    public void Stalled_chain_is_reported_as_caught_up_after_a_while()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        Assert.Equal(FollowState.Live, world.Verdict.State);
        At(world, 500, () => world.Tick());
        Assert.Equal(FollowState.CaughtUp, world.Verdict.State);
    }

    [Fact]
    public void Depth_sets_the_lowest_backfilled_height()
    {
        FollowWorld all = new(FollowOptions.All), some = new(depth: 30);
        foreach (FollowWorld world in (FollowWorld[])[all, some]) At(world, 100, () => world.ReceiveGossip(world.Block(100)));
        Assert.Equal((1UL, 70UL), (all.Record.From, some.Record.From));
        all.FillAll();
        all.AssertWhole(1, all.Block(100).Id);

        // The depth is increased across a restart. Stored blocks are not requested again.
        some.FillAll();
        some.Restart(FollowOptions.All);
        At(some, 101, () => some.ReceiveGossip(some.Block(101)));
        Assert.Equal(1UL, some.Record.From);
        some.FillAll();
        some.AssertWhole(1, some.Block(101).Id);
        Assert.Equal(new BlockRange(1, 69), some.Asked[^1].Range);
    }

    [Fact]
    public void Child_block_decides_between_two_blocks_at_one_height()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 110; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        world.ReceiveGossip(world.Block(110, fork: 1, splitAt: 110));
        Assert.Equal(world.Block(110).Id, world.Heads.ContiguousHead);
        At(world, 111, () => world.ReceiveGossip(world.Block(111, fork: 1, splitAt: 110)));
        world.AssertWhole(100, world.Block(111, 1, 110).Id);
        Reorg change = Assert.Single(world.Record.Reorgs);
        Assert.Equal(
            (1L, 110UL, world.Block(110).Id, world.Block(111, 1, 110).Id), (
                change.Sequence, change.First, change.Left, change.Taken));
        Assert.Empty(world.Asked);
    }

    [Theory]
    [InlineData(3UL)]
    [InlineData(700UL)]
    public void Branch_missed_by_gossip_is_fetched_down_to_the_common_ancestor(ulong depth)
    {
        FollowWorld world = new();
        for (ulong n = 1_000; n <= 2_000; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        ulong split = 2_001 - depth;
        At(world, 2_001, () => world.ReceiveGossip(world.Block(2_001, fork: 1, splitAt: split)));
        world.FillAll();
        world.AssertWhole(1_000, world.Block(2_001, 1, split).Id);
        Assert.Equal(split, world.Record.Reorgs.Min(static r => r.First));
    }

    [Fact]
    public void Trusted_source_sets_safe_and_finalized_and_a_lower_or_conflicting_report_is_ignored()
    {
        FollowWorld world = new(finality: FinalityMode.Source);
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        world.ReportHeads(world.Block(118), world.Block(110), world.Block(102));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
        Assert.Equal((TrustRank.Safe, TrustRank.Finalized), (world.RankAt(110), world.RankAt(102)));

        // A source that has just started is behind, but the finalized head never moves back.
        world.ReportHeads(world.Block(90), null, world.Block(80));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
        world.ReportHeads(null, null, world.Block(102, fork: 3));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
    }

    [Fact]
    public void Safe_block_on_another_branch_overrides_signed_blocks()
    {
        FollowWorld world = new(finality: FinalityMode.Source);
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        world.ReportHeads(null, world.Block(115, fork: 1, splitAt: 113), null);
        world.FillAll();
        world.AssertWhole(100, world.Block(115, 1, 113).Id);
        Assert.Equal(world.Block(115, 1, 113).Id, world.Heads.Safe?.Id);

        // The sequencer continues on that branch.
        At(world, 121, () => world.ReceiveGossip(world.Block(121, fork: 1, splitAt: 113)));
        world.FillAll();
        world.AssertWhole(100, world.Block(121, 1, 113).Id);
    }

    [Fact]
    public void Safe_head_above_a_gap_also_reorgs_the_blocks_below_the_gap()
    {
        FollowWorld world = Forked(out L2BlockRef safe);
        world.FillAll();
        world.AssertWhole(100, safe.Id);
        Assert.Equal((safe.Id, safe.Id), (world.Heads.ContiguousHead, world.Heads.Unsafe?.Id));
    }

    [Fact]
    public void Safe_head_whose_branch_is_still_being_fetched_survives_a_restart()
    {
        FollowWorld world = Forked(out L2BlockRef safe);
        world.Restart();
        world.FillAll();
        world.AssertWhole(100, safe.Id);
    }

    [Fact]
    public void Chain_follows_the_child_of_a_block_whose_notification_arrived_after_a_sibling()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 109; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        L2BlockRef first = world.Block(110), second = world.Block(110, fork: 1, splitAt: 110);
        world.Append(first, TrustRank.Signed);
        At(world, 110, () => world.ReceiveGossip(second));
        world.ReceiveGossip(first, isStored: false);
        At(world, 111, () => world.ReceiveGossip(world.Block(111)));
        world.AssertWhole(100, world.Heads.ContiguousHead!.Value);
        Assert.Equal(world.Block(111).Id, world.Heads.ContiguousHead);
    }

    [Fact]
    public void Signed_block_too_high_for_its_timestamp_does_not_become_the_head()
    {
        FollowWorld world = new();
        At(world, 100, () => world.ReceiveGossip(world.Block(100)));
        L2BlockRef high = world.Block(101) with { Id = new BlockId(1UL << 60, world.Block(7, fork: 9).Id.Hash) };
        At(world, 101, () => world.ReceiveGossip(high, isStored: false));
        Assert.Equal((world.Block(100).Id, (1UL << 60, 101UL)), (world.Heads.Unsafe?.Id, world.Heads.Impossible));
        Assert.Empty(world.Asked);
        Assert.Contains("check the genesis and block time", Advice(world.Spec), StringComparison.Ordinal);
        Assert.Contains("op-mainnet is outdated, pass --rollup", Advice(Networks.OpMainnet), StringComparison.Ordinal);
        At(world, 101, () => world.ReceiveGossip(world.Block(101)));
        Assert.Equal((world.Block(101).Id, null), (world.Heads.ContiguousHead, world.Heads.Impossible));

        string Advice(ChainSpec chain) =>
            FollowStatus.Evaluate(chain, world.Heads, world.Tracker, false, false, world.Now.AddMinutes(5)).Text;
    }

    /// <summary>An earlier process fetched a branch that an L1 reorg has since invalidated.</summary>
    [Theory]
    [InlineData(TrustRank.Signed, 0)]
    [InlineData(TrustRank.Configured, 0)]
    [InlineData(TrustRank.Configured, 10)]
    [InlineData(TrustRank.Signed, ulong.MaxValue)]
    public void Blocks_stored_before_following_started_are_reorged_like_any_other(TrustRank rank, ulong depth)
    {
        FollowWorld world = new(depth);
        for (ulong n = 40; n > 0; n--) world.Append(world.Block(n), rank);
        for (ulong n = 41; n <= 44; n++) At(world, n, () => world.ReceiveGossip(world.Block(n, fork: 1, splitAt: 21)));
        world.FillAll();
        world.FillAll();
        world.AssertWhole(1, world.Block(44, 1, 21).Id);
        Assert.Empty(world.Open);
    }

    [Fact]
    public void Unfetched_ancestor_of_a_new_branch_is_reported_while_the_head_keeps_advancing()
    {
        FollowWorld world = new();
        for (ulong n = 40; n > 0; n--) world.Append(world.Block(n), TrustRank.Signed);
        for (ulong n = 41; n <= 60; n++) At(world, n, () => world.ReceiveGossip(world.Block(n, fork: 1, splitAt: 21)));
        for (ulong n = 61; n <= 70; n++) At(world, n, () => world.Tick());
        Assert.Equal(world.Block(60, 1, 21).Id, world.Heads.ContiguousHead);
        Assert.Equal(world.Block(40, 1, 21).Id, world.Open.Single(static g => g.Purpose == GapPurpose.Branch && !g.IsClaim).Top);
        Assert.Equal((TrustRank.Signed, TrustRank.Signed), (world.RankAt(39), world.RankAt(41)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Signed_chain_ends_up_contiguous_despite_loss_duplication_and_reordering(int seed)
    {
        Random random = new(seed);
        FollowWorld world = new(depth: seed % 3 == 0 ? FollowOptions.All : 0);
        ulong fork = 0, splitAt = 0, head = 50;
        List<L2BlockRef> late = [];
        L2BlockRef tip = world.Block(head);
        for (int step = 0; step < 400; step++)
        {
            if (random.Next(40) == 0)
                (fork, splitAt, head) = (fork + 1, head - (ulong)random.Next(12), head - (ulong)random.Next(3));
            head++;
            tip = Member(world, head, fork, splitAt);
            world.Now = DateTimeOffset.FromUnixTimeSeconds((long)world.Spec.TimestampOf(head));
            int fate = random.Next(10);
            if (fate == 0) late.Add(tip);
            else if (fate > 1) world.ReceiveGossip(tip, isStored: fate != 2);
            if (late.Count > 0 && random.Next(5) == 0)
            {
                world.ReceiveGossip(late[^1]);
                late.RemoveAt(late.Count - 1);
            }

            if (random.Next(20) == 0) world.FillAll();
            if (random.Next(50) == 0) world.Restart(seed % 3 == 0 ? FollowOptions.All : 0);
            Assert.True((world.Heads.ContiguousHead?.Number ?? 0) <= (world.Heads.Unsafe?.Id.Number ?? 0));
        }

        world.ReceiveGossip(tip = Member(world, head + 13, fork, splitAt));
        world.FillAll();
        world.AssertWhole(world.Record.From!.Value, tip.Id);
        Assert.Equal(tip.Id, world.Heads.ContiguousHead);
    }

    /// <summary>
    /// Creates a simulation in which the source's safe head is above the stored blocks and on a different branch from the
    /// previous safe head.
    /// </summary>
    private static FollowWorld Forked(out L2BlockRef safe)
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 110; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        world.ReportHeads(null, world.Block(108), null);
        L2BlockRef reported = safe = world.Block(120, fork: 1, splitAt: 105);
        At(world, 120, () => world.ReportHeads(reported, reported, null));
        return world;
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 60)];

    /// <summary>Every branch forks from branch 0, which keeps the history before a fork point simple.</summary>
    private static L2BlockRef Member(FollowWorld world, ulong number, ulong fork, ulong splitAt) =>
        world.Block(number, fork, splitAt);

    private static (ulong?, ulong?, ulong?) Heads(FollowWorld world) =>
        (world.Heads.Unsafe?.Id.Number, world.Heads.Safe?.Id.Number,
            world.Heads.Finalized?.Id.Number);

    private static void At(FollowWorld world, ulong number, Action act) => world.At(number, act);
}
