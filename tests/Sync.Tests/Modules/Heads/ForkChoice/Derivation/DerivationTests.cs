using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Fork choice among sources that derive their blocks from batches. The world throws if a check fails.</summary>
public sealed class DerivationTests
{
    private const int Hardfork = 52;

    private readonly DerivationWorld _world = new(new RollupPlan(Hardfork), new Random(1));

    [Fact]
    public void Random_faults_finalize_no_dead_block_and_finality_resumes() => RunSeeds(10);

    [Long]
    [Fact]
    public void Random_faults_finalize_no_dead_block_in_many_seeds() => RunSeeds(360);

    [Theory]
    [InlineData(3_366)]   // the first block is rejected, so that genesis is the head
    [InlineData(3_488)]   // a reorg needs more reads than one pass allows, while the new branch grows
    [InlineData(5_211)]   // repeated execution-layer syncs look like a mock that reports safe as finalized
    public void Regression_seed_passes(int seed) => Assert.Null(DerivationScenario.Run(seed, profile: null, hasSlowNodes: false));

    [Theory]
    [InlineData(3_623)]
    [InlineData(6_790)]   // the node with the mark first responds behind its URL after OpSync has lost its state
    [InlineData(7_744)]
    public void Seed_that_loses_the_batch_above_an_execution_layer_sync_passes(int seed) =>
        Assert.Null(DerivationScenario.Run(seed, DerivationScenario.ProfileOf(seed), hasSlowNodes: false));

    [Fact]
    public void Sources_that_report_no_safe_head_do_not_release_it() => Assert.Null(DerivationScenario.Run(818));

    [Theory]
    [InlineData(8_974)]
    [InlineData(9_442)]
    [InlineData(9_712)]
    public void Replica_that_derives_a_replacement_before_the_sources_keeps_it(int seed) => Assert.Null(RunSeed(seed));

    [Fact]
    public void Safe_block_of_a_resynced_source_supports_no_claim_on_its_old_branch() => Assert.Null(RunSeed(11_065));

    [Long]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Source_that_skips_the_parent_check_finalizes_no_dead_block(bool hasGossip)
    {
        string faults = SeedRun.Play(30, seed => KonaScenario.Run(seed, hasGossip));
        Assert.True(faults.Length == 0, faults);
    }

    [Long]
    [Fact]
    public void Diverged_source_finalizes_no_dead_block_at_any_L1_block_time()
    {
        string faults = SeedRun.Play(24, L1SpeedScenario.RunDiverged);
        Assert.True(faults.Length == 0, faults);
    }

    [Long]
    [Fact]
    public void Healthy_source_is_finalized_at_any_L1_block_time_in_both_modes()
    {
        string faults = SeedRun.Play(24, L1SpeedScenario.RunHealthy);
        Assert.True(faults.Length == 0, faults);
    }

    [Theory]
    [InlineData(true, null)]           // the safe block has no L1 origin until it is stored
    [InlineData(false, Hardfork)]      // the average since genesis is too long
    [InlineData(true, Hardfork + 100)]
    public void Forced_blocks_on_a_fast_L1_are_not_finalized(bool isExecution, int? speedUpAt)
    {
        const int History = 1_000;
        RollupPlan plan = speedUpAt is { } slot
            ? new(History + Hardfork) { SpeedUp = (History + slot, 2_000) }
            : new(History + Hardfork) { SlotMilliseconds = 3_000 };
        DerivationWorld world = new(plan, new Random(1));
        DerivingNode node = new(world.Rollup) { IsOutdated = true };
        world.Sources.Add(new DerivingSource("a", [node], isExecution));
        world.Restart(downtime: History);
        world.Run(History + 700);
        Assert.True(node.Finalized.Diverges(world.Rollup.Tip));
        world.Recover();
    }

    [Theory]
    [InlineData(false, FinalityWait.ParentCheck)]
    [InlineData(true, FinalityWait.Growth)]
    internal void Dead_branch_that_only_a_kona_node_extends_is_not_finalized_without_gossip(bool hasOpNode, FinalityWait wait)
    {
        DerivationWorld world = new(new RollupPlan(Hardfork, BatchInterval: 1, HasSpans: false), new Random(1));
        DerivingNode kona = new(world.Rollup) { RejectedHeight = Hardfork, SkipsParentCheck = true };
        DerivingNode opNode = new(world.Rollup) { RejectedHeight = Hardfork };
        world.Sources.Add(new DerivingSource("kona", [kona], ServesConfig: true));
        if (hasOpNode) world.Sources.Add(new DerivingSource("op-node", [opNode], ServesConfig: true));
        world.Run(Hardfork + 60);
        Assert.True(kona.Finalized.Diverges(world.Rollup.Tip));
        Assert.Equal(wait, world.Follower.Heads.ForkChoice!.FinalityWait);
        world.Run(200);
        world.Recover();
    }

