using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Tests signed blocks that the trusted source or execution clients reject.</summary>
public sealed class RefusedBranchTests
{
    [Fact]
    public void Safe_head_moves_back_after_30_s_of_lower_reports_and_blocks_above_drop_to_signed_rank()
    {
        FollowWorld world = Signed(100, 110);
        world.ReportHeads(null, world.Block(108), world.Block(101));
        world.ReportHeads(null, world.Block(102), null);
        Assert.Equal(world.Block(108).Id, world.Heads.Safe?.Id);
        world.At(125, () => world.ReportHeads(null, world.Block(102), null));
        Assert.Equal(world.Block(102).Id, world.Heads.Safe?.Id);
        Assert.Equal((TrustRank.Safe, TrustRank.Signed), (world.RankAt(102), world.RankAt(103)));

        // The sequencer builds on the new L1 chain, and its signature is sufficient.
        L2BlockRef tip = world.Block(126, fork: 1, splitAt: 105);
        world.At(126, () => world.ReceiveGossip(tip));
        world.FillAll();
        world.AssertWhole(100, tip.Id);
        Assert.Null(world.Heads.Obstacle);
    }

    [Fact]
    public void Safe_head_never_moves_below_the_finalized_head()
    {
        FollowWorld world = Signed(100, 110);
        world.ReportHeads(null, world.Block(108), world.Block(104));
        world.At(125, () => world.ReportHeads(null, world.Block(103), world.Block(90)));
        Assert.Equal(
            (world.Block(104).Id, world.Block(104).Id),
            (world.Heads.Safe?.Id, world.Heads.Finalized?.Id));
    }

