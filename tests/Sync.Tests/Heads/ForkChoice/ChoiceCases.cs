using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

/// <summary>Regression scenarios in which fork choice could stall or send non-canonical blocks to nodes.</summary>
public sealed class ChoiceCases
{
    private const int Start = 150;

    [Fact]
    public Task Fork_choice_recovers_when_a_newly_synced_source_reports_its_tip_as_finalized() => PlayAsync(async w =>
    {
        w.Sources[0].Mode = SourceMode.JustSynced;
        await w.RunAsync(5);
        w.FailOver(5);
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public Task Fork_choice_recovers_when_the_source_rederives_while_the_sequencer_is_stalled() => PlayAsync(async w =>
    {
        w.Replace(4, stand: 296);
        await w.RunAsync(40);
        w.Sources[0].Mode = SourceMode.Reset;
        await w.RunAsync(60);
        w.Sources[0].Mode = SourceMode.Well;
        await w.RunAsync(200);
    });

    [Fact]
    public Task Fork_choice_recovers_when_the_sequencer_extends_a_replaced_branch_for_minutes() => PlayAsync(w =>
    {
        w.Replace(120);
        return w.RunAsync(200);
    });

    [Fact]
    public Task Fork_choice_tolerates_one_late_block_from_a_replaced_branch() => PlayAsync(async w =>
    {
        var old = w.Tip;
        w.Replace(0, stand: 120);
        await w.RunAsync(26);
        w.ReceiveGossip(w.Extend(old.Id));
        await w.RunAsync(150);
    });

    [Fact]
    public Task Fork_choice_recovers_when_the_only_source_missed_a_hardfork() => PlayAsync(async w =>
    {
        w.Sources[0].Mode = SourceMode.Lost;
        await w.RunAsync(300);
        w.Sources[0].Mode = SourceMode.Well;
    });

    /// <summary>When its execution client rejects a block, op-node substitutes an empty one, even without interop.</summary>
    [Fact]
    public async Task Empty_block_from_an_outdated_source_without_interop_starts_a_dispute()
    {
        ChoiceWorld world = new(fork: Fork.Jovian);
        await world.RunAsync(Start);
        world.Sources[0].Mode = SourceMode.Empty;
        await world.RunAsync(300);
        Assert.Equal(
            (world.Tip.Id, true),
            (world.Look.Heads.ContiguousHead, world.Look.Heads.ForkChoice!.Divergence.DisputedFrom.HasValue));
    }

    [Fact]
    public Task Fork_choice_tolerates_one_of_two_load_balanced_nodes_missing_a_hardfork() => PlayAsync(async w =>
    {
        w.Sources.Add(new SourceNode(SourceMode.Lost));
        await w.RunAsync(300);
        w.Sources.RemoveAt(1);
    });

    [Fact]
    public Task Fork_choice_tolerates_one_of_two_load_balanced_nodes_seeing_a_replacement_late() => PlayAsync(async w =>
    {
        w.Sources.Add(new SourceNode(SourceMode.Old) { Old = (w.Tip, w.SafeOf(w.Tip)) });
        w.Replace(4, stand: 96);
        await w.RunAsync(100);
        w.Sources.RemoveAt(1);
    });

    [Fact]
    public Task Fork_choice_continues_when_signatures_stop_after_a_failover() => PlayAsync(async w =>
    {
        await w.RunAsync(1);
        w.FailOver(2);
        w.IsGossiping = false;
        await w.RunAsync(300);
        w.Begin();
    });

    [Fact]
    public Task Fork_choice_continues_when_signatures_stop() => PlayAsync(async w =>
    {
        w.IsGossiping = false;
        await w.RunAsync(300);
        w.Begin();
    });

    [Fact]
    public Task Fork_choice_recovers_once_all_clients_that_missed_a_hardfork_are_upgraded() => PlayAsync(
        async w =>
        {
            w.CallInvalid(w.Tip.Id, "reth", "a");
            w.CallInvalid(w.Tip.Id, "reth", "b");
            await w.RunAsync(60);
            w.Renew("reth", "a");
            w.Renew("reth", "b");
            await w.RunAsync(600);
        },
        hasSource: false);

    [Fact]
    public Task Two_outdated_clients_cause_no_reorg_if_another_executed_the_hardfork_block() => PlayAsync(
        async w =>
        {
            w.CallValid(w.Tip.Id, "reth", "c");
            w.CallInvalid(w.Tip.Id, "reth", "a");
            w.CallInvalid(w.Tip.Id, "geth", "b");
            await w.RunAsync(60);
        },
        hasSource: false, swingsMax: 0);

    /// <summary>The client was offline during the hardfork, or is the first in an outdated fleet to be upgraded.</summary>
    [Theory]
    [InlineData("executes", true)]
    [InlineData("refuses", false)]
    [InlineData("goes away", false)]
    [InlineData("says nothing for an hour", false)]
    public async Task Client_that_reaches_a_rejected_block_gets_a_chance_to_execute_it(string what, bool isRight)
    {
        ChoiceWorld world = new(hasSource: false);
        await world.RunAsync(Start);
        BlockId block = world.Tip.Id, below = new(block.Number - 1, world.Tip.ParentHash);
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "reth", "b");
        await world.RunAsync(60);
        Assert.Equal(below, world.Look.Heads.ContiguousHead);

        world.CallValid(below, "reth", "c");
        await world.RunAsync(10);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);

        if (what == "executes") world.CallValid(block, "reth", "c");
        else if (what == "refuses") world.CallInvalid(block, "reth", "c");
        else if (what == "goes away") world.CallValid(null, "reth", "c");
        else world.Skipped = TimeSpan.FromHours(1);
        await world.RunAsync(20);
        Assert.Equal(isRight ? world.Tip.Id : below, world.Look.Heads.ContiguousHead);
    }

