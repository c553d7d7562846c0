using OpSync.Codec.OpStack;
using OpSync.Modules.State.Tries;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

/// <summary>Tests which states services keep automatically so that they can serve each other.</summary>
public sealed class StateFollowerTests
{
    [Theory]
    [InlineData(0, new ulong[0])]
    [InlineData(127, new ulong[0])]
    [InlineData(300, new ulong[] { 256, 128 })]
    [InlineData(1_152, new ulong[] { 1_152, 1_024, 896, 768 })]
    [InlineData(1_279, new ulong[] { 1_152, 1_024, 896, 768 })]
    public void State_heights_are_the_last_four_multiples_of_128_at_or_below_the_safe_head(ulong safe, ulong[] heights) =>
        Assert.Equal(heights, StateFollower.Heights(safe));

    [Theory]
    [InlineData(2_000, 128)]
    [InlineData(1_000, 128)]
    [InlineData(500, 256)]
    [InlineData(200, 640)]   // Base; still about 2 minutes
    public void Fast_chain_has_more_blocks_between_its_states(int blockTime, ulong interval)
    {
        ChainSpec chain = new(1, default, 0, default, ForkSchedule.FromGenesis(Fork.Jovian), new BlockTime(0, (ulong)blockTime));
        Assert.Equal(interval, StateFollower.IntervalOf(chain, 5_000));
        Assert.Equal(5_000 - (5_000 % interval), StateFollower.Heights(5_000, interval).First());
    }

    [Theory]
    [InlineData(0, null, false, 1_152)]       // no state stored yet
    [InlineData(1_152, null, false, null)]    // the latest is stored
    [InlineData(1_280, null, false, null)]    // the safe head moved back
    [InlineData(0, 768, false, null)]         // its sources still have it
    [InlineData(0, 640, false, 1_152)]        // its sources are pruning it
    [InlineData(0, 1_152, true, 1_024)]       // the sources are behind
    [InlineData(0, 768, true, 1_152)]         // no source has any: restart from the latest
    [InlineData(1_024, 1_152, true, 1_152)]   // no other candidate, so retry it
    public void Next_state_to_fetch_depends_on_stored_running_and_unavailable_states(
        int done, int? running, bool isLost, int? expected) =>
        Assert.Equal(
            (ulong?)expected, StateFollower.Choose(StateFollower.Heights(1_200), (ulong)done, (ulong?)running, isLost));

    [Fact]
    public void No_state_is_selected_without_stored_blocks() => Assert.Null(StateFollower.Choose([], 0, 512, isLost: true));

    /// <summary>
    /// The first service has an execution client, the next downloads from that service, and so on. Each takes up to two intervals
    /// per state, and all keep up.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Three_instances_that_download_state_from_one_another_in_series_keep_a_bounded_lag(int seed)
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

        // Only the first service has a hard bound. The others can fall behind temporarily by chance.
        Assert.InRange(behind[0].Max(), 0, 5);
        Assert.All(behind, static (intervals, i) => Assert.InRange(intervals.Average(), 0, 3 * (i + 1)));
    }
}
