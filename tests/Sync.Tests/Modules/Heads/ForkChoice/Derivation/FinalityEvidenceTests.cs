using OpSync.Codec.Primitives;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// How late OpSync finalizes in the typical cases of rule F1, with Ethereum's timing: an epoch has 32 slots of 12 s. The growth
/// of rule F2 takes 2 slots.
/// </summary>
public sealed class FinalityEvidenceTests
{
    private const int Epoch = 32;
    private const int FrequentBatches = 5;
    private const int RareBatches = 200;

    public enum Kind
    {
        OpNode,
        LightOpNode,
        Execution,
    }

    [Theory]
    [InlineData(Kind.OpNode, FrequentBatches, 0, 2)]
    [InlineData(Kind.OpNode, RareBatches, 0, 2)]
    [InlineData(Kind.LightOpNode, FrequentBatches, 0, 2)]
    [InlineData(Kind.LightOpNode, FrequentBatches, 20, 34)]   // its own poll of L1 finality is late
    [InlineData(Kind.LightOpNode, RareBatches, 0, 138)]       // until the next batch
    [InlineData(Kind.LightOpNode, RareBatches, 20, 138)]
    [InlineData(Kind.Execution, FrequentBatches, 0, 2)]
    [InlineData(Kind.Execution, RareBatches, 0, 138)]
    public void Normal_operation(Kind kind, int batchInterval, int finalizedL1Lag, int slotsMax)
    {
        (DerivationWorld world, DerivingNode node) = Create(kind, batchInterval);
        world.FinalizedL1Lag = finalizedL1Lag;
        world.RunUntil(300);
        for (int i = 0; i < 4; i++) Assert.InRange(MeasureNextDelay(world, node), 0, slotsMax);
    }

    /// <summary>The block was batched before the start, so the source's next finalized block must follow.</summary>
    [Theory]
    [InlineData(Kind.OpNode, 0)]
    [InlineData(Kind.OpNode, 600)]
    [InlineData(Kind.LightOpNode, 0)]
    [InlineData(Kind.Execution, 0)]
    [InlineData(Kind.Execution, 600)]
    public void Restart(Kind kind, int challengeWindow)
    {
        (DerivationWorld world, DerivingNode node) = Create(kind, FrequentBatches, challengeWindow);
        world.RunUntil(challengeWindow + 300);
        world.Restart();
        Assert.InRange(MeasureNextDelay(world, node), 0, Epoch + 2);
    }

    [Theory]
    [InlineData(Kind.OpNode, 0)]
    [InlineData(Kind.OpNode, 600)]
    [InlineData(Kind.LightOpNode, 0)]
    [InlineData(Kind.Execution, 0)]
    public void Reload_or_move_to_another_silo(Kind kind, int challengeWindow)
    {
        (DerivationWorld world, DerivingNode node) = Create(kind, FrequentBatches, challengeWindow);
        world.RunUntil(challengeWindow + 300);
        world.Reload();
        Assert.InRange(MeasureNextDelay(world, node), 0, 2);
    }

    /// <summary>The L1 position of a light op-node is that of another node, and explains none of its heads.</summary>
    [Theory]
    [InlineData(Kind.OpNode, 2)]
    [InlineData(Kind.LightOpNode, 3 * Epoch)]
    public void Source_that_is_catching_up(Kind kind, int slotsMax)
    {
        (DerivationWorld world, DerivingNode node) = Create(kind, FrequentBatches);
        node.DownUntil = 400;
        node.Speed = 4;
        world.RunUntil(405);
        world.Restart();
        world.Run(1);
        int finalized = node.Finalized.Number;
        world.Run(slotsMax);
        Assert.InRange(world.FinalizedHeight, finalized, int.MaxValue);
        Assert.True(finalized > 0);
    }

    /// <summary>A commitment can be dropped until the sequencing window and both Alt-DA windows have ended.</summary>
    [Fact]
    public void Alt_DA_mark_below_a_batch_that_can_still_be_challenged()
    {
        (DerivationWorld world, DerivingNode node) = Create(Kind.OpNode, batchInterval: 140, challengeWindow: 150, window: 150);
        world.RunUntil(10);
        node.Restore(world.Rollup.Tip);
        world.RunUntil(340);
        Assert.Equal((10, 0), (node.Finalized.Number, world.FinalizedHeight));
        Assert.InRange(MeasureNextDelay(world, node), 0, 2);
    }

    [Fact]
    public void Source_that_stops_finalizing_before_a_start()
    {
        (DerivationWorld world, DerivingNode node) = Create(Kind.OpNode, FrequentBatches, window: 300);
        world.Follower.Ranges.PageLength = 1_000;
        world.Restart(downtime: 800);
        world.RunUntil(300);
        node.FinalizesL2 = false;
        world.RunUntil(804);
        Assert.Equal(node.Finalized.Number, world.FinalizedHeight);
    }

    [Fact]
    public void First_block_that_an_execution_client_reports()
    {
        (DerivationWorld world, DerivingNode node) = Create(Kind.Execution, RareBatches);
        world.Restart(downtime: 300);
        world.RunUntil(300);
        int first = node.Finalized.Number;
        while (node.Finalized.Number == first) world.Run(1);
        world.Run(2);
        Assert.Equal((199, 199), (first, world.FinalizedHeight));
    }

    /// <summary>The source finalizes exactly the safe heads that OpSync has missed.</summary>
    [Theory]
    [InlineData(Kind.OpNode)]
    [InlineData(Kind.Execution)]
    public void Block_that_no_poll_saw_as_safe(Kind kind)
    {
        (DerivationWorld world, DerivingNode node) = Create(kind, batchInterval: 1);
        for (int slot = 1; slot <= 400; slot++)
        {
            // The last batch of every epoch is missed.
            world.SkipsPolls = slot % Epoch == 0 && slot > 100;
            world.Run(1);
        }

        Assert.InRange(world.FinalizedHeight, node.Finalized.Number - (3 * Epoch), node.Finalized.Number);
    }

    private static (DerivationWorld, DerivingNode) Create(
        Kind kind, int batchInterval, int challengeWindow = 0, int window = 3_600)
    {
        RollupPlan plan = new(
            Rollup.Never, Epoch, BatchInterval: batchInterval, ChallengeWindow: challengeWindow, Window: window);
        DerivationWorld world = new(plan, new Random(1));
        DerivingNode node = new(world.Rollup) { HasP2P = true, IsLight = kind == Kind.LightOpNode };
        world.Options = world.Options with { Signer = default(Address) };
        world.Sources.Add(new DerivingSource("a", [node], kind == Kind.Execution, ServesConfig: true));
        return (world, node);
    }

    /// <summary>Returns the slots from the source's next finalization until OpSync has finalized that block.</summary>
    private static int MeasureNextDelay(DerivationWorld world, DerivingNode node)
    {
        for (RollupBlock before = node.Finalized; node.Finalized == before;) world.Run(1);
        int height = node.Finalized.Number;
        int slots = 0;
        for (; world.FinalizedHeight < height && slots < 1_000; slots++) world.Run(1);
        return slots;
    }
}
