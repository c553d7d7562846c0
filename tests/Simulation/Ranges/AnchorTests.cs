using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Tests how anchors affect stored blocks, and how ranges with invalid anchors end.</summary>
public sealed class AnchorTests
{
    /// <summary>The chain has a configured anchor at that height.</summary>
    [Theory]
    [InlineData(None, false, false)]
    [InlineData(Caller, false, false)]
    [InlineData((TrustRank)99, false, false)]
    [InlineData(Signed, false, true)]
    [InlineData(Configured, false, true)]
    [InlineData(Safe, true, false)]
    public void Anchor_replaces_a_conflicting_one_only_if_its_trust_rank_is_valid_and_higher(
        TrustRank rank, bool isTaken, bool namesOther)
    {
        GrainWorld world = Start();
        world.Anchor(400, Configured, Other);

        Assert.Equal(new AnchorPostResult(isTaken, namesOther ? Id(400, Other).Hash : null), world.Anchor(400, rank));

        world.Restart();
        Assert.Equal([isTaken ? new Anchor(Id(400), rank) : new Anchor(Id(400, Other), Configured)], world.ChainReport.Anchors);
    }

    [Theory]
    [InlineData(Finalized, 400UL, Configured, false)]
    [InlineData(Finalized, 400UL, Finalized, false)]
    [InlineData(Finalized, 401UL, Configured, false)]   // only its child is stored
    [InlineData(Safe, 400UL, Configured, false)]
    [InlineData(Configured, 400UL, Signed, false)]
    [InlineData(Signed, 400UL, Configured, true)]   // an operator may override the sequencer
    public void Anchor_is_rejected_if_it_contradicts_a_stored_block_that_it_cannot_replace(
        TrustRank stored, ulong first, TrustRank rank, bool isAccepted)
    {
        GrainWorld world = Start();
        world.Store().Import(first, 410, stored);

        Assert.Equal(new AnchorPostResult(isAccepted, isAccepted ? null : Id(400).Hash), world.Anchor(400, rank, Other));
        Assert.Equal(isAccepted, world.ChainReport.Anchors.Length > 0);
    }

    [Theory]
    [InlineData(Configured, Finalized)]
    [InlineData(Finalized, Finalized)]
    [InlineData(Configured, Signed)]   // the stored block decides between equal ranks
    public void Wrong_anchor_that_was_accepted_earlier_is_replaced_by_the_stored_block(TrustRank wrong, TrustRank stored)
    {
        GrainWorld world = StartWithWrongAnchor(wrong, stored);

        Assert.True(world.Anchor(400, Configured).Accepted);

        world.Restart();
        Assert.Equal([new Anchor(Id(400), Configured)], world.ChainReport.Anchors);
    }

