using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Regression scenarios in which fork choice could stall or send non-canonical blocks to nodes.</summary>
public sealed class ChoiceCases
{
    private const int Start = 150;

    [Fact]
    public void Fork_choice_recovers_when_a_newly_synced_source_reports_its_tip_as_finalized() => Play(w =>
    {
        w.Sources[0].Mode = SourceMode.JustSynced;
        w.Run(5);
        w.FailOver(5);
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public void Fork_choice_recovers_when_the_source_rederives_while_the_sequencer_is_stalled() => Play(w =>
    {
        w.Replace(4, stand: 296);
        w.Run(40);
        w.Sources[0].Mode = SourceMode.Reset;
        w.Run(60);
        w.Sources[0].Mode = SourceMode.Well;
        w.Run(200);
    });

    [Fact]
    public void Fork_choice_recovers_when_the_sequencer_extends_a_replaced_branch_for_minutes() => Play(w =>
    {
        w.Replace(120);
        w.Run(200);
    });

    [Fact]
    public void Fork_choice_tolerates_one_late_block_from_a_replaced_branch() => Play(w =>
    {
        var old = w.Tip;
        w.Replace(0, stand: 120);
        w.Run(26);
        w.ReceiveGossip(w.Extend(old.Id));
        w.Run(150);
    });

    [Fact]
    public void Fork_choice_recovers_when_the_only_source_missed_a_hardfork() => Play(w =>
    {
        w.Sources[0].Mode = SourceMode.Lost;
        w.Run(300);
        w.Sources[0].Mode = SourceMode.Well;
    });

    /// <summary>When its execution client rejects a block, op-node substitutes an empty one, even without interop.</summary>
    [Fact]
    public void Empty_block_from_an_outdated_source_without_interop_starts_a_dispute()
    {
        ChoiceWorld world = new(fork: Fork.Jovian);
        world.Run(Start);
        world.Sources[0].Mode = SourceMode.Empty;
        world.Run(300);
        Assert.Equal(
            (world.Tip.Id, true),
            (world.Look.Heads.ContiguousHead, world.Look.Heads.ForkChoice!.Divergence.DisputedFrom.HasValue));
    }

    [Fact]
    public void Fork_choice_tolerates_one_of_two_load_balanced_nodes_missing_a_hardfork() => Play(w =>
    {
        w.Sources.Add(new SourceNode(SourceMode.Lost));
        w.Run(300);
        w.Sources.RemoveAt(1);
    });

    [Fact]
    public void Fork_choice_tolerates_one_of_two_load_balanced_nodes_seeing_a_replacement_late() => Play(w =>
    {
        w.Sources.Add(new SourceNode(SourceMode.Old) { Old = (w.Tip, w.SafeOf(w.Tip)) });
        w.Replace(4, stand: 96);
        w.Run(100);
        w.Sources.RemoveAt(1);
    });

    [Fact]
    public void Fork_choice_continues_when_signatures_stop_after_a_failover() => Play(w =>
    {
        w.Run(1);
        w.FailOver(2);
        w.IsGossiping = false;
        w.Run(300);
        w.Begin();
    });

    [Fact]
    public void Fork_choice_continues_when_signatures_stop() => Play(w =>
    {
        w.IsGossiping = false;
        w.Run(300);
        w.Begin();
    });

    [Fact]
    public void Fork_choice_recovers_once_all_clients_that_missed_a_hardfork_are_upgraded() => Play(
        w =>
        {
            w.CallInvalid(w.Tip.Id, "reth", "a");
            w.CallInvalid(w.Tip.Id, "reth", "b");
            w.Run(60);
            w.Renew("reth", "a");
            w.Renew("reth", "b");
            w.Run(600);
        },
        hasSource: false);

    [Fact]
    public void Two_outdated_clients_cause_no_reorg_if_another_executed_the_hardfork_block() => Play(
        w =>
        {
            w.CallValid(w.Tip.Id, "reth", "c");
            w.CallInvalid(w.Tip.Id, "reth", "a");
            w.CallInvalid(w.Tip.Id, "geth", "b");
            w.Run(60);
        },
        hasSource: false, swingsMax: 0);

    /// <summary>The client was offline during the hardfork, or is the first in an outdated fleet to be upgraded.</summary>
    [Theory]
    [InlineData("executes", true)]
    [InlineData("refuses", false)]
    [InlineData("goes away", false)]
    [InlineData("says nothing for an hour", false)]
    public void Client_that_reaches_a_rejected_block_gets_a_chance_to_execute_it(string what, bool isRight)
    {
        ChoiceWorld world = new(hasSource: false);
        world.Run(Start);
        BlockId block = world.Tip.Id, below = new(block.Number - 1, world.Tip.ParentHash);
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "reth", "b");
        world.Run(60);
        Assert.Equal(below, world.Look.Heads.ContiguousHead);

        world.CallValid(below, "reth", "c");
        world.Run(10);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);

        if (what == "executes") world.CallValid(block, "reth", "c");
        else if (what == "refuses") world.CallInvalid(block, "reth", "c");
        else if (what == "goes away") world.CallValid(null, "reth", "c");
        else world.Skipped = TimeSpan.FromHours(1);
        world.Run(20);
        Assert.Equal(isRight ? world.Tip.Id : below, world.Look.Heads.ContiguousHead);
    }

