using OpSync.Codec.OpStack;
using OpSync.Sync.StateSync;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.StateSync;

/// <summary>Which states services keep without an order, so that they can serve one another.</summary>
public sealed class StateFollowerTests
{
    [Theory]
    [InlineData(0, new ulong[0])]
    [InlineData(127, new ulong[0])]
    [InlineData(300, new ulong[] { 256, 128 })]
    [InlineData(1_152, new ulong[] { 1_152, 1_024, 896, 768 })]
    [InlineData(1_279, new ulong[] { 1_152, 1_024, 896, 768 })]
    public void Services_with_about_the_same_safe_block_want_the_same_states(ulong safe, ulong[] heights) =>
        Assert.Equal(heights, StateFollower.Heights(safe));

    [Theory]
    [InlineData(2_000, 128)]
    [InlineData(1_000, 128)]
    [InlineData(500, 256)]
    [InlineData(200, 640)]   // Base, and still two minutes
    public void Fast_chain_has_more_blocks_between_its_states(int blockTime, ulong interval)
    {
        ChainSpec chain = new(1, default, 0, default, ForkSchedule.FromGenesis(Fork.Jovian), new BlockTime(0, (ulong)blockTime));
        Assert.Equal(interval, StateFollower.IntervalOf(chain, 5_000));
        Assert.Equal(5_000 - (5_000 % interval), StateFollower.Heights(5_000, interval).First());
    }

    [Theory]
    [InlineData(0, null, false, 1_152)]       // nothing is here yet
    [InlineData(1_152, null, false, null)]    // the newest is here
    [InlineData(1_280, null, false, null)]    // the safe block went back
    [InlineData(0, 768, false, null)]         // its sources still have it
    [InlineData(0, 640, false, 1_152)]        // and now they forget it
    [InlineData(0, 1_152, true, 1_024)]       // the others are behind
    [InlineData(0, 768, true, 1_152)]         // no source has any: from the newest again
    [InlineData(1_024, 1_152, true, 1_152)]   // no other is wanted, so it is asked for again
    public void State_to_fetch_is_chosen(int done, int? running, bool isLost, int? expected) => Assert.Equal(
        (ulong?)expected, StateFollower.Choose(StateFollower.Heights(1_200), (ulong)done, (ulong?)running, isLost));

    [Fact]
    public void Without_its_blocks_no_state_is_chosen() => Assert.Null(StateFollower.Choose([], 0, 512, isLost: true));

    /// <summary>One service has an execution client, the next asks that service, and so on. Each takes up to two intervals for a
    /// state, and all keep up.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Services_in_a_row_keep_up(int seed)
    {
        const ulong step = 8;
        const int stepsMax = (int)(2 * StateFollower.Interval / step);
        Random random = Seeds.Create(seed);
        List<ulong>[] kept = [[], [], []];
        List<double>[] behind = [[], [], []];
        (ulong Number, int Left)?[] running = new (ulong, int)?[kept.Length];
        for (ulong safe = 10_000; safe < 40_000; safe += step)
        {
            for (int i = 0; i < kept.Length; i++)
            {
                bool isLost = i > 0 && running[i] is { } asked && !kept[i - 1].Contains(asked.Number);
                ulong? next = StateFollower.Choose(
                    StateFollower.Heights(safe), kept[i].LastOrDefault(), running[i]?.Number, isLost);
                if (next is { } number) running[i] = (number, random.Next(1, stepsMax));
                else if (!isLost && running[i] is { } current) running[i] = current with { Left = current.Left - 1 };
                if (running[i] is not { Left: 0 } done) continue;
                kept[i].Add(done.Number);
                running[i] = null;
                if (kept[i].Count == StateFollower.KeptMax) kept[i].RemoveRange(0, StateFollower.KeptMax - StateFollower.Window);
            }

            if (safe < 15_000) continue;
            for (int i = 0; i < kept.Length; i++) behind[i].Add((double)(safe - kept[i][^1]) / StateFollower.Interval);
        }

        // Only the first one has a limit at all times. A run of bad luck sets the others back for a while.
        Assert.InRange(behind[0].Max(), 0, 5);
        Assert.All(behind, static (intervals, i) => Assert.InRange(intervals.Average(), 0, 3 * (i + 1)));
    }
}
