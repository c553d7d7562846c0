using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Tests a trusted source that missed a hardfork while the sequencer continues.</summary>
public sealed class SourceDisputeTests
{
    private const ulong SplitAt = 141;

    private readonly FollowWorld _world = new();

    private ChainHeads Heads => _world.Heads;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unsafe_head_follows_the_sequencer_and_the_safe_head_holds_until_the_source_is_fixed(bool isServed)
    {
        Begin();
        for (ulong n = 201; n <= 209; n++)
        {
            ReportHeads(n, isLost: true);
            if (isServed) _world.FillAll();   // peers also serve the wrong branch
            ReceiveGossip(n);
        }

        // Eight blocks later, the sequencer is still on its own branch.
        Settle();
        Assert.Equal((Good(209).Id, Good(209).Id), (Heads.Unsafe?.Id, Heads.ContiguousHead));
        _world.AssertWhole(100, Good(209).Id);
        Assert.InRange(Heads.Safe!.Value.Id.Number, 130UL, SplitAt - 1);
        Assert.True(Heads.Finalized?.Id.Number < 130);
        Assert.InRange(Heads.DisputedFrom!.Value, SplitAt, 160UL);

        for (ulong n = 210; n <= 330; n++)
        {
            ReceiveGossip(n);
            ReportHeads(n, isLost: true);
            Assert.Equal(Good(n).Id, Heads.ContiguousHead);
        }

        Assert.Equal((Good(130).Id, Good(110).Id), (Heads.Safe?.Id, Heads.Finalized?.Id));
        Assert.NotNull(Heads.DisputedFrom);

        ReportHeads(331, isLost: false);
        Settle();
        Assert.Equal((null, Good(281).Id), (Heads.DisputedFrom, Heads.Safe?.Id));
        Assert.Empty(_world.Open);
        Assert.Empty(Heads.Rejected);
        _world.AssertWhole(100, Good(330).Id);
    }

    [Fact]
    public void Dispute_survives_a_restart()
    {
        Begin();
        for (ulong n = 201; n <= 210; n++)
        {
            ReportHeads(n, isLost: true);
            ReceiveGossip(n);
        }

        Settle();
        _world.Restart();
        ReportHeads(211, isLost: true);
        ReceiveGossip(211);
        Settle();
        Assert.Equal(Good(211).Id, Heads.ContiguousHead);
        Assert.NotNull(Heads.DisputedFrom);
        Assert.InRange(Heads.Safe!.Value.Id.Number, 130UL, SplitAt - 1);
    }

    [Fact]
    public void Disputed_branch_is_not_finalized_when_the_source_rewinds_while_no_blocks_are_signed()
    {
        Dispute();
        _world.At(6_000, () => _world.ReportHeads(Lost(6_000), Good(135), Good(110)));   // three hours later
        Settle();
        _world.Restart();
        for (ulong n = 6_020; n < 6_023; n++)
        {
            ReportHeads(n, isLost: true);
            Settle();
        }

        Assert.True(Heads.Finalized?.Id.Number < SplitAt);
    }

    [Fact]
    public void Fixed_source_ends_the_dispute_while_no_blocks_are_signed()
    {
        Dispute();
        for (ulong n = 6_000; n < 6_020; n++)
        {
            _world.At(n, () => _world.ReportHeads(Good(n), Good(5_950), Good(5_910)));
            _world.FetchWithoutDelay();
        }

        Assert.Equal((null, Good(5_910).Id), (Heads.DisputedFrom, Heads.Finalized?.Id));
    }

    [Fact]
    public void Lower_branch_of_the_source_becomes_the_head_10_minutes_after_the_last_signature()
    {
        Dispute();
        for (ulong n = 250; n <= 560; n += 10)
        {
            _world.At(n, () => _world.ReportHeads(Lost(180), Lost(180), Lost(160)));
            _world.FetchWithoutDelay();
            if (n <= 530) Assert.Equal(Good(230).Id, Heads.ContiguousHead);
        }

        _world.Restart();
        Settle();
        Assert.Equal((Lost(180).Id, Good(110).Id), (Heads.ContiguousHead, Heads.Finalized?.Id));
    }