    [Fact]
    public void Execution_client_of_a_kona_node_does_not_confirm_its_dead_branch()
    {
        DerivationWorld world = new(new RollupPlan(Hardfork, BatchInterval: 1, HasSpans: false), new Random(1));
        DerivingNode kona = new(world.Rollup) { RejectedHeight = Hardfork, SkipsParentCheck = true };
        world.Sources.Add(new DerivingSource("kona", [kona], ServesConfig: true));
        world.Sources.Add(new DerivingSource("execution", [kona], IsExecutionClient: true));
        world.Run(Hardfork + 60);
        Assert.True(kona.Finalized.Diverges(world.Rollup.Tip));
        Assert.Equal(FinalityWait.ParentCheck, world.Follower.Heads.ForkChoice!.FinalityWait);
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    [InlineData(false, false, false)]
    public void Healthy_kona_node_is_finalized_only_with_gossip_or_an_op_node(bool hasGossip, bool hasOpNode, bool expected)
    {
        DerivingNode kona = new(_world.Rollup) { HasP2P = true, SkipsParentCheck = true };
        DerivingNode lateOpNode = new(_world.Rollup) { Confirmations = 4, FinalityPoll = 12 };
        _world.Options = _world.Options with { Signer = hasGossip ? default(Address) : null };
        _world.Sources.Add(new DerivingSource("kona", [kona], ServesConfig: true));
        if (hasOpNode) _world.Sources.Add(new DerivingSource("op-node", [lateOpNode], ServesConfig: true));
        _world.Run(150);
        Assert.InRange(_world.FinalizedHeight, expected ? 90 : 0, expected ? 150 : 0);
    }

    [Fact]
    public void Source_whose_client_rejects_a_transaction_finalizes_no_dead_block_without_gossip() =>
        Run(new DerivingNode(_world.Rollup) { RejectedHeight = Hardfork });

    [Fact]
    public void Source_that_diverges_and_is_upgraded_while_OpSync_is_down_finalizes_no_dead_block()
    {
        DerivingNode node = new(_world.Rollup) { IsOutdated = true };
        _world.Sources.Add(new DerivingSource("a", [node]));
        _world.Run(Hardfork - 10);
        _world.Restart(downtime: 80);
        _world.Run(70);
        node.Upgrade();
        _world.Run(200);
        _world.Recover();
    }

    [Fact]
    public void Outdated_source_finalizes_no_dead_block_while_onConflict_is_sources()
    {
        DerivingNode node = new(_world.Rollup) { IsOutdated = true };
        _world.Options = _world.Options with { FollowsSourcesInConflict = true };
        _world.Sources.Add(new DerivingSource("a", [node], ServesConfig: true));
        _world.Run(100);
        node.Upgrade();
        _world.Run(200);
        _world.Recover();
    }

    [Fact]
    public void Span_batch_that_begins_below_the_divergence_finalizes_no_dead_block()
    {
        _world.Rollup.OverlapChance = 1;
        Run(new DerivingNode(_world.Rollup) { IsOutdated = true }, slots: 100);
    }

    [Fact]
    public void Source_that_reports_the_signed_tip_above_its_dead_branch_finalizes_nothing_at_the_first_start()
    {
        _world.Options = _world.Options with { Signer = default(Address) };
        _world.Restart(downtime: 270);
        Run(new DerivingNode(_world.Rollup) { IsOutdated = true, HasP2P = true, IsElSyncMode = true });
    }

    [Fact]
    public void Execution_client_of_a_diverged_kona_node_finalizes_no_dead_block_during_a_gossip_outage()
    {
        DerivationWorld world = new(new RollupPlan(Hardfork, HasSpans: false), new Random(1));
        DerivingNode node = new(world.Rollup) { IsOutdated = true, SkipsParentCheck = true };
        world.Options = world.Options with { Signer = default(Address) };
        world.Sources.Add(new DerivingSource("a", [node], IsExecutionClient: true));
        world.Run(100);
        world.NoGossipUntil = int.MaxValue;
        world.Run(100);
        Assert.True(node.Finalized.Diverges(world.Rollup.Tip));
        Assert.Equal(FinalityWait.Signature, world.Follower.Heads.ForkChoice!.FinalityWait);
        world.Recover();
    }

    private static void RunSeeds(int count)
    {
        string faults = SeedRun.Play(count, RunSeed);
        Assert.True(faults.Length == 0, faults);
    }

    private static string? RunSeed(int seed) => seed % 4 == 3 ? ProofScenario.Run(seed) : DerivationScenario.Run(seed);

    private void Run(DerivingNode node, int slots = 300)
    {
        _world.Sources.Add(new DerivingSource("a", [node]));
        _world.Run(slots);
        Assert.True(node.Finalized.Diverges(_world.Rollup.Tip));
        _world.Recover();
    }
}