    [Fact]
    public void Wrong_anchor_that_was_accepted_earlier_is_removed_when_it_is_posted_again()
    {
        GrainWorld world = StartWithWrongAnchor(Configured, Finalized);

        Assert.False(world.Anchor(400, Configured, Other).Accepted);

        world.Restart();
        Assert.Empty(world.ChainReport.Anchors);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Wrong_anchor_that_was_accepted_earlier_neither_blocks_nor_anchors_a_range(bool hasOwnAnchor)
    {
        GrainWorld world = StartWithWrongAnchor(Configured, Finalized);
        RangePost post = NewRangePost(380, 400);

        Assert.True(world.End(world.Post(hasOwnAnchor ? post : post with { Anchor = null })).IsProven);
        world.Holds(380, 400);
    }

    [Fact]
    public void Confirmed_anchor_replaces_a_callers_blocks_on_both_sides_of_true_ones_even_after_a_restart()
    {
        GrainWorld world = Start(Forked());
        world.Completes(world.Post(NewRangePost(301, 320, Caller, Other)), world.Post(NewRangePost(341, 360, Caller, Other)));
        world.Store().Import(321, 340, Signed);
        world.Record("forked").Plan = Honest("forked");
        string id = world.Post(NewRangePost(301, 360, Caller) with { IsConfirmed = true });
        world.Restart();

        Assert.True(world.End(id).IsProven);
        world.Holds(301, 360, Caller);
        Assert.Equal((Caller, Signed), (world.Store().At(320)!.Value.Rank, world.Store().At(321)!.Value.Rank));
    }

    [Fact]
    public void Confirmed_anchor_of_a_caller_replaces_no_block_of_the_chain()
    {
        GrainWorld world = Start(Forked());
        world.Store().Import(301, 320, Signed);

        Assert.False(world.End(world.Post(NewRangePost(301, 330, Caller, Other) with { IsConfirmed = true })).IsProven);
        world.Holds(301, 320, Signed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Caller_ranked_blocks_take_the_rank_of_an_anchor_that_confirms_them(bool isAnchorFirst)
    {
        GrainWorld world = Start(Honest());
        if (isAnchorFirst) world.Anchor(40, Safe);
        world.Completes(world.Post(NewRangePost(1, 60, Caller)));
        if (!isAnchorFirst)
        {
            Assert.Equal(Caller, world.Store().At(40)?.Rank);
            world.Anchor(40, Safe);
        }

        world.Until(() => world.Store().At(1)?.Rank == Safe);
        world.Holds(1, 40, Safe);
        Assert.Equal(Caller, world.Store().At(41)?.Rank);
    }

    /// <summary>After an L1 reorg, the source reports its block before that block becomes canonical by any path.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]   // between the rank update and the check of its result
    public void Block_reported_as_safe_while_non_canonical_gets_the_safe_rank_once_it_becomes_canonical(bool isMeanwhile)
    {
        GrainWorld world = Start();
        SimStore store = world.Store();
        store.Import(300, 308, Signed);
        store.Import(300, 308, Signed, Other);
        store.Before = (call, _) =>
        {
            if (isMeanwhile && call == nameof(store.GetCanonicalAsync) && store.At(305)?.Hash == Id(305).Hash) GoOver();
        };

        world.Wait(world.ChainGrain.MoveHead(new Anchor(Id(305, Other), Safe)));
        world.Pass(10);
        if (!isMeanwhile) GoOver();

        world.Until(() => store.At(305)?.Rank == Safe);

        void GoOver() =>
            Assert.True(store.Repoint([.. Enumerable.Range(300, 9).Select(static n => Id((ulong)n, Other))], Signed));
    }

    [Theory]
    [InlineData(1, Configured)]
    [InlineData(3, Configured)]
    [InlineData(2, Caller)]
    public void Anchor_that_peers_contradict_fails_the_range_with_both_hashes_and_no_penalty(int peers, TrustRank rank)
    {
        GrainWorld world = Start([.. Enumerable.Range(1, peers).Select(static n => Honest($"honest-{n}"))]);

        RangeReport report = world.End(world.Post(NewRangePost(300, 400, rank, Nobodys)));

        Assert.Equal((RangeState.AnchorMismatch, 0UL), (report.State, report.Stored));
        HashConflict found = Assert.Single(report.Contradictions);
        Assert.Equal((400UL, Id(400, Nobodys).Hash, Id(400).Hash), (found.Number, found.Expected, found.Found));
        Assert.Contains($"{found.Expected}", report.StallText, StringComparison.Ordinal);
        Assert.Contains($"{found.Found}", report.StallText, StringComparison.Ordinal);
        world.NobodySuffers();
        world.Until(() => world.Budget.Used == 0);
        Assert.Empty(world.Store().Appended);
    }

    [Theory]
    [InlineData(0UL, RangeState.Complete)]
    [InlineData(Other, RangeState.DoesNotAttach)]
    public void Range_completes_only_if_it_attaches_to_the_given_parent_and_the_result_survives_a_restart(
        ulong fork, RangeState end)
    {
        GrainWorld world = Start(Honest());

        RangeReport report = world.End(world.Post(NewRangePost(400, 500) with { LowerLink = Id(399, fork), Priority = 4 }));

        Assert.Equal((end, 101UL), (report.State, report.Stored));
        Assert.Equal(
            fork == 0 ? [] : [(399UL, Id(399).Hash, Id(399, fork).Hash)],
            report.Contradictions.Select(static c => (c.Number, c.Expected, c.Found)));
        Assert.Equal(fork != 0, report.StallText.Contains($"{Id(399, fork).Hash}", StringComparison.Ordinal));
        world.Holds(400, 500);   // blocks verified by the anchor are kept
        world.NobodySuffers();
        world.Restart();
        RangeReport later = world.Range(report.RangeId);
        Assert.Equal(report.Contradictions, later.Contradictions);
        Assert.Equal(Assert.Single(report.Shares), Assert.Single(later.Shares));
        Assert.Equal((end, report.Bytes, 4), (later.State, later.Bytes, later.Priority));
    }

    /// <summary>Following a different chain than one caller is not misbehavior.</summary>
    [Fact]
    public void Peer_that_contradicts_an_anchor_of_caller_rank_is_not_penalized()
    {
        GrainWorld world = Start(Honest(), Forked());
        world.Completes(world.Post(NewRangePost(290, 400, Caller)));
        Assert.NotEmpty(world.Record("forked").Lies);
        world.NobodySuffers();
    }

    [Theory]
    [InlineData(Signed, Configured, null)]
    [InlineData(Configured, Configured, null)]   // the operator's later anchor wins
    [InlineData(Configured, Safe, null)]
    [InlineData(Safe, Configured, "trusted source reported the conflicting blocks as safe")]
    [InlineData(Finalized, Configured, "resync into a new data directory")]
    [InlineData(Signed, Caller, "post the range with an anchor as an administrator")]
    public void Range_replaces_stored_blocks_unless_they_have_a_higher_rank(TrustRank stands, TrustRank rank, string? advice)
    {
        GrainWorld world = Start(Forked());
        world.Store().Import(290, 360, stands);

        RangeReport report = world.End(world.Post(NewRangePost(290, 360, rank, Other)));

        Assert.Equal((RangeState.Complete, 71UL, advice is null), (report.State, report.Stored, report.StallText.Length == 0));
        Assert.Contains(advice ?? "", report.StallText, StringComparison.Ordinal);
        HashConflict found = Assert.Single(report.Contradictions);
        Assert.Equal((Id(360, Other).Hash, Id(360).Hash), (found.Expected, found.Found));
        if (advice is null) world.Holds(300, 360, rank, Other);
        else world.Holds(290, 360, stands);
        world.NobodySuffers();
    }

    [Fact]
    public void Range_to_the_head_continues_after_a_reorg_without_penalizing_its_only_peer()
    {
        GrainWorld world = StartBelowHead(Honest("sequencer"));
        string range = world.Post(new RangePost(280, RangePost.ToHead, null, None, null, 0));
        world.Until(range, static r => r.InFlight > 0);

        world.Replace(600);
        RangeReport report = world.End(range);

        Assert.Equal((RangeState.Complete, 321UL, ""), (report.State, report.Stored, report.StallText));
        world.Holds(280, 600, Signed, SimChain.Next);
        world.NobodySuffers();
        world.Until(() => world.Budget.Used == 0);
    }

    /// <summary>Otherwise a node would wait forever for the range requested for it.</summary>
    [Theory]
    [InlineData(Configured, null)]
    [InlineData(Signed, "node/a")]
    public void Range_whose_explicit_anchor_is_reorged_out_fails_with_the_reason(TrustRank rank, string? purpose)
    {
        GrainWorld world = StartBelowHead();
        string range = world.Post(NewRangePost(280, 600, rank) with { Purpose = purpose });
        world.Pass(3);

        world.Replace(600);
        RangeReport report = world.End(range);

        Assert.Equal(RangeState.AnchorMismatch, report.State);
        Assert.StartsWith(
            $"The anchor 600, {Id(600).Hash} was reorged out.", report.StallText,
            StringComparison.Ordinal);
        world.Until(() => !world.ChainReport.OpenRangeIds.Any());
    }

    private static GrainWorld StartWithWrongAnchor(TrustRank wrong, TrustRank stored)
    {
        GrainWorld world = Start(Honest());
        Assert.True(world.Anchor(400, wrong, Other).Accepted);
        world.Store().Import(400, 410, stored);
        world.Restart();
        return world;
    }

    /// <summary>Signed block 600 is stored, and blocks from 300 on can be reorged.</summary>
    private static GrainWorld StartBelowHead(params PeerPlan[] peers)
    {
        GrainWorld world = new(Plan with { Chains = [Chain.LeavingFrom(300)], Peers = peers });
        world.Store().Import(600, 600, Signed);
        return world;
    }
}