    /// <summary>
    /// The sequencer fails over at a hardfork. The outdated clients see the new branch's first block before the upgraded client
    /// does, because that one has a deep reorg to process.
    /// </summary>
    [Fact]
    public void Clients_that_rejected_an_executed_block_cannot_stop_another_branch()
    {
        ChoiceWorld world = new(hasSource: false);
        world.Run(Start);
        BlockId left = world.Tip.Id;
        world.CallValid(left, "reth", "c");
        foreach (string machine in (string[])["a", "b"]) world.CallInvalid(left, "reth", machine);
        world.FailOver(3);
        world.Run(20);
        BlockId taken = world.Tree.Ancestor(world.Tip, left.Number).Id;
        Assert.NotEqual(left, taken);
        foreach (string machine in (string[])["a", "b"]) world.CallInvalid(taken, "reth", machine);
        world.Run(20);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);
    }

    [Fact]
    public void Fork_choice_recovers_when_the_source_is_unaware_of_a_replacement() => Play(w =>
    {
        w.Sources[0].Mode = SourceMode.Plain;
        w.Replace(0, stand: 120);
        w.Run(150);
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public void Fork_choice_follows_a_source_without_gossip_after_a_replacement() => Play(w =>
    {
        w.Replace(4);
        w.Sources[0].Mode = SourceMode.Jumps;
        w.IsGossiping = false;
        w.Run(150);
        w.IsGossiping = true;
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public void Pruned_blocks_are_not_fetched_again()
    {
        ChoiceWorld world = new();
        world.Run(Start);
        long fetched = world.Fetched;
        for (ulong end = 10; end < 60; end += 10)
        {
            world.Rows.Prune(end);
            world.Run(20);
        }

        world.Begin();
        world.Rows.Prune(70);
        world.Run(20);
        Assert.Equal((fetched, world.Tip.Id), (world.Fetched, world.Look.Heads.ContiguousHead));
        Assert.Equal(70UL, world.Look.Record.From);
    }

    [Fact]
    public void Gap_far_below_the_head_is_backfilled_without_stalling_nodes()
    {
        ChoiceWorld world = new();
        world.Run(Start);
        world.Rows.Lose(new BlockRange(12, 18));
        world.Look.OnAdminTarget(world.Tip);
        world.Run(1);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);
        world.Run(20);
        Assert.Null(world.Rows.FindBreak(1, world.Tip.Id));
        Assert.Equal(0, world.Swings);
    }

    /// <summary>Two polls show only one step of growth.</summary>
    [Fact]
    public void Finality_needs_a_new_proof_after_a_restart()
    {
        ChoiceWorld world = new();
        world.Run(Start);
        world.IsGossiping = false;
        world.Run(40);
        BlockId? final = world.Look.Heads.Finalized?.Id;
        world.Begin();
        world.Run(8);
        Assert.Equal(final, world.Look.Heads.Finalized?.Id);
    }

    [Fact]
    public void Response_mixed_from_two_nodes_of_which_one_missed_a_hardfork_causes_no_reorg() => Play(
        w =>
        {
            w.Sources[0].Mode = SourceMode.Shared;
            w.Run(300);
            w.Sources[0].Mode = SourceMode.Well;
        },
        swingsMax: 0);

    /// <summary>The store becomes unavailable just as the block is to be made non-canonical.</summary>
    [Fact]
    public void Invalid_block_becomes_non_canonical_as_soon_as_the_store_recovers()
    {
        ChoiceWorld world = new(hasSource: false);
        world.Run(Start);
        BlockId block = world.Tip.Id;
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "geth", "b");
        world.Run(4);
        world.AwayUntil = world.Now + 20;
        world.Run(24);
        Assert.Equal(block.Number - 1, world.Rows.Runs(new BlockRange(1, ulong.MaxValue))[^1].Range.Last);
        Assert.Equal(block.Number - 1, world.Look.Heads.ContiguousHead?.Number);
    }

    [Fact]
    public void Invalid_block_during_a_dispute_does_not_rewind_nodes_below_its_parent()
    {
        ChoiceWorld world = new();
        world.Run(Start);
        world.Sources[0].Mode = SourceMode.Lost;
        world.Run(100);
        L2BlockRef dead = world.Look.Sources.GetBallots(default).Latest.Single().Safe!.Value;
        world.Sources[0] = new SourceNode(SourceMode.Old) { Old = (dead, dead) };   // a diverged op-node stalls
        world.Run(10);
        BlockId block = world.Tip.Id;
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "geth", "b");
        world.Run(20);
        ChainHeads heads = world.Look.Heads;
        Assert.Equal(
            (true, block.Number - 1), (heads.ForkChoice!.Divergence.DisputedFrom.HasValue, heads.ContiguousHead?.Number));
    }

    /// <summary>
    /// If the store fails or the process dies at any point in a reconcile pass, the next pass completes the work.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reconcile_pass_can_be_interrupted_before_any_store_call(bool isKilled)
    {
        for (int call = 0; call < 60; call++)
        {
            ChoiceWorld world = new();
            world.Run(Start);
            world.Replace(4);
            world.Run(3);
            int left = call;
            if (isKilled) world.Store.CallsLeft = call;
            else world.Store.Meddle = () =>
            {
                if (left-- == 0) throw new IOException("a call failed");
            };
            world.Run(60);
            Assert.Equal(("", 0), (world.Faults(), world.Dead));
        }
    }

    private static void Play(Action<ChoiceWorld> play, bool hasSource = true, int swingsMax = 2)
    {
        ChoiceWorld world = new(hasSource);
        world.Run(Start);
        (world.Dead, world.Swings) = (0, 0);
        play(world);
        int swings = world.Swings;
        world.Run(200);
        world.Note("end");
        string faults = world.Faults(), trace = string.Join('\n', world.Trace);
        Assert.True(faults.Length == 0 && world.Dead == 0 && swings <= swingsMax,
            $"{faults}; dead blocks for {world.Dead} s, nodes lost blocks {swings} times\n{trace}");
    }
}
