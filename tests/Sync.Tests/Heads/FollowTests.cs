using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;

namespace OpSync.Sync.Tests.Heads;

/// <summary>What becomes of the blocks that are heard and told, on a chain that is followed.</summary>
public sealed class FollowTests
{
    [Fact]
    public void Blocks_that_come_in_turn_need_no_look_and_no_peer()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 130; n++) At(world, n, () => world.Hear(world.Block(n)));
        Assert.Empty(world.Asked);
        Assert.Equal(
            (100UL, world.Block(130).Id, FollowState.Live), (
                world.Record.From, world.Record.ContiguousHead, world.Verdict.State));
    }

    [Fact]
    public void Missed_blocks_are_asked_for_once_with_the_hash_that_the_next_one_names()
    {
        FollowWorld world = new();
        At(world, 100, () => world.Hear(world.Block(100)));
        At(world, 105, () => world.Hear(world.Block(105)));
        At(world, 106, () => world.Hear(world.Block(106)));
        Gap gap = Assert.Single(world.Asked);
        Assert.Equal(new Gap(new BlockRange(101, 104), world.Block(104).Id.Hash, world.Block(100).Id), gap);
        world.FillAll();
        world.AssertWhole(100, world.Block(106).Id);
        Assert.Single(world.Asked);
    }

    [Fact]
    public void Offline_for_an_hour_and_back_is_behind_then_caught_up_or_live()
    {
        FollowWorld world = new();
        At(world, 100, () => world.Hear(world.Block(100)));
        world.IsOnline = false;
        At(world, 1_900, () => world.Tick());
        Assert.Equal(FollowState.Behind, world.Verdict.State);
        world.IsOnline = true;
        At(world, 1_900, () => world.Hear(world.Block(1_900)));
        Assert.Equal((FollowState.Behind, 1_799UL), (world.Verdict.State, world.Heads.Missing));
        world.FillAll();
        world.AssertWhole(100, world.Block(1_900).Id);
        At(world, 1_901, () => world.Hear(world.Block(1_901)));
        Assert.Equal(FollowState.Live, world.Verdict.State);
        Assert.Single(world.Asked);
    }

    [Fact]
    public void Chain_that_stands_still_is_caught_up_after_a_while()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.Hear(world.Block(n)));
        Assert.Equal(FollowState.Live, world.Verdict.State);
        At(world, 500, () => world.Tick());
        Assert.Equal(FollowState.CaughtUp, world.Verdict.State);
    }

    [Fact]
    public void Depth_says_how_far_back_the_chain_goes()
    {
        FollowWorld all = new(FollowOptions.All), some = new(depth: 30);
        foreach (FollowWorld world in (FollowWorld[])[all, some]) At(world, 100, () => world.Hear(world.Block(100)));
        Assert.Equal((1UL, 70UL), (all.Record.From, some.Record.From));
        all.FillAll();
        all.AssertWhole(1, all.Block(100).Id);

        // More is wanted after a restart: what is there is not asked for again.
        some.FillAll();
        some.Restart(FollowOptions.All);
        At(some, 101, () => some.Hear(some.Block(101)));
        Assert.Equal(1UL, some.Record.From);
        some.FillAll();
        some.AssertWhole(1, some.Block(101).Id);
        Assert.Equal(new BlockRange(1, 69), some.Asked[^1].Range);
    }

    [Fact]
    public void Two_blocks_of_one_height_are_decided_by_the_next_one()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 110; n++) At(world, n, () => world.Hear(world.Block(n)));
        world.Hear(world.Block(110, fork: 1, splitAt: 110));
        Assert.Equal(world.Block(110).Id, world.Record.ContiguousHead);
        At(world, 111, () => world.Hear(world.Block(111, fork: 1, splitAt: 110)));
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
    public void Fork_whose_blocks_were_not_heard_is_fetched_down_to_where_it_leaves(ulong depth)
    {
        FollowWorld world = new();
        for (ulong n = 1_000; n <= 2_000; n++) At(world, n, () => world.Hear(world.Block(n)));
        ulong split = 2_001 - depth;
        At(world, 2_001, () => world.Hear(world.Block(2_001, fork: 1, splitAt: split)));
        world.FillAll();
        world.AssertWhole(1_000, world.Block(2_001, 1, split).Id);
        Assert.Equal(split, world.Record.Reorgs.Min(static r => r.First));
    }

    [Fact]
    public void Trusted_source_moves_safe_and_finalized_and_they_become_anchors()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.Hear(world.Block(n)));
        world.Tell(world.Block(118), world.Block(110), world.Block(102));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
        Assert.Equal((TrustRank.Safe, TrustRank.Finalized), (world.RankAt(110), world.RankAt(102)));

        // A source that has just started is behind: finalized never goes back.
        world.Tell(world.Block(90), null, world.Block(80));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
        world.Tell(null, null, world.Block(102, fork: 3));
        Assert.Equal((120UL, 110UL, 102UL), Heads(world));
    }

    [Fact]
    public void Safe_block_of_another_fork_wins_over_signatures()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 120; n++) At(world, n, () => world.Hear(world.Block(n)));
        world.Tell(null, world.Block(115, fork: 1, splitAt: 113), null);
        world.FillAll();
        world.AssertWhole(100, world.Block(115, 1, 113).Id);
        Assert.Equal(world.Block(115, 1, 113).Id, world.Record.Safe?.Id);

        // The sequencer goes on from there.
        At(world, 121, () => world.Hear(world.Block(121, fork: 1, splitAt: 113)));
        world.FillAll();
        world.AssertWhole(100, world.Block(121, 1, 113).Id);
    }

    [Fact]
    public void Safe_head_that_came_over_a_gap_takes_the_fork_below_the_gap_with_it()
    {
        FollowWorld world = Forked(out L2BlockRef safe);
        world.FillAll();
        world.AssertWhole(100, safe.Id);
        Assert.Equal((safe.Id, safe.Id), (world.Record.ContiguousHead, world.Record.Unsafe?.Id));
    }

    [Fact]
    public void Safe_head_whose_fork_is_still_fetched_is_not_forgotten_by_a_restart()
    {
        FollowWorld world = Forked(out L2BlockRef safe);
        world.Restart();
        world.FillAll();
        world.AssertWhole(100, safe.Id);
    }

    [Fact]
    public void Late_news_of_a_block_that_has_given_way_since_does_not_count()
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 109; n++) At(world, n, () => world.Hear(world.Block(n)));
        L2BlockRef first = world.Block(110), second = world.Block(110, fork: 1, splitAt: 110);
        world.Append(first, TrustRank.Signed);
        At(world, 110, () => world.Hear(second));
        world.Hear(first, isStored: false);
        At(world, 111, () => world.Hear(world.Block(111)));
        world.AssertWhole(100, world.Record.ContiguousHead!.Value);
        Assert.Equal(world.Block(111).Id, world.Record.ContiguousHead);
    }

    [Fact]
    public void Block_too_high_for_its_time_is_no_head_whoever_signed_it()
    {
        FollowWorld world = new();
        At(world, 100, () => world.Hear(world.Block(100)));
        L2BlockRef high = world.Block(101) with { Id = new BlockId(1UL << 60, world.Block(7, fork: 9).Id.Hash) };
        At(world, 101, () => world.Hear(high, isStored: false));
        Assert.Equal((world.Block(100).Id, (1UL << 60, 101UL)), (world.Record.Unsafe?.Id, world.Heads.Impossible));
        Assert.Empty(world.Asked);
        Assert.Contains("check the genesis and block time", Advice(world.Spec), StringComparison.Ordinal);
        Assert.Contains("op-mainnet is outdated, pass --rollup", Advice(Networks.OpMainnet), StringComparison.Ordinal);
        At(world, 101, () => world.Hear(world.Block(101)));
        Assert.Equal((world.Block(101).Id, null), (world.Record.ContiguousHead, world.Heads.Impossible));

        string Advice(ChainSpec chain) =>
            FollowStatus.Evaluate(chain, world.Facts, world.Tracker, false, false, world.Now.AddMinutes(5)).Text;
    }

    /// <summary>An earlier process fetched the blocks of a branch that L1 has taken back since.</summary>
    [Theory]
    [InlineData(TrustRank.Signed, 0)]
    [InlineData(TrustRank.Configured, 0)]
    [InlineData(TrustRank.Configured, 10)]
    [InlineData(TrustRank.Signed, ulong.MaxValue)]
    public void Blocks_that_were_stored_before_the_chain_was_followed_belong_to_it(TrustRank rank, ulong depth)
    {
        FollowWorld world = new(depth);
        for (ulong n = 40; n > 0; n--) world.Append(world.Block(n), rank);
        for (ulong n = 41; n <= 44; n++) At(world, n, () => world.Hear(world.Block(n, fork: 1, splitAt: 21)));
        world.FillAll();
        world.FillAll();
        world.AssertWhole(1, world.Block(44, 1, 21).Id);
        Assert.Empty(world.Open);
    }

    [Fact]
    public void Blocks_that_nobody_has_are_told_and_the_tip_goes_on()
    {
        FollowWorld world = new();
        for (ulong n = 40; n > 0; n--) world.Append(world.Block(n), TrustRank.Signed);
        for (ulong n = 41; n <= 60; n++) At(world, n, () => world.Hear(world.Block(n, fork: 1, splitAt: 21)));
        for (ulong n = 61; n <= 70; n++) At(world, n, () => world.Tick());
        Assert.Equal(world.Block(60, 1, 21).Id, world.Record.ContiguousHead);
        Assert.Equal(world.Block(40, 1, 21).Id, world.Facts.Broken);
        Assert.Equal((TrustRank.Signed, TrustRank.Signed), (world.RankAt(39), world.RankAt(41)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Whatever_is_lost_repeated_or_reordered_the_signed_chain_is_whole_in_the_end(int seed)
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
            else if (fate > 1) world.Hear(tip, isStored: fate != 2);
            if (late.Count > 0 && random.Next(5) == 0)
            {
                world.Hear(late[^1]);
                late.RemoveAt(late.Count - 1);
            }

            if (random.Next(20) == 0) world.FillAll();
            if (random.Next(50) == 0) world.Restart(seed % 3 == 0 ? FollowOptions.All : 0);
            Assert.True((world.Record.ContiguousHead?.Number ?? 0) <= (world.Record.Unsafe?.Id.Number ?? 0));
        }

        world.Hear(tip = Member(world, head + 13, fork, splitAt));
        world.FillAll();
        world.AssertWhole(world.Record.From!.Value, tip.Id);
        Assert.Equal(tip.Id, world.Record.ContiguousHead);
    }

    /// <summary>The source's safe head is on another fork than what is stored and safe so far, and above it.</summary>
    private static FollowWorld Forked(out L2BlockRef safe)
    {
        FollowWorld world = new();
        for (ulong n = 100; n <= 110; n++) At(world, n, () => world.Hear(world.Block(n)));
        world.Tell(null, world.Block(108), null);
        L2BlockRef told = safe = world.Block(120, fork: 1, splitAt: 105);
        At(world, 120, () => world.Tell(told, told, null));
        return world;
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 60)];

    /// <summary>Each fork splits off fork 0, so that the chains before a split stay simple.</summary>
    private static L2BlockRef Member(FollowWorld world, ulong number, ulong fork, ulong splitAt) =>
        world.Block(number, fork, splitAt);

    private static (ulong?, ulong?, ulong?) Heads(FollowWorld world) =>
        (world.Record.Unsafe?.Id.Number, world.Record.Safe?.Id.Number,
            world.Record.Finalized?.Id.Number);

    private static void At(FollowWorld world, ulong number, Action act) => world.At(number, act);
}
