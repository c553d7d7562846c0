using OpSync.Codec.Primitives;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// Execution-layer sync marks block 35 as finalized. Its batch is posted in slot 100, and L1 finalizes that in slot 120.
/// </summary>
public sealed class ElSyncMarkTests
{
    private readonly DerivationWorld _world = new(new RollupPlan(Rollup.Never, BatchInterval: 100), new Random(1));
    private readonly DerivingNode _synced;
    private readonly DerivingNode _other;

    public ElSyncMarkTests()
    {
        _synced = new DerivingNode(_world.Rollup) { HasP2P = true };
        _other = new DerivingNode(_world.Rollup) { HasP2P = true };
        _world.Options = _world.Options with { Signer = default(Address) };
    }

    public static MatrixTheoryData<bool, bool, string> Setups => new([false, true], [false, true], ["none", "restart", "erase"]);

    [Theory]
    [MemberData(nameof(Setups))]
    public void Mark_whose_batch_is_lost_in_an_L1_reorg_is_not_finalized(bool isExecution, bool hasTwoNodes, string interruption)
    {
        RollupBlock mark = SyncSource(isExecution, hasTwoNodes);
        _world.RunUntil(101);
        if (interruption == "erase") _world.Follower.Erase();
        if (interruption != "none") _world.Restart();
        _world.RunUntil(118);
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mark_of_a_node_that_joins_a_load_balancer_after_the_batch_is_not_finalized(bool restarts)
    {
        RollupBlock mark = SyncSource(isExecution: false, hasTwoNodes: true);
        _synced.DownUntil = 112;   // finalized L1 advances in this slot, so the mark looks like its result
        _world.RunUntil(101);
        if (restarts) _world.Restart();
        _world.RunUntil(111);
        _other.DownUntil = Rollup.Never;
        _world.RunUntil(118);
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mark_whose_batch_is_posted_again_and_lost_again_is_not_finalized(bool syncsAgain)
    {
        RollupBlock mark = SyncSource(isExecution: false, hasTwoNodes: false);
        _world.RunUntil(101);
        _world.Rollup.ReorgL1(3);
        _world.RunUntil(110);
        if (syncsAgain) _synced.Restore(_world.Rollup.Tip);
        _world.RunUntil(155);   // the batcher posts again shortly before the window ends
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false, 99UL)]
    [InlineData(true, 35UL)]
    public void Finality_resumes_when_L1_finalizes_the_batch_above_the_mark(bool isExecution, ulong finalized)
    {
        SyncSource(isExecution, hasTwoNodes: false);
        _world.RunUntil(119);
        Assert.Equal(0UL, _world.Follower.Heads.Finalized?.Id.Number);
        _world.RunUntil(122);
        Assert.Equal(finalized, _world.Follower.Heads.Finalized?.Id.Number);
    }

    /// <summary>The longest delay outlasts L1 finality, so that only the missing batch above the mark reveals it.</summary>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 4)]
    [InlineData(false, 60)]
    [InlineData(true, 4)]
    [InlineData(true, 60)]
    public void Mark_that_a_light_node_reports_as_safe_first_is_not_finalized_without_a_batch(bool isExecution, int delay)
    {
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        RollupBlock mark = SyncLightSource(isExecution, delay).Finalized;
        _world.RunUntil(200);
        Assert.True(mark.Diverges(_world.Rollup.Reference.Finalized));
        _world.Recover();
    }

    /// <summary>kona-node omits the pending safe head, which a light op-node reports as zero.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(60)]
    public void Mark_that_a_light_kona_node_reports_as_safe_first_is_not_finalized_without_a_batch(int delay)
    {
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        RollupBlock mark = SyncLightSource(isExecution: false, delay, isKona: true).Finalized;
        _world.RunUntil(200);
        Assert.True(mark.Diverges(_world.Rollup.Reference.Finalized));
        _world.Recover();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Marks_that_a_light_node_reports_as_safe_first_are_not_finalized_if_their_batch_is_lost(bool syncsAgain)
    {
        DerivingNode light = SyncLightSource(isExecution: false, delay: 4);
        RollupBlock mark = light.Finalized;
        _world.RunUntil(60);
        if (syncsAgain) light.CompleteElSync(_world.Rollup.Tip);
        _world.RunUntil(118);
        AssertLossIsSurvived(mark, light);
    }

    /// <summary>The third mark is safe while the second is finalized, so it looks like a batch above the second.</summary>
    [Fact]
    public void Three_marks_of_a_light_node_without_a_batch_are_not_finalized()
    {
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        DerivingNode light = SyncLightSource(isExecution: false, delay: 4);
        foreach (int slot in (int[])[60, 61])
        {
            _world.RunUntil(slot);
            light.CompleteElSync(_world.Rollup.Tip);
        }

        _world.RunUntil(200);
        _world.Recover();
    }

    /// <summary>The mark is below the first safe head that OpSync sees, and appears just as finalized L1 advances.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mark_of_a_node_that_joins_a_load_balancer_after_a_start_is_not_finalized(bool isExecution)
    {
        RollupBlock mark = SyncSource(isExecution, hasTwoNodes: true, markSlot: 90);
        _synced.DownUntil = 112;
        _world.RunUntil(101);
        _world.Restart();
        _world.RunUntil(111);
        _other.DownUntil = Rollup.Never;
        _world.RunUntil(118);
        AssertLossIsSurvived(mark);
    }

    private DerivingNode SyncLightSource(bool isExecution, int delay, bool isKona = false)
    {
        DerivingNode light = new(_world.Rollup) { HasP2P = true, IsLight = true, MarkDelay = delay, SkipsParentCheck = isKona };
        _world.Sources.Add(new DerivingSource("a", [light], isExecution, ServesConfig: true));
        _world.RunUntil(35);
        light.CompleteElSync(_world.Rollup.Tip);
        return light;
    }

    private RollupBlock SyncSource(bool isExecution, bool hasTwoNodes, int markSlot = 35)
    {
        _world.Sources.Add(new DerivingSource("a", hasTwoNodes ? [_synced, _other] : [_synced], isExecution, ServesConfig: true));
        _world.RunUntil(markSlot);
        _synced.Restore(_world.Rollup.Tip);
        return _synced.Finalized;
    }

    /// <summary>Removes the batch from L1, and lets the sequencing window expire. The world throws if a check fails.</summary>
    private void AssertLossIsSurvived(RollupBlock mark, DerivingNode? node = null)
    {
        node ??= _synced;
        Assert.True(node.Safe.Number > node.Finalized.Number);
        _world.Rollup.ReorgL1(40);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        _world.RunUntil(200);
        Assert.True(mark.Diverges(_world.Rollup.Reference.Finalized));
        _world.Recover();
    }
}
