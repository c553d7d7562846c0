using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.Tip;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>The safe and finalized heads of a client that is not at the tip.</summary>
public sealed class LaggingClientTagTests
{
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    [InlineData(ClientKind.Nethermind)]
    internal void Each_batch_carries_the_safe_and_finalized_heads_up_to_its_own_head(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { SafeLag = 100, RankAt = Ranks(finalized: 260, safe: 360) };

        // op-geth gets no tag above its head until it has shown that its head moves.
        for (ulong head = kind == ClientKind.Geth ? 64UL : 32UL; head < world.Top; head += 32)
        {
            world.RunUntil(() => world.Engine.Head.Number >= head);
            Assert.Equal(
                (world.At(Math.Min(head, 360)), world.At(Math.Min(head, 260))), (world.Engine.Safe, world.Engine.Finalized));
        }
    }

    [Fact]
    public void Tags_cost_at_most_two_calls_per_batch_while_they_move()
    {
        EngineWorld world = new() { SafeLag = 450, HasFinalized = false };
        world.RunUntil(() => world.Engine.Head.Number > 0);
        int lookups = 0;
        world.LookupFault = _ =>
        {
            lookups++;
            world.SafeLag--;
            return null;
        };
        world.SafeLag--;
        world.Steps.Clear();
        world.RunUntil(() => world.Engine.Head.Number == 448);
        Assert.Equal(13, world.Choices.Count(static c => c.Safe is not null));
        Assert.InRange(lookups, 1, 2 * 13);
    }

    /// <summary>The store's blocks below a gap have no rank, or that of a branch which may have been reorged out since.</summary>
    [Theory]
    [InlineData(TrustRank.Signed)]
    [InlineData(TrustRank.Safe)]
    public void Batch_below_a_gap_carries_no_tags(TrustRank rank)
    {
        EngineWorld world = new() { BrokenAt = 200, RankAt = n => n < 200 ? rank : TrustRank.Finalized };
        world.RunUntil(() => world.Engine.Head.Number == 192);
        Assert.Empty(world.Engine.Named);
    }

    [Fact]
    public void Rank_that_is_withdrawn_just_before_the_update_is_not_sent()
    {
        TrustRank rank = TrustRank.Safe;
        EngineWorld world = new() { HasFinalized = false, RankAt = _ => rank };
        world.Fault = () =>
        {
            if (world.Steps[^1] is NodeStep.UpdateForkchoice { Safe: not null }) rank = TrustRank.Signed;
            return null;
        };
        world.RunUntil(() => world.Engine.Head.Number == 64);
        Assert.Equal(TrustRank.Signed, rank);
        Assert.Empty(world.Engine.Named);
    }

    /// <summary>After a restart, op-reth would restore the dead safe block by its height, as a block of the new branch.</summary>
    [Fact]
    public void Update_that_reorgs_a_client_replaces_its_dead_safe_block()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, SafeLag = 5 };
        world.RunUntilTip();
        world.Reorganise(392);
        world.SafeLag = 9;
        world.RunUntil(() => world.Engine.Head == world.At(392));
        world.Engine.Restart(lost: 0);
        Assert.Equal(world.At(391), world.Engine.Safe);
    }

    /// <summary>The client always has a next block in memory, so it is never idle.</summary>
    [Theory]
    [InlineData(ClientKind.Reth)]
    [InlineData(ClientKind.Nethermind)]
    internal void Client_that_stays_three_blocks_behind_gets_both_heads_within_30_seconds(ClientKind kind)
    {
        TipBuffer tip = new();
        EngineWorld world = new(new EngineDriverOptions { Tip = tip, IsSoleDriver = true }, kind) { Top = 300 };
        world.RunUntilTip();
        world.Engine.ExecutionTime = TimeSpan.FromSeconds(2);
        world.Fault = () =>
        {
            if (world.Steps[^1] is not NodeStep.Push push) return null;
            world.Freeze(world.Engine.ExecutionTime);
            Produce(world, tip, push.Last + 3);
            return null;
        };
        Produce(world, tip, 303);
        world.Steps.Clear();

        for (ulong head = 316; head < 450; head++)
        {
            world.RunUntil(() => world.Engine.Head.Number >= head);
            ulong earlierTop = head + 3 - 15;
            Assert.InRange(world.Engine.Safe!.Value.Number, earlierTop - 20, head);
            Assert.InRange(world.Engine.Finalized!.Value.Number, earlierTop - 40, head);
        }

        NodeStep.UpdateForkchoice[] extensions = [.. world.Choices.DistinctBy(static c => c.Head)];
        Assert.All(extensions, static c => Assert.Equal((StoreAccess.None, null, null), (c.Store, c.Safe, c.Finalized)));
    }

    [Fact]
    public void Client_whose_updates_take_longer_than_the_interval_of_the_tags_still_gets_blocks()
    {
        TipBuffer tip = new();
        EngineWorld world = new(new EngineDriverOptions { Tip = tip, IsSoleDriver = true }, ClientKind.Reth) { Top = 300 };
        world.RunUntilTip();
        world.Fault = () =>
        {
            if (world.Steps[^1] is not NodeStep.UpdateForkchoice) return null;
            world.Freeze(TimeSpan.FromSeconds(11));
            Produce(world, tip, world.Top + 1);
            return null;
        };
        world.Engine.ExecutionTime = TimeSpan.FromSeconds(2);
        Produce(world, tip, 303);

        world.RunFor(TimeSpan.FromMinutes(2));

        Assert.InRange(world.Engine.Head.Number, 305UL, world.Top);
    }

    [Fact]
    public void Slow_update_of_a_lagging_client_causes_no_poll_for_an_overdue_block()
    {
        TipBuffer tip = new();
        EngineWorld world = new(new EngineDriverOptions { Tip = tip, IsSoleDriver = true }, ClientKind.Reth) { Top = 300 };
        world.SafeLag = null;
        world.RunUntilTip();
        world.Fault = () =>
        {
            if (world.Steps[^1] is NodeStep.UpdateForkchoice) world.Freeze(TimeSpan.FromSeconds(6));
            return null;
        };
        world.Engine.ExecutionTime = TimeSpan.FromSeconds(2);
        Produce(world, tip, 340);
        world.Steps.Clear();

        world.RunUntil(() => world.Choices.Count() == 20);

        // The regular poll follows every second update.
        Assert.InRange(world.Steps.OfType<NodeStep.GetHeads>().Count(), 9, 11);
    }

    private static void Produce(EngineWorld world, TipBuffer tip, ulong top)
    {
        for (ulong number = world.Top + 1; number <= top; number++)
        {
            BlockId block = world.At(number);
            tip.Add(new StoredBlock(number, block.Hash, world.At(number - 1).Hash, 0, default));
        }

        world.Top = top;
        tip.SetView(new ForkChoiceView(world.At(top), world.At(top - 1).Hash, world.At(top), []));
    }

    private static Func<ulong, TrustRank> Ranks(ulong finalized, ulong safe) => number =>
    {
        if (number <= finalized) return TrustRank.Finalized;
        return number <= safe ? TrustRank.Safe : TrustRank.Signed;
    };
}
