using OpSync.Contracts.Ranges;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>An operator's wrong anchor is refused, or can be withdrawn with everything that it has caused.</summary>
public sealed class AnchorWithdrawalTests
{
    private static readonly RangePost ToHead = new(301, RangePost.ToHead, null, None, null, 0) { Caller = "team" };

    [Fact]
    public void Anchor_at_a_height_that_cannot_exist_is_refused_with_the_same_reason_as_a_range()
    {
        const ulong height = 1_000_000_000_000;
        GrainWorld world = Start();

        AnchorPostResult posted = world.Anchor(height, Configured);

        Assert.False(posted.Accepted);
        Assert.Equal(world.Offer(NewRangePost(height, height)).Refusal, posted.HeightProblem);
        Assert.Empty(world.ChainReport.Anchors);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Range_to_the_head_that_stalled_on_an_anchor_completes_after_its_withdrawal(bool crashes)
    {
        GrainWorld world = Start(Honest() with { HoldsTo = 400 });
        world.Store().Import(400, 400, Signed);
        world.Anchor(9_999, Configured, Nobodys);
        string id = world.Post(ToHead);
        world.Until(id, static r => r.Stall == StallReason.NobodyHasHeight);

        Assert.Equal(AnchorWithdrawalResult.Withdrawn, Withdraw(world, 9_999));
        if (crashes) world.Restart();

        RangeReport end = world.End(id);
        Assert.Equal((RangeState.Complete, 400UL), (end.State, end.Last));
        world.Holds(301, 400, Signed);
        Assert.Empty(world.ChainReport.Anchors);
        Assert.Equal(AnchorWithdrawalResult.NotFound, Withdraw(world, 9_999));
        world.NobodySuffers();
    }

    [Fact]
    public void Range_with_a_last_height_gets_another_anchor_and_one_that_names_the_withdrawn_anchor_ends()
    {
        GrainWorld world = Start(Honest() with { HoldsTo = 400 });
        world.Store().Import(400, 400, Signed);
        world.Anchor(500, Configured, Nobodys);
        string selected = world.Post(ToHead with { Last = 350 });
        string named = world.Post(NewRangePost(301, 500, Caller, Nobodys) with { Caller = "team" });
        world.Pass(10);

        Withdraw(world, 500);

        world.Completes(selected);
        Assert.Equal(350UL, world.Range(selected).Last);
        RangeReport ended = world.End(named);
        Assert.Equal(RangeState.AnchorMismatch, ended.State);
        Assert.Contains("withdrawn", ended.StallText, StringComparison.Ordinal);
        Assert.True(Assert.Single(world.Until(() => world.ChainReport.FailedRanges, static f => f is not [])).IsMistake);
    }

    [Fact]
    public void Withdrawal_restores_the_former_ranks_and_lowers_no_finalized_or_safe_one()
    {
        GrainWorld world = Start();
        world.Store().Import(1, 10, Finalized);
        world.Store().Import(11, 20, Signed);
        world.Store().Import(21, 30, Caller);
        world.Anchor(30, Configured);
        world.Wait(world.ChainGrain.MoveHead(new Anchor(Id(15), Safe)));
        world.Pass(10);
        Assert.Equal([Finalized, Safe, Configured, Configured], RanksAt(world, 10, 15, 16, 30));

        Withdraw(world, 30);
        world.Pass(10);

        Assert.Equal([Finalized, Safe, Signed, Signed, Caller, Caller], RanksAt(world, 10, 15, 16, 20, 21, 30));
    }

    [Fact]
    public void Branch_that_the_anchor_made_canonical_is_no_longer_served_but_the_common_ancestors_are()
    {
        GrainWorld world = Start(Forked());
        world.Store().Import(200, 360, Signed);
        world.Anchor(350, Configured, Other);
        world.Completes(world.Post(ToHead with { First = 290, Last = 350 }));
        world.Holds(Common + 1, 350, Configured, Other);

        Withdraw(world, 350);
        world.Pass(10);

        Assert.Equal([Signed, Signed, Caller, Caller], RanksAt(world, 200, Common, Common + 1, 350));
    }

    [Fact]
    public void Hash_that_was_corrected_in_the_configuration_takes_the_place_of_the_withdrawn_one()
    {
        GrainWorld world = Start();
        world.Anchor(500, Configured, Nobodys);
        world.ConfiguredAnchors = [Id(500)];
        Assert.False(world.Anchor(500, Configured).Accepted);

        Withdraw(world, 500);

        Assert.Equal([new Anchor(Id(500), Configured)], world.ChainReport.Anchors);
    }

    [Fact]
    public void Blocks_that_a_signed_child_has_verified_since_stay_visible()
    {
        GrainWorld world = StartWithAnchors(30);
        world.Store().Import(31, 31, Signed);

        Withdraw(world, 30);
        world.Pass(10);

        Assert.Equal([Signed, Signed], RanksAt(world, 1, 30));
    }

    [Fact]
    public void Finalized_anchor_is_withdrawn_but_its_blocks_stay_finalized()
    {
        GrainWorld world = Start();
        world.Store().Import(1, 30, Signed);
        world.Anchor(30, Finalized);
        world.Pass(10);

        Assert.Equal(AnchorWithdrawalResult.Withdrawn, Withdraw(world, 30));
        world.Pass(10);

        world.Holds(1, 30, Finalized);
    }

    [Theory]
    [InlineData(20UL, 30UL, 20UL)]
    [InlineData(20UL, 30UL, 30UL)]
    [InlineData(30UL, 20UL, 20UL)]
    [InlineData(30UL, 20UL, 30UL)]
    public void Blocks_of_two_anchors_keep_their_rank_until_both_are_withdrawn(ulong earlier, ulong later, ulong withdrawn)
    {
        GrainWorld world = StartWithAnchors(earlier, later);
        ulong other = earlier + later - withdrawn;

        Withdraw(world, withdrawn);
        world.Pass(10);
        world.Holds(1, other);
        Assert.Equal([other == 30 ? Configured : Caller], RanksAt(world, 21));

        Withdraw(world, other);
        world.Pass(10);
        Assert.Equal([Caller, Caller, Caller], RanksAt(world, 1, 20, 30));
    }

    [Fact]
    public void Withdrawal_whose_store_fails_is_completed_after_a_restart()
    {
        GrainWorld world = StartWithAnchors(30);
        world.Store().Before = static (call, _) =>
        {
            if (call == nameof(SimStore.LowerRankAsync)) throw new IOException("The store is down.");
        };
        Assert.Equal(AnchorWithdrawalResult.Withdrawn, Withdraw(world, 30));
        Assert.Equal(AnchorWithdrawalResult.Withdrawn, Withdraw(world, 30));

        world.Restart();
        world.Store().Before = static (_, _) => { };
        world.Pass(10);

        Assert.Equal([Caller, Caller], RanksAt(world, 1, 30));
    }

    [Fact]
    public void Running_range_leaves_no_block_with_the_rank_of_its_withdrawn_anchor()
    {
        GrainWorld world = new(Plan with { Peers = [Honest()], PeerOptions = new() { Rate = 5, Burst = 5, LearnsRate = false } });
        world.Anchor(600, Configured);
        string id = world.Post(ToHead);
        world.Until(id, static r => r.Stored > 10);

        Withdraw(world, 600);

        Assert.Equal(RangeState.AnchorMismatch, world.End(id).State);
        world.Pass(10);
        Assert.All(world.Store().Appended, number => Assert.Equal(Caller, world.Store().At(number)?.Rank));
    }

    [Fact]
    public void Head_of_the_trusted_source_and_anchor_in_the_configuration_are_not_withdrawn()
    {
        GrainWorld world = StartWithAnchors(30);
        world.ConfiguredAnchors = [Id(30)];
        world.Wait(world.ChainGrain.MoveHead(new Anchor(Id(15), Safe)));

        Assert.Equal(AnchorWithdrawalResult.SourceHead, Withdraw(world, 15));
        Assert.Equal(AnchorWithdrawalResult.Configured, Withdraw(world, 30));
        Assert.Equal(2, world.ChainReport.Anchors.Length);
    }

    /// <summary>A caller has stored the blocks 1 to 30, and the anchors have raised their rank.</summary>
    private static GrainWorld StartWithAnchors(params ulong[] numbers)
    {
        GrainWorld world = Start();
        world.Store().Import(1, 30, Caller);
        foreach (ulong number in numbers)
        {
            world.Anchor(number, Configured);
            world.Pass(10);
            world.Holds(1, number);
        }

        return world;
    }

    private static AnchorWithdrawalResult Withdraw(GrainWorld world, ulong number) =>
        world.Wait(world.Grains.GetChainStore(Scenario.ChainId).WithdrawAnchor(number));

    private static TrustRank[] RanksAt(GrainWorld world, params ulong[] numbers) =>
        Array.ConvertAll(numbers, number => world.Store().At(number)!.Value.Rank);
}
