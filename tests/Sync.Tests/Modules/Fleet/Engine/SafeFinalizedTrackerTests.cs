using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Tests the safe and finalized heads sent to an execution client.</summary>
public sealed class SafeFinalizedTrackerTests
{
    [Fact]
    public void Safe_and_finalized_heads_are_not_sent_before_the_client_has_them()
    {
        EngineWorld world = new();
        world.RunUntilTip();
        Assert.DoesNotContain(world.Choices, static c => c.Safe?.Number > c.Head.Number || c.Finalized?.Number > c.Head.Number);
        Assert.Equal((world.At(440), world.At(420)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Fact]
    public void Safe_and_finalized_heads_are_not_sent_without_a_trusted_source()
    {
        EngineWorld world = new() { SafeLag = null };
        world.GiveFork(from: 300, to: 350, finalized: 250);   // the client's own finalized head is not echoed back
        world.RunUntilTip();
        Assert.All(world.Choices, static c => Assert.Equal((null, null), (c.Safe, c.Finalized)));
    }

    /// <summary>The store may be wrong, and the client right.</summary>
    [Fact]
    public void Finalized_block_of_a_client_is_reorged_only_with_a_trusted_source()
    {
        EngineWorld world = new() { SafeLag = null };
        world.GiveFork(from: 300, to: 350, finalized: 320);
        BlockId head = world.Engine.Head;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((NodeState.Stopped, head), (world.Driver.Status.State, world.Engine.Head));
        Assert.Contains("chains[].source", world.Driver.Status.Text, StringComparison.Ordinal);
        world.SafeLag = 20;
        world.RunUntilTip();
    }

    /// <summary>L1 shows which of the client's heads it supports, not which blocks the trusted source has.</summary>
    [Fact]
    public void Heads_supported_by_L1_set_the_resume_point_but_are_not_sent_as_safe_or_finalized()
    {
        EngineWorld world = new(new EngineDriverOptions { ChecksHeads = true }) { SafeLag = null };
        world.Supported = new NodeHeads(world.At(200), world.At(150), world.At(100));
        world.GiveFork(from: 460, to: 300);
        world.RunUntilTip();
        int asked = world.Steps.FindIndex(static s => s is not NodeStep.GetHeads);
        Assert.IsType<NodeStep.FindHeads>(world.Steps[asked]);
        Assert.Equal(200UL, Assert.IsType<NodeStep.Compare>(world.Steps[asked + 1]).Number);
        Assert.All(world.Choices, static c => Assert.Equal((null, null), (c.Safe, c.Finalized)));
    }

    [Fact]
    public void Lowered_safe_head_is_sent_to_the_client()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { SafeLag = 2 };
        world.RunUntilTip();
        Assert.Equal(world.At(458), world.Engine.Safe);
        world.Reorganise(450);
        world.SafeLag = 15;
        world.RunUntilTip();
        Assert.Equal((world.At(445), world.At(430)), (world.Engine.Safe, world.Engine.Finalized));
    }

    /// <summary>The client finalized a branch that L1 has reorged out. It must recover without a new database.</summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    internal void Client_that_finalized_a_non_canonical_block_recovers(ClientKind kind)
    {
        EngineWorld world = new(kind: kind);
        world.GiveFork(from: 300, to: 350, finalized: 320);
        Assert.NotEqual(world.At(320), world.Engine.Finalized);
        world.RunUntilTip();
        Assert.Equal((world.At(440), world.At(420)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Fact]
    public void Client_with_a_different_genesis_is_reported()
    {
        EngineWorld world = new();
        BlockId genesis = world.Chain[0];
        world.Chain[0] = new BlockId(0, world.Chain[1].Hash);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Contains("another genesis", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Chain[0] = genesis;
        world.RunUntilTip();
    }

    /// <summary>The canonical chain changed between two steps, so the silo sent the client nothing.</summary>
    [Fact]
    public void Driver_waits_and_polls_the_client_again_after_an_outdated_forkchoice_update()
    {
        EngineWorld world = new();
        int questions = 0;
        EngineDriver driver = world.Driver;
        NodeStep step = driver.Next(world.Tip, world.Now);
        Assert.IsType<NodeStep.GetHeads>(step);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(world.At(460)), HeadRelation.Canonical), world.Now);
        Instant now = world.Now + TimeSpan.FromSeconds(3);   // no other driver was detected
        HeadTags tags = new(world.Tip.Safe, world.Tip.Finalized);
        while (driver.Next(world.Tip, now) is var question and not NodeStep.UpdateForkchoice)
        {
            if (question is NodeStep.Confirm) driver.On(new NodeStepResult.Confirmed(tags), now);
            else driver.On(new NodeStepResult.Compared(460, world.At(460), world.At(460)), now);
            Assert.InRange(++questions, 1, 2);
        }

        driver.On(new NodeStepResult.Outdated(), now);
        Assert.IsType<NodeStep.Wait>(driver.Next(world.Tip, now));
        Assert.IsType<NodeStep.GetHeads>(driver.Next(world.Tip, now + TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Client_that_rejects_the_safe_and_finalized_heads_still_gets_its_blocks()
    {
        EngineWorld world = new();
        world.Fault = () => world.Steps[^1] is NodeStep.UpdateForkchoice { Safe: not null } ? NodeStatusCode.BadHeads : null;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(460UL, world.Engine.Head.Number);
        world.Fault = static () => null;
        world.RunUntilTip();
        Assert.Equal(world.At(440), world.Engine.Safe);
    }

    [Fact]
    public void Client_with_another_block_at_the_safe_height_gets_no_tags_until_a_later_query_confirms_it()
    {
        EngineWorld world = new();
        world.GiveFork(from: 430, to: 460);
        BlockId head = world.Engine.Head;
        NodeStep.Confirm confirm = new(head, world.Tip) { ClientHead = head };
        Assert.Equal(new NodeStepResult.Confirmed(default), world.Do(confirm, new SimEngineCalls(world.Engine)));

        SafeFinalizedTracker tracker = new();
        HeadTags wanted = new(world.At(440), world.At(420));
        Assert.True(tracker.TryBeginConfirmation(head, wanted, isBatch: false, world.Now));
        Assert.False(tracker.TryBeginConfirmation(head, wanted, isBatch: false, world.Now));
        Assert.True(tracker.TryBeginConfirmation(head, wanted, isBatch: false, world.Now + TimeSpan.FromSeconds(10)));
    }
}