    /// <summary>
    /// Interop: a block is replaced 1,500 blocks later, and the sequencer keeps extending the old branch for a while.
    /// </summary>
    [Fact]
    public void Branch_replaced_by_interop_stays_non_canonical_despite_new_signed_blocks_on_it()
    {
        FollowWorld world = Signed(1_000, 2_600);
        world.ReportHeads(null, world.Block(1_050), world.Block(1_040));
        L2BlockRef safe = world.Block(1_120, fork: 1, splitAt: 1_101);
        world.Replace(world.Block(1_101), world.Block(1_101, fork: 1, splitAt: 1_101));
        world.ReportHeads(null, safe, null);

        // The replaced blocks are removed as soon as the replacement has been fetched and inspected.
        Assert.Equal(world.Block(2_600).Id, world.Heads.ContiguousHead);
        world.FetchWithoutDelay();
        Assert.Equal(TrustRank.None, world.RankAt(2_600));
        world.FillAll();
        world.AssertWhole(1_000, safe.Id);
        Assert.Equal((safe.Id, world.Block(1_101).Id), (world.Heads.Unsafe?.Id, world.Heads.ForkChoice!.Blocking));

        for (ulong n = 2_601; n < 2_604; n++) world.At(n, () => world.ReceiveGossip(world.Block(n)));
        world.At(2_605, () => world.ReceiveGossip(world.Block(2_605)));   // after a missed block
        world.FillAll();
        Assert.Equal((safe.Id, safe.Id), (world.Heads.ContiguousHead, world.Heads.Unsafe?.Id));
        for (ulong n = 2_600; n <= 2_605; n++) Assert.True(world.RankAt(n) < TrustRank.Signed, $"Block {n} can be read.");

        // The new branch arrives from the source across a gap, then block by block by gossip.
        L2BlockRef tip = world.Block(2_640, fork: 1, splitAt: 1_101);
        world.ReportHeads(tip, safe, null);
        world.FetchWithoutDelay();
        world.FillAll();
        world.AssertWhole(1_000, tip.Id);
        for (ulong n = 2_641; n < 2_650; n++) world.At(n, () => world.ReceiveGossip(world.Block(n, 1, 1_101)));
        world.AssertWhole(1_000, world.Block(2_649, 1, 1_101).Id);
        Assert.Equal(world.Block(2_649, 1, 1_101).Id, world.Heads.ContiguousHead);

        world.ReportHeads(null, tip, world.Block(2_639, 1, 1_101));
        world.At(2_651, () => world.Tick());
        Assert.Empty(world.Heads.Rejected);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void Status_names_the_interop_replacement_while_the_sequencer_signs_the_old_branch(ulong missedBlocks)
    {
        FollowWorld world = Signed(100, 200);
        L2BlockRef safe = world.Block(150, fork: 1, splitAt: 141);
        world.Replace(world.Block(141), world.Block(141, fork: 1, splitAt: 141));
        world.ReportHeads(null, safe, null);
        world.FetchWithoutDelay();

        for (ulong n = 201 + missedBlocks; n < 280; n++)
        {
            world.At(n, () => world.ReceiveGossip(world.Block(n)));
            world.ReportHeads(null, safe, null);
        }

        Assert.Equal(FollowState.CaughtUp, world.Verdict.State);
        Assert.DoesNotContain("halted", world.Verdict.Text);
        Assert.Matches(
            "Block .*141.* an op-supernode has replaced it. OpSync waits for the sequencer",
            ForkChoiceTexts.DescribeBlocking(world.Heads.ForkChoice!, hasSigner: true));
    }

    [Fact]
    public void Status_does_not_blame_a_replacement_for_missed_blocks_of_the_new_branch()
    {
        FollowWorld world = Signed(100, 200);
        world.Replace(world.Block(141), world.Block(141, fork: 1, splitAt: 141));
        world.ReportHeads(null, world.Block(200, fork: 1, splitAt: 141), null);
        world.FetchWithoutDelay();
        world.At(201, () => world.ReceiveGossip(world.Block(201, fork: 1, splitAt: 141)));

        world.At(210, () => world.ReceiveGossip(world.Block(210, fork: 1, splitAt: 141)));

        Assert.Contains(world.Block(141).Id, world.Heads.Rejected);
        Assert.Null(world.Heads.ForkChoice!.Blocking);
    }

    [Fact]
    public void Rejected_branch_stays_rejected_across_a_restart()
    {
        FollowWorld world = Signed(100, 200);
        L2BlockRef safe = world.Block(150, fork: 1, splitAt: 141);
        world.Replace(world.Block(141), world.Block(141, fork: 1, splitAt: 141));
        world.ReportHeads(null, safe, null);
        world.FillAll();
        world.Restart();
        world.At(201, () => world.ReceiveGossip(world.Block(201)));
        world.FillAll();
        Assert.Equal(safe.Id, world.Heads.Unsafe?.Id);
        world.AssertWhole(100, safe.Id);
    }

    [Fact]
    public void Source_that_returns_to_the_rejected_branch_is_followed()
    {
        FollowWorld world = Signed(100, 200);
        world.ReportHeads(null, world.Block(150, fork: 1, splitAt: 141), null);
        world.FillAll();
        for (int poll = 0; poll < 2; poll++) world.ReportHeads(null, world.Block(160), null);
        world.FillAll();
        world.AssertWhole(100, world.Block(160).Id);
        world.At(201, () => world.ReceiveGossip(world.Block(201)));
        world.FillAll();
        world.AssertWhole(100, world.Block(201).Id);
        Assert.Equal(world.Block(201).Id, world.Heads.ContiguousHead);
    }

    [Fact]
    public void Block_rejected_by_two_client_implementations_is_replaced_by_a_signed_sibling()
    {
        FollowWorld world = Signed(100, 110);
        BlockId bad = world.Block(108).Id;
        world.ReportClientStatus("reth", "reth", bad);
        world.ReportClientStatus("reth", "reth", bad);
        Assert.Equal(world.Block(110).Id, world.Heads.ContiguousHead);
        world.ReportClientStatus("Geth", "Geth", bad);
        world.At(113, () => world.Tick());   // grace period for other clients to execute it
        Assert.Equal(world.Block(107).Id, world.Heads.ContiguousHead);
        Assert.Equal((TrustRank.Signed, TrustRank.None), (world.RankAt(107), world.RankAt(108)));
        world.At(114, () => world.ReceiveGossip(world.Block(111)));   // still on the invalid branch
        Assert.Equal(world.Block(107).Id, world.Heads.ContiguousHead);
        for (ulong n = 108; n <= 112; n++) world.At(115, () => world.ReceiveGossip(world.Block(n, fork: 1, splitAt: 108)));
        Assert.Equal(world.Block(112, 1, 108).Id, world.Heads.ContiguousHead);
        world.AssertWhole(100, world.Block(112, 1, 108).Id);
        Assert.Empty(world.Asked);

        // A later halt of the sequencer has nothing to do with the rejected block.
        world.At(150, () => world.Tick());
        Assert.Equal((bad, null), (Assert.Single(world.Heads.Rejected), world.Heads.ForkChoice!.Blocking));
    }

    /// <summary>
    /// Most clients run the same implementation. Clients on one machine can share a fault, and a source whose client accepted the
    /// block proves that it is valid.
    /// </summary>
    [Theory]
    [InlineData("10.0.0.8", 107UL, 107UL)]
    [InlineData("10.0.0.7", 107UL, 110UL)]
    [InlineData("10.0.0.8", 109UL, 110UL)]
    public void Clients_of_one_implementation_invalidate_a_block_only_from_two_machines(
        string second, ulong sourceHead, ulong expected)
    {
        FollowWorld world = Signed(100, 110);
        BlockId bad = world.Block(108).Id;
        foreach (string machine in (string[])["10.0.0.7", second])
            world.At(110, () => world.ReportClientStatus(machine, "reth", bad, machine: machine));
        Assert.Equal(world.Block(110).Id, world.Heads.ContiguousHead);
        world.ReportHeads(world.Block(sourceHead), null, null);
        for (ulong later = 111; later < 116; later++) world.At(later, () => world.Tick());
        Assert.Equal(world.Block(expected).Id, world.Heads.ContiguousHead);
    }

    /// <summary>Two outdated clients must not stop all the others at a hardfork.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Block_executed_by_one_client_is_valid_even_if_others_reject_it(bool isLate)
    {
        FollowWorld world = Signed(100, 110);
        BlockId first = world.Block(108).Id;
        world.ReportClientStatus("a", "reth", first);
        world.ReportClientStatus("b", "Geth", first);
        if (!isLate) world.ReportClientStatus("c", "Geth", null, executed: world.Block(109).Id);
        world.At(113, () => world.Tick());
        Assert.Equal(world.Block(isLate ? 107UL : 110).Id, world.Heads.ContiguousHead);

        world.ReportClientStatus("c", "Geth", null, executed: world.Block(109).Id);
        for (ulong n = 114; n < 120; n++) world.At(n, () => world.ReceiveGossip(world.Block(n)));
        world.FillAll();
        Assert.Equal((false, world.Block(119).Id), (world.Heads.Rejected.Count > 0, world.Heads.ContiguousHead));
        world.AssertWhole(100, world.Block(119).Id);
    }

    /// <summary>The chain was stalled for 2 hours. A supernode's client correctly stays below an invalid block forever.</summary>
    [Theory]
    [InlineData(false, 110UL)]
    [InlineData(true, 107UL)]
    public void Client_yet_to_execute_a_rejected_block_delays_invalidation_unless_it_is_only_polled(
        bool isWitness, ulong expected)
    {
        FollowWorld world = Signed(100, 107);
        world.ReportClientStatus("c", "Geth", null, executed: world.Block(107).Id, isWitness: isWitness);
        world.Now += TimeSpan.FromHours(2);
        for (ulong n = 108; n <= 110; n++) world.ReceiveGossip(world.Block(n));
        foreach (string client in (string[])["reth", "Geth"]) world.ReportClientStatus(client, client, world.Block(108).Id);
        world.Now += TimeSpan.FromSeconds(10);
        world.Tick();
        Assert.Equal(world.Block(expected).Id, world.Heads.ContiguousHead);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Earlier_execution_does_not_count_if_the_client_rejects_the_block_or_is_paused_below_it(bool isPaused)
    {
        FollowWorld world = Signed(100, 110);
        BlockId bad = world.Block(108).Id;
        world.ReportClientStatus("faulty", "reth", null, executed: world.Block(110).Id);
        world.ReportClientStatus("sound", "Geth", bad);
        world.ReportClientStatus(isPaused ? "other" : "faulty", "reth", bad, executed: world.Block(107).Id, run: "mended");
        if (isPaused) world.ReportClientStatus("faulty", "reth", null, executed: world.Block(107).Id, isWitness: true);
        world.At(120, () => world.Tick());
        Assert.Equal(world.Block(107).Id, world.Heads.ContiguousHead);
    }

    /// <summary>Only a client whose head is that parent can prove the block valid.</summary>
    [Fact]
    public void Parent_of_an_invalid_block_is_preferred_over_another_block_at_its_height()
    {
        FollowWorld world = Signed(100, 107);
        L2BlockRef parent = world.Block(107, fork: 1, splitAt: 107), bad = world.Block(108, fork: 1, splitAt: 107);
        foreach (string client in (string[])["reth", "Geth"]) world.ReportClientStatus(client, client, bad.Id);
        world.At(120, () => world.ReceiveGossip(parent));
        world.ReceiveGossip(bad);
        world.FillAll();
        Assert.Equal(parent.Id, world.Heads.ContiguousHead);
    }

    [Fact]
    public void Client_that_reorged_to_a_lower_head_still_proves_valid_a_block_that_others_reject()
    {
        FollowWorld world = Signed(100, 110);
        world.ReportClientStatus("c", "Geth", null, executed: world.Block(150, fork: 1, splitAt: 105).Id);
        world.ReportClientStatus("c", "Geth", null, executed: world.Block(109).Id);
        foreach (string client in (string[])["reth", "Geth"]) world.ReportClientStatus(client, client, world.Block(108).Id);
        world.At(120, () => world.Tick());
        Assert.Equal(world.Block(110).Id, world.Heads.ContiguousHead);
    }

    /// <summary>The clients are upgraded, removed, or resumed.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Block_that_is_no_longer_rejected_is_restored_with_its_descendants(bool isRestarted)
    {
        FollowWorld world = Signed(100, 110);
        BlockId first = world.Block(108).Id;
        for (ulong n = 111; n <= 200; n++)
        {
            world.At(n, () => world.ReceiveGossip(world.Block(n)));
            world.ReportClientStatus("a", "reth", first);
            world.ReportClientStatus("b", "Geth", first);
        }

        Assert.Equal(world.Block(107).Id, world.Heads.ContiguousHead);
        world.ReportClientStatus("a", "reth", null);   // the block was reorged out, so this is not a retraction
        world.At(201, () => world.Tick());
        Assert.Equal(world.Block(107).Id, world.Heads.ContiguousHead);
        if (isRestarted) world.Restart();
        world.ReportClientStatus("a", "reth", null, run: "resumed");
        for (ulong n = 201; n <= 270; n++) world.At(n, () => world.Tick());
        world.FillAll();
        Assert.Equal((false, world.Block(200).Id), (world.Heads.Rejected.Count > 0, world.Heads.ContiguousHead));
        world.AssertWhole(100, world.Block(200).Id);
    }

    [Fact]
    public void Block_that_the_source_reports_as_safe_is_valid_even_if_clients_reject_it()
    {
        FollowWorld world = Signed(100, 110);
        world.ReportHeads(null, world.Block(108), null);
        foreach (string client in (string[])["reth", "Geth", "Nethermind"])
            world.ReportClientStatus(client, client, world.Block(108).Id);
        world.At(115, () => world.Tick());
        Assert.Equal(world.Block(110).Id, world.Heads.ContiguousHead);
        Assert.Equal(TrustRank.Safe, world.RankAt(108));
    }

    [Fact]
    public void Source_that_contradicts_its_own_finalized_block_is_distrusted_and_reported()
    {
        FollowWorld world = Signed(100, 120);
        world.ReportHeads(null, world.Block(110), world.Block(105));
        L2BlockRef other = world.Block(112, fork: 1, splitAt: 103);
        world.At(140, () => world.ReportHeads(null, other, world.Block(106, fork: 1, splitAt: 103)));
        world.FillAll();
        Assert.Equal((world.Block(110).Id, other.Id), (world.Heads.Safe?.Id, world.Heads.ForkChoice?.Divergence.ConflictingSafe));
        world.ReceiveGossip(world.Block(121));
        world.AssertWhole(100, world.Block(121).Id);
        string text = world.Verdict.Text;
        Assert.Contains("contradicts the finalized block", text, StringComparison.Ordinal);
        world.ReportHeads(null, world.Block(111), null);
        Assert.Equal((world.Block(111).Id, null), (world.Heads.Safe?.Id, world.Heads.ForkChoice?.Divergence.ConflictingSafe));
    }

    private static FollowWorld Signed(ulong first, ulong last)
    {
        FollowWorld world = new(finality: FinalityMode.Source);
        for (ulong n = first; n <= last; n++) world.At(n, () => world.ReceiveGossip(world.Block(n)));
        return world;
    }
}
