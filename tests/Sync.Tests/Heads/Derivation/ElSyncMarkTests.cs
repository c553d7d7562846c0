using OpSync.Codec.Primitives;

namespace OpSync.Sync.Tests.Heads.Derivation;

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
        RunUntil(101);
        if (interruption == "erase") _world.Follower.Erase();
        if (interruption != "none") _world.Restart();
        RunUntil(118);
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mark_of_a_node_that_joins_a_load_balancer_after_the_batch_is_not_finalized(bool restarts)
    {
        RollupBlock mark = SyncSource(isExecution: false, hasTwoNodes: true);
        _synced.DownUntil = 112;   // finalized L1 advances in this slot, so the mark looks like its result
        RunUntil(101);
        if (restarts) _world.Restart();
        RunUntil(111);
        _other.DownUntil = Rollup.Never;
        RunUntil(118);
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mark_whose_batch_is_posted_again_and_lost_again_is_not_finalized(bool syncsAgain)
    {
        RollupBlock mark = SyncSource(isExecution: false, hasTwoNodes: false);
        RunUntil(101);
        _world.Rollup.ReorgL1(3);
        RunUntil(110);
        if (syncsAgain) _synced.Restore(_world.Rollup.Tip);
        RunUntil(155);   // the batcher posts again shortly before the window ends
        AssertLossIsSurvived(mark);
    }

    [Theory]
    [InlineData(false, 99UL)]
    [InlineData(true, 35UL)]
    public void Finality_resumes_when_L1_finalizes_the_batch_above_the_mark(bool isExecution, ulong finalized)
    {
        SyncSource(isExecution, hasTwoNodes: false);
        RunUntil(119);
        Assert.Equal(0UL, _world.Follower.Heads.Finalized?.Id.Number);
        RunUntil(122);
        Assert.Equal(finalized, _world.Follower.Heads.Finalized?.Id.Number);
    }

    private RollupBlock SyncSource(bool isExecution, bool hasTwoNodes)
    {
        _world.Sources.Add(new DerivingSource("a", hasTwoNodes ? [_synced, _other] : [_synced], isExecution, ServesConfig: true));
        RunUntil(35);
        _synced.Restore(_world.Rollup.Tip);
        return _synced.Finalized;
    }

    /// <summary>Removes the batch from L1, and lets the sequencing window expire. The world throws if a check fails.</summary>
    private void AssertLossIsSurvived(RollupBlock mark)
    {
        Assert.True(_synced.Safe.Number > _synced.Finalized.Number);
        _world.Rollup.ReorgL1(40);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        RunUntil(200);
        Assert.True(mark.Diverges(_world.Rollup.Reference.Finalized));
        _world.Recover();
    }

    private void RunUntil(int slot) => _world.Run(slot - _world.Rollup.Slot);
}