    [Fact]
    public void One_correct_response_from_a_diverged_source_finalizes_nothing()
    {
        Dispute();
        for (ulong n = 6_000; n < 6_003; n++) ReportHeads(n, isLost: true);
        ReportHeads(6_003, isLost: false);
        for (ulong n = 6_004; n < 6_010; n++)
        {
            ReportHeads(n, isLost: true);
            Settle();
        }

        Assert.True(Heads.Finalized?.Id.Number < SplitAt);
    }

    [Fact]
    public void Dispute_ends_in_favor_of_the_source_when_two_clients_reject_the_sequencer_block()
    {
        Dispute();
        foreach (string client in (string[])["reth", "geth"]) _world.ReportClientStatus(client, client, Good(SplitAt).Id);
        for (ulong n = 250; n < 253; n++)
        {
            ReportHeads(n, isLost: true);
            Settle();
        }

        Assert.Equal((null, Lost(202).Id), (Heads.DisputedFrom, Heads.ContiguousHead));
    }

    [Fact]
    public void Dispute_ends_when_the_sequencer_switches_to_the_source_branch()
    {
        Begin();
        for (ulong n = 201; n <= 210; n++)
        {
            ReportHeads(n, isLost: true);
            ReceiveGossip(n);
        }

        Assert.NotNull(Heads.DisputedFrom);
        for (ulong n = 211; n <= 220; n++) _world.At(n, () => _world.ReceiveGossip(Lost(n)));
        Settle();
        ReportHeads(221, isLost: true);
        Settle();
        Assert.Equal((null, Lost(171).Id, Lost(220).Id), (Heads.DisputedFrom, Heads.Safe?.Id, Heads.ContiguousHead));
    }

    [Fact]
    public void Finalized_head_from_a_source_is_ignored_if_it_is_not_on_the_sequencer_branch()
    {
        Begin();
        _world.ReportHeads(Lost(200), Lost(180), Lost(170));
        Assert.Equal(Good(110).Id, Heads.Finalized?.Id);

        // The same holds for a service that has just started, with only the source and one signed block.
        FollowWorld young = new();
        young.ReceiveGossip(young.Block(200));
        L2BlockRef LostAt(ulong number) => young.Block(number, fork: 1, splitAt: SplitAt);
        young.ReportHeads(LostAt(200), LostAt(180), LostAt(170));
        Assert.Null(young.Heads.Finalized);
        for (ulong n = 201; n <= 220; n++) young.At(n, () => young.ReceiveGossip(young.Block(n)));
        young.ReportHeads(young.Block(220), young.Block(210), young.Block(170));
        young.FetchWithoutDelay();
        for (ulong n = 221; n <= 222; n++) young.At(n, () => young.ReceiveGossip(young.Block(n)));
        Assert.Equal(young.Block(170).Id, young.Heads.Finalized?.Id);
    }

