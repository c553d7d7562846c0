using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// Finality by <c>optimism_safeHeadAtL1Block</c>, with one scenario for each condition of the proof. By default, the first batch
/// ends at block 99 and is posted in slot 100, and L1 finalizes it in slot 120.
/// </summary>
public sealed class SafeHeadProofTests
{
    private static readonly RollupPlan Plan = new(Rollup.Never, BatchInterval: 100);

    private DerivationWorld _world = Create(Plan);

    private Rollup Rollup => _world.Rollup;

    /// <summary>No poll sees the batch as safe before it is finalized, because OpSync is down or L1 is fast.</summary>
    [Theory]
    [InlineData(true, true, 99)]
    [InlineData(true, false, 99)]
    [InlineData(false, true, 0)]
    [InlineData(false, false, 0)]
    public void Batch_that_was_never_seen_as_safe_is_finalized_only_by_proof(bool hasProof, bool isDown, int finalized)
    {
        AddSource(new DerivingNode(Rollup) { HasP2P = true, HasSafeHeadDatabase = hasProof });
        _world.Follower.Ranges.PageLength = 1_000;
        _world.RunUntil(50);
        if (isDown) _world.Restart(downtime: 80);
        _world.SkipsPolls = true;
        _world.RunUntil(130);
        _world.SkipsPolls = false;
        _world.Run(3);
        Assert.Equal(finalized, _world.FinalizedHeight);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void Mark_waits_until_L1_has_finalized_its_batch_and_a_challenge_has_ended(int challengeWindow)
    {
        _world = Create(Plan with { ChallengeWindow = challengeWindow });
        DerivingNode node = AddSource(new DerivingNode(Rollup) { HasP2P = true, HasSafeHeadDatabase = true });
        _world.RunUntil(35);
        node.CompleteElSync(Rollup.Tip);
        RunWithoutEarlyFinality(until: 160);

        // With Alt-DA, the proof is older than the block that inference confirms.
        Assert.Equal(99, _world.FinalizedHeight);
    }

    /// <summary>An op-node that becomes a light node keeps responding with its last record.</summary>
    [Theory]
    [InlineData(0, false, null)]
    [InlineData(0, true, nameof(ProofFault.Outdated))]
    [InlineData(30, false, nameof(ProofFault.AltDaWindow))]
    public void Record_is_not_the_evidence_once_inference_confirms_a_higher_block(int challengeWindow, bool isOld, string? fault)
    {
        _world = Create(Plan with { BatchInterval = 5, ChallengeWindow = challengeWindow });
        DerivingNode node = AddSource(new DerivingNode(Rollup) { HasP2P = true, HasSafeHeadDatabase = true });
        _world.RunUntil(150);
        if (isOld) node.StopsRecording = true;
        _world.RunUntil(220);

        Assert.InRange(_world.FinalizedHeight, 151, Rollup.Reference.Finalized.Number);
        Assert.Equal(fault, _world.Follower.Reconciler.Sources.FindProofFault("a")?.ToString());
    }

    [Fact]
    public void Record_of_a_reorged_L1_block_is_not_used_before_the_source_has_read_that_far()
    {
        DerivingNode node = AddSource(new DerivingNode(Rollup) { HasP2P = true, HasSafeHeadDatabase = true, StartDelay = 80 });
        LoseFirstBatch();
        node.Restart();
        node.CompleteElSync(Rollup.Tip);
        RunWithoutEarlyFinality(until: 145);
    }

    /// <summary>The Alt-DA windows are 60 L1 blocks, and finalized L1 ends at 184.</summary>
    [Theory]
    [InlineData(150, null)]
    [InlineData(190, 124UL)]
    public void Record_is_not_requested_from_a_source_that_stopped_within_the_Alt_DA_windows(int stoppedAt, ulong? height)
    {
        _world = Create(Plan with { ChallengeWindow = 30 });
        DerivingNode node = AddSource(new DerivingNode(Rollup));
        _world.RunUntil(stoppedAt);
        node.L1Speed = 0;
        _world.RunUntil(200);

        using JsonDocument response = new SourceResponses(Rollup).SyncStatus(node, node.FinalizedL1);
        Assert.Null(SyncStatus.Read(response.RootElement, out SyncStatus? status));
        Assert.Equal(height, SafeHeadRecord.FindL1Height(status!, Rollup.Chain));
    }

    /// <summary>Without an L1 endpoint, this breaks assumption 6 of ADR 10.</summary>
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 99)]
    public void Record_of_a_reorged_L1_block_from_another_node_behind_the_URL_is_rejected_by_L1(bool hasL1, int finalized)
    {
        DerivingNode frozen = new(Rollup) { HasP2P = true, HasSafeHeadDatabase = true };
        DerivingNode synced = new(Rollup) { HasP2P = true };
        AddSource(frozen, synced);
        _world.HasL1Endpoint = hasL1;
        LoseFirstBatch();
        frozen.NoL1Until = Rollup.Never;
        synced.CompleteElSync(Rollup.Tip);
        _world.RunUntil(145);
        Assert.Equal(finalized, _world.FinalizedHeight);
    }

    /// <summary>An op-supernode records a block before it has verified its messages from other chains.</summary>
    [Fact]
    public void Record_above_the_finalized_head_of_the_source_confirms_only_that_head()
    {
        _world = Create(Plan with { BatchInterval = 5 });
        DerivingNode node = AddSource(new DerivingNode(Rollup) { HasP2P = true, HasSafeHeadDatabase = true, IsSupernode = true });
        _world.Follower.Ranges.PageLength = 1_000;
        _world.Restart(downtime: 90);
        _world.RunUntil(50);
        node.FinalizesL2 = false;
        _world.RunUntil(100);
        Assert.InRange(node.Finalized.Number, 1, Rollup.Reference.Finalized.Number - 1);
        Assert.Equal(node.Finalized.Number, _world.FinalizedHeight);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Record_of_a_mark_confirms_nothing(bool isLight, bool isBaseConsensus)
    {
        DerivingNode node = AddSource(new DerivingNode(Rollup)
        {
            HasP2P = true,
            HasSafeHeadDatabase = true,
            IsLight = isLight,
            SkipsParentCheck = isBaseConsensus,
        });
        _world.RunUntil(35);
        node.CompleteElSync(Rollup.Tip);
        RunWithoutEarlyFinality(until: 110);

        // The parser already rejects the record of a light op-node.
        Assert.Equal(isLight ? null : ProofFault.NotDerived, _world.Follower.Reconciler.Sources.FindProofFault("a"));
    }

    /// <summary>The sequencer signs another branch above block 90, although L1 has the batch of the first one.</summary>
    [Fact]
    public void Record_of_another_branch_confirms_no_mark_of_another_node_behind_the_URL()
    {
        DerivingNode deriving = new(Rollup) { HasP2P = true, HasSafeHeadDatabase = true };
        DerivingNode synced = AddSource(new DerivingNode(Rollup) { HasP2P = true }, deriving);
        _world.RunUntil(101);
        Rollup.IgnoresL1Until = Rollup.Never;
        Rollup.BatcherDownUntil = Rollup.Never;
        Rollup.Tip = Rollup.Tip.At(90);
        _world.RunUntil(105);
        synced.CompleteElSync(Rollup.Tip.At(95));
        _world.RunUntil(150);
        Assert.True(synced.Finalized.Diverges(Rollup.Reference.Finalized));
        Assert.Equal(0, _world.FinalizedHeight);
    }

    /// <summary>A claim must be linked too, so scenarios fail only if both of these checks are missing.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Record_confirms_a_block_only_if_it_is_linked_to_the_head_and_to_that_block(bool linksToHead, bool linksToBlock)
    {
        _world.RunUntil(20);
        RollupBlock recorded = BlockAt(10, linksToHead);
        RollupBlock finalized = BlockAt(5, linksToBlock);
        AncestryIndex ancestry = new();
        foreach (RollupBlock block in Rollup.Blocks.Values) ancestry.Add(new KnownBlock(block.Ref, block.Transactions.Content));
        ForkChoiceContext context = new(new(), new([]), ancestry, Rollup.Chain, _world.Options, Now: default);
        SafeHeadProof proof = new(context, new SelectedChain(context, Rollup.Tip.Ref.Id, signed: null));
        SourceHeads report = new(null, finalized.Ref, finalized.Ref) { Proof = new(Rollup.L1[15].Id, recorded.Ref.Id) };

        Assert.Equal(linksToHead && linksToBlock ? finalized.Ref.Id : null, proof.FindConfirmed(report));

        RollupBlock BlockAt(int number, bool isCanonical) =>
            isCanonical ? Rollup.Tip.At(number) : Rollup.Build(Rollup.Tip.At(number - 1), Transactions.Deposits);
    }

    private static DerivationWorld Create(RollupPlan plan)
    {
        DerivationWorld world = new(plan, new Random(1));
        world.Options = world.Options with { Signer = default(Address) };
        return world;
    }

    /// <summary>Adds one URL for the nodes, and returns the first.</summary>
    private DerivingNode AddSource(params DerivingNode[] nodes)
    {
        _world.Sources.Add(new DerivingSource("a", nodes, ServesConfig: true));
        return nodes[0];
    }

    private void LoseFirstBatch()
    {
        _world.RunUntil(101);
        Rollup.ReorgL1(2);
        Rollup.BatcherDownUntil = Rollup.Never;
    }

    private void RunWithoutEarlyFinality(int until)
    {
        while (Rollup.Slot < until)
        {
            _world.Run(1);
            Assert.InRange(_world.FinalizedHeight, 0, Rollup.Reference.Finalized.Number);
        }
    }
}