    /// <summary>
    /// The sequencer fails over at a hardfork. The outdated clients see the new branch's first block before the upgraded client
    /// does, because that one has a deep reorg to process.
    /// </summary>
    [Fact]
    public async Task Clients_that_rejected_an_executed_block_cannot_stop_another_branch()
    {
        ChoiceWorld world = new(hasSource: false);
        await world.RunAsync(Start);
        BlockId left = world.Tip.Id;
        world.CallValid(left, "reth", "c");
        foreach (string machine in (string[])["a", "b"]) world.CallInvalid(left, "reth", machine);
        world.FailOver(3);
        await world.RunAsync(20);
        BlockId taken = world.Tree.Ancestor(world.Tip, left.Number).Id;
        Assert.NotEqual(left, taken);
        foreach (string machine in (string[])["a", "b"]) world.CallInvalid(taken, "reth", machine);
        await world.RunAsync(20);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);
    }

    [Fact]
    public Task Fork_choice_recovers_when_the_source_is_unaware_of_a_replacement() => PlayAsync(async w =>
    {
        w.Sources[0].Mode = SourceMode.Plain;
        w.Replace(0, stand: 120);
        await w.RunAsync(150);
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public Task Fork_choice_follows_a_source_without_gossip_after_a_replacement() => PlayAsync(async w =>
    {
        w.Replace(4);
        w.Sources[0].Mode = SourceMode.Jumps;
        w.IsGossiping = false;
        await w.RunAsync(150);
        w.IsGossiping = true;
        w.Sources[0].Mode = SourceMode.Well;
    });

    [Fact]
    public async Task Pruned_blocks_are_not_fetched_again()
    {
        ChoiceWorld world = new();
        await world.RunAsync(Start);
        long fetched = world.Fetched;
        for (ulong end = 10; end < 60; end += 10)
        {
            world.Rows.Prune(end);
            await world.RunAsync(20);
        }

        world.Begin();
        world.Rows.Prune(70);
        await world.RunAsync(20);
        Assert.Equal((fetched, world.Tip.Id), (world.Fetched, world.Look.Heads.ContiguousHead));
        Assert.Equal(70UL, world.Look.Record.From);
    }

    [Fact]
    public async Task Gap_far_below_the_head_is_backfilled_without_stalling_nodes()
    {
        ChoiceWorld world = new();
        await world.RunAsync(Start);
        world.Rows.Lose(new BlockRange(12, 18));
        world.Look.OnAdminTarget(world.Tip);
        await world.RunAsync(1);
        Assert.Equal(world.Tip.Id, world.Look.Heads.ContiguousHead);
        await world.RunAsync(20);
        Assert.Null(world.Rows.FindBreak(1, world.Tip.Id));
        Assert.Equal(0, world.Swings);
    }

    /// <summary>Two polls show only one step of growth.</summary>
    [Fact]
    public async Task Finality_needs_a_new_proof_after_a_restart()
    {
        ChoiceWorld world = new();
        await world.RunAsync(Start);
        world.IsGossiping = false;
        await world.RunAsync(40);
        BlockId? final = world.Look.Heads.Finalized?.Id;
        world.Begin();
        await world.RunAsync(8);
        Assert.Equal(final, world.Look.Heads.Finalized?.Id);
    }

    [Fact]
    public Task Response_mixed_from_two_nodes_of_which_one_missed_a_hardfork_causes_no_reorg() => PlayAsync(
        async w =>
        {
            w.Sources[0].Mode = SourceMode.Shared;
            await w.RunAsync(300);
            w.Sources[0].Mode = SourceMode.Well;
        },
        swingsMax: 0);

    /// <summary>The store becomes unavailable just as the block is to be made non-canonical.</summary>
    [Fact]
    public async Task Invalid_block_becomes_non_canonical_as_soon_as_the_store_recovers()
    {
        ChoiceWorld world = new(hasSource: false);
        await world.RunAsync(Start);
        BlockId block = world.Tip.Id;
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "geth", "b");
        await world.RunAsync(4);
        world.AwayUntil = world.Now + 20;
        await world.RunAsync(24);
        Assert.Equal(block.Number - 1, world.Rows.Islands(new BlockRange(1, ulong.MaxValue))[^1].Range.Last);
        Assert.Equal(block.Number - 1, world.Look.Heads.ContiguousHead?.Number);
    }

    [Fact]
    public async Task Invalid_block_during_a_dispute_does_not_rewind_nodes_below_its_parent()
    {
        ChoiceWorld world = new();
        await world.RunAsync(Start);
        world.Sources[0].Mode = SourceMode.Lost;
        await world.RunAsync(100);
        L2BlockRef dead = world.Look.Sources.GetBallots(default).Latest.Single().Safe!.Value;
        world.Sources[0] = new SourceNode(SourceMode.Old) { Old = (dead, dead) };   // a diverged op-node stalls
        await world.RunAsync(10);
        BlockId block = world.Tip.Id;
        world.CallInvalid(block, "reth", "a");
        world.CallInvalid(block, "geth", "b");
        await world.RunAsync(20);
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
    public async Task Reconcile_pass_can_be_interrupted_before_any_store_call(bool isKilled)
    {
        for (int call = 0; call < 60; call++)
        {
            ChoiceWorld world = new();
            await world.RunAsync(Start);
            world.Replace(4);
            await world.RunAsync(3);
            int left = call;
            if (isKilled) world.Store.CallsLeft = call;
            else world.Store.Meddle = () =>
            {
                if (left-- == 0) throw new IOException("a call failed");
            };
            await world.RunAsync(60);
            Assert.Equal(("", 0), (world.Faults(), world.Dead));
        }
    }

    private static async Task PlayAsync(Func<ChoiceWorld, Task> play, bool hasSource = true, int swingsMax = 2)
    {
        ChoiceWorld world = new(hasSource);
        await world.RunAsync(Start);
        (world.Dead, world.Swings) = (0, 0);
        await play(world);
        int swings = world.Swings;
        await world.RunAsync(200);
        world.Note("end");
        string faults = world.Faults(), trace = string.Join('\n', world.Trace);
        Assert.True(faults.Length == 0 && world.Dead == 0 && swings <= swingsMax,
            $"{faults}; dead blocks for {world.Dead} s, nodes lost blocks {swings} times\n{trace}");
    }
}