    /// <summary>The source has resynced from a wrong L1, and its blocks are fetched from the top down.</summary>
    [Fact]
    public void Sole_source_that_diverges_below_the_finalized_head_finalizes_nothing_until_it_returns()
    {
        FollowWorld world = new(depth: FollowOptions.All, isSigned: false, FinalityMode.Source);
        L2BlockRef LostAt(ulong number) => world.Block(number, fork: 1, splitAt: 500);
        world.At(1_210, () => world.ReportHeads(world.Block(1_210), world.Block(900), world.Block(600)));
        world.FillAll();
        Assert.Equal(world.Block(600).Id, world.Heads.Finalized?.Id);
        for (ulong n = 1_211; n <= 1_300; n++)
        {
            world.At(n, () => world.ReportHeads(LostAt(n), LostAt(n - 30), LostAt(n - 110)));
            world.Fetch();
            Assert.Equal(world.Block(600).Id, world.Heads.Finalized?.Id);
        }

        world.At(1_301, () => world.ReportHeads(world.Block(1_301), world.Block(1_000), world.Block(700)));
        world.FillAll();
        Assert.Equal((world.Block(1_301).Id, world.Block(700).Id), (world.Heads.ContiguousHead, world.Heads.Finalized?.Id));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Deposit_only_block_of_a_supernode_replaces_a_signed_block_only_with_an_executing_message(bool hasMessage)
    {
        Begin();
        _world.Replace(hasMessage ? Good(SplitAt) : Good(SplitAt + 1), Lost(SplitAt));
        for (ulong n = 201; n <= 230; n++)
        {
            ReceiveGossip(n);
            _world.ReportHeads(Lost(SplitAt), Lost(SplitAt), Good(110));
            _world.FetchWithoutDelay();
            Assert.Equal(hasMessage ? Lost(SplitAt).Id : Good(n).Id, Heads.ContiguousHead);
        }

        Assert.Equal(hasMessage, Heads.DisputedFrom is null);
    }

    [Fact]
    public void With_FollowsSourcesInConflict_a_dispute_follows_the_source_but_finalizes_nothing()
    {
        Dispute();
        BlockId? finalized = Heads.Finalized?.Id;
        _world.Restart(followsSources: true);
        for (ulong n = 250; n <= 260; n++)
        {
            ReceiveGossip(n);
            ReportHeads(n, isLost: true);
            _world.FetchWithoutDelay();
        }

        Assert.Equal((Lost(210).Id, Lost(210).Id, finalized), (Heads.ContiguousHead, Heads.Safe?.Id, Heads.Finalized?.Id));
    }

    [Fact]
    public void Finality_without_signatures_is_held_below_a_rejected_block_until_that_client_executes_it()
    {
        FollowWorld world = new(depth: FollowOptions.All, isSigned: false, FinalityMode.Source);
        world.At(200, () => world.ReportHeads(world.Block(200), world.Block(130), world.Block(110)));
        world.FillAll();
        world.ReportClientStatus("old", "Geth", null, executed: world.Block(200).Id);
        world.ReportClientStatus("new", "reth", world.Block(141).Id, executed: world.Block(140).Id);
        world.ReportClientStatus("new", "reth", null, run: "restarted");
        world.FillAll();
        world.Restart(FollowOptions.All);
        world.ReportHeads(world.Block(200), world.Block(190), world.Block(180));
        Assert.Equal((world.Block(140).Id, "new"), (world.Heads.Finalized?.Id, world.Heads.ForkChoice!.Hold?.Node));

        world.ReportClientStatus("new", "reth", null, executed: world.Block(200).Id, run: "restarted");
        world.ReportHeads(world.Block(200), world.Block(190), world.Block(180));
        Assert.Equal((world.Block(180).Id, null), (world.Heads.Finalized?.Id, world.Heads.ForkChoice!.Hold));
    }

    [Fact]
    public void Heads_after_a_restart_are_unconfirmed_until_the_first_reconcile_pass()
    {
        Dispute();
        _world.Restart();
        Assert.True(_world.Heads.IsUnconfirmed);
        _world.Tick();
        Assert.False(_world.Heads.IsUnconfirmed);
    }

    private L2BlockRef Good(ulong number) => _world.Block(number);

    private L2BlockRef Lost(ulong number) => _world.Block(number, fork: 1, splitAt: SplitAt);

    private void Begin()
    {
        for (ulong n = 100; n <= 200; n++)
        {
            ReceiveGossip(n);
            if (n is > 180 and < 186) _world.ReportHeads(null, Good(130), Good(110));
        }
    }

    /// <summary>Lets the sequencer continue to block 230 while the source diverges.</summary>
    private void Dispute()
    {
        Begin();
        for (ulong n = 201; n <= 230; n++)
        {
            ReportHeads(n, isLost: true);
            ReceiveGossip(n);
        }

        Settle();
    }

    private void ReceiveGossip(ulong number) => _world.At(number, () => _world.ReceiveGossip(Good(number)));

    /// <summary>Delivers the source's heads.</summary>
    private void ReportHeads(ulong tip, bool isLost)
    {
        L2BlockRef At(ulong n) => isLost ? Lost(n) : Good(n);
        _world.At(tip, () => _world.ReportHeads(null, At(tip - 50), At(tip - 90)));
    }

    /// <summary>Fills the ranges and advances time.</summary>
    private void Settle() => _world.FillAll();
}
