using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>Sync stages are progress only while they reach new highs. The client is polled every 10 s.</summary>
public sealed class SyncStageTests
{
    private readonly SyncStageTracker _stages = new();
    private int _seconds;

    private Instant Now => (Instant)DateTimeOffset.UnixEpoch + TimeSpan.FromSeconds(_seconds);

    [Fact]
    public void Later_stage_advances_below_an_earlier_one()
    {
        Run(3_600, static seconds => seconds);

        Assert.True(_stages.IsAdvancing(Now));
    }

    [Fact]
    public void Stage_that_unwinds_and_repeats_the_same_blocks_is_not_advancing()
    {
        Run(600, static seconds => seconds % 60);

        Assert.False(_stages.IsAdvancing(Now));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Only_the_first_restart_with_lower_stages_begins_a_new_sync(int restarts, bool isAdvancing)
    {
        Run(600, static seconds => 10_000 + seconds);
        for (int i = 0; i < restarts; i++)
        {
            int startedAt = _seconds;
            _stages.OnPolled(Stages(0), wasUnavailable: true, Now);
            Run(600, seconds => seconds - startedAt);
        }

        Assert.Equal(isAdvancing, _stages.IsAdvancing(Now));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Polls_without_stages_do_not_hide_that_the_same_blocks_are_repeated(bool wasUnavailable)
    {
        for (int i = 0; i < 4; i++) RunFromZero(360, wasUnavailable);

        Assert.False(_stages.IsAdvancing(Now));
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(900, false)]
    public void Sync_after_the_tip_or_a_long_time_without_stages_is_a_new_one(int seconds, bool isAtTip)
    {
        for (int i = 0; i < 4; i++) RunFromZero(900, wasUnavailable: true);
        _seconds += seconds;
        _stages.OnPolled(null, wasUnavailable: false, Now, isAtTip);
        RunFromZero(600, wasUnavailable: true);

        Assert.True(_stages.IsAdvancing(Now));
    }

    [Fact]
    public void Restarts_that_are_hours_apart_each_begin_a_new_sync()
    {
        for (int i = 0; i < 3; i++) RunFromZero(7_200, wasUnavailable: true);

        Assert.True(_stages.IsAdvancing(Now));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void Observed_client_is_advancing_only_once_its_stages_have_risen(int executed, bool isAdvancing)
    {
        PassiveNodeDriver driver = new(NodeKind.Engine, refused: null, Now, TimeSpan.FromSeconds(2));
        foreach (int block in (int[])[0, executed])
        {
            NodeHeads heads = new(new BlockId(1, default), Progress: Stages(block));
            driver.On(new NodeStepResult.HeadsReported(heads, HeadRelation.Canonical), Now);
        }

        Assert.Equal(isAdvancing, driver.IsElSyncAdvancing(Now));
    }

    private static string Stages(int executed) =>
        $$"""
        "0x1",[{"name":"Headers","block":"0xffffff"},{"name":"Execution","block":"0x{{executed:x}}"}]
        """;

    /// <summary>The first poll finds no stages, as with op-geth after a restart.</summary>
    private void RunFromZero(int seconds, bool wasUnavailable)
    {
        int startedAt = _seconds;
        _stages.OnPolled(null, wasUnavailable, Now);
        Run(seconds, now => now - startedAt);
    }

    private void Run(int seconds, Func<int, int> executedAt)
    {
        for (int end = _seconds + seconds; _seconds < end;)
        {
            _seconds += 10;
            _stages.OnPolled(Stages(executedAt(_seconds)), wasUnavailable: false, Now);
        }
    }
}
