using OpSync.Codec.OpStack;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Checks that each backfill uses one range, however the heads change meanwhile.</summary>
public sealed class GapRangesTests
{
    /// <summary>The source diverges at 401, as if it had missed a hardfork, and no peer serves its blocks.</summary>
    [Fact]
    public void Minute_long_conflict_between_source_and_sequencer_leaves_no_open_ranges()
    {
        FollowWorld world = new(finality: FinalityMode.Source);
        for (ulong n = 100; n <= 400; n++) At(world, n, () => world.ReceiveGossip(world.Block(n)));
        ReportHeads(world, 400, fork: 0);
        for (ulong n = 401; n <= 430; n++)
        {
            At(world, n, () => world.ReceiveGossip(world.Block(n)));
            if (n % 3 == 0) ReportHeads(world, n, fork: 1);
            world.Tick();
            AssertOrderly(world);
        }

        // The source recovers, and so does the rest of the state.
        for (ulong n = 431; n <= 440; n++)
        {
            At(world, n, () => world.ReceiveGossip(world.Block(n)));
            ReportHeads(world, n, fork: 0);
            world.FillAll();
            AssertOrderly(world);
        }

        Assert.Empty(world.Open);
        world.AssertWhole(100, world.Block(440).Id);
        Assert.Equal(0UL, world.Heads.Missing);
    }

    /// <summary>Without gossip, each source report advances the head by a few blocks.</summary>
    [Fact]
    public void Head_that_advances_during_a_backfill_does_not_create_a_range_each_time()
    {
        FollowWorld world = new(finality: FinalityMode.Source);
        At(world, 100, () => ReportHeads(world, 100, fork: 0));
        world.FillAll();
        for (ulong n = 5_000; n <= 5_060; n += 2)
        {
            At(world, n, () => ReportHeads(world, n, fork: 0));
            AssertOrderly(world);
        }

        Assert.InRange(world.Asked.Count, 2, 3);
        world.FillAll();
        world.AssertWhole(100, world.Block(5_060).Id);
        Assert.Empty(world.Open);
    }

    private static void At(FollowWorld world, ulong number, Action act) => world.At(number, act);

    private static void ReportHeads(FollowWorld world, ulong head, ulong fork)
    {
        L2BlockRef Of(ulong number) => world.Block(number, fork, fork == 0 ? 0UL : 401);
        world.ReportHeads(Of(head), Of(head - 2), null);
    }

    /// <summary>Asserts that no height is in two open ranges or counted twice as missing.</summary>
    private static void AssertOrderly(FollowWorld world)
    {
        Assert.Null(FollowChecks.FindTwice(world.Open));
        ulong head = world.Heads.Unsafe!.Value.Id.Number;
        Assert.InRange(world.Heads.Missing, 0UL, head - world.Record.From!.Value + 1);
    }
}
