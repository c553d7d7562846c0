using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Op-nodes and their relatives after a start, and after the chain has replaced their blocks.</summary>
public sealed class OpNodeStartTests
{
    /// <summary>base-consensus has no heads until a block comes, whatever its execution client has.</summary>
    /// <param name="has">Newest block of that client.</param>
    /// <param name="seen">Where it was seen last.</param>
    /// <param name="isSilent">Whether it does not say what its client has.</param>
    [Theory]
    [InlineData(OpNodeKind.Base, 300, 300, false, 3)]
    [InlineData(OpNodeKind.NewBase, 300, null, false, 3)]
    [InlineData(OpNodeKind.Base, 300, 300, true, 3)]
    [InlineData(OpNodeKind.NewBase, 300, 300, true, 3)]
    [InlineData(OpNodeKind.Base, 300, 370, true, 6)]    // killed, it lost some
    [InlineData(OpNodeKind.Base, 460, 460, true, 3)]
    [InlineData(OpNodeKind.Base, 0, null, true, 12)]    // a new one
    public void Node_without_heads_is_brought_to_the_tip(OpNodeKind kind, int has, int? seen, bool isSilent, int seconds)
    {
        OpNodeWorld world = new(kind, has, (ulong?)seen, isSilent);
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(seconds));
    }

    /// <summary>It heard the newest block by gossip, and names it.</summary>
    [Fact]
    public void Head_that_its_execution_client_lacks_is_not_the_tip()
    {
        OpNodeWorld world = new(OpNodeKind.Base, has: 300);
        world.Node.Take(world.At(460), world.At(459).Hash);
        Assert.Equal(world.At(460), world.Node.Head);
        world.RunUntilTip();
        Assert.Equal(world.At(460), world.Node.Executed);
    }

    [Fact]
    public void Node_whose_client_never_gets_a_block_is_told()
    {
        OpNodeWorld world = new(OpNodeKind.NewBase, has: 300, seen: 400, isSilent: true);   // it takes no lower one any more
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(NodeState.Refusing, world.Queue.Status.State);
        Assert.Contains("restart it", world.Queue.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>op-node takes nothing below its head, and base-consensus has no reset.</summary>
    [Theory]
    [InlineData(OpNodeKind.OpNode, false, 1)]
    [InlineData(OpNodeKind.OpNode, true, 1)]
    [InlineData(OpNodeKind.Base, false, 0)]
    public void Node_on_a_replaced_block_is_at_the_tip_within_25_s(OpNodeKind kind, bool isSilent, int resets)
    {
        OpNodeWorld world = new(kind, has: 440, isSilent: isSilent) { Top = 445 };
        world.RunUntilTip();
        world.Reorganise(430);
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
        Assert.Equal(resets, world.Node.Resets);
    }

    [Fact]
    public void Light_node_that_ignores_payloads_is_reset_once_and_then_asks_for_the_engine_api()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 400);
        world.Node.FollowedSafe = world.At(430);
        world.RunFor(TimeSpan.FromMinutes(4));
        Assert.Equal((1, NodeState.Stopped), (world.Node.Resets, world.Queue.Status.State));
        Assert.Contains("Engine API", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Node.FollowedSafe = null;
        world.RunUntilTip();
    }

    /// <summary>The new branch is there, and stays below the block where both parted at first.</summary>
    [Fact]
    public void Node_follows_a_chain_that_goes_back_twice()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 440) { Top = 440 };
        world.Reorganise(430);
        world.Top = 429;
        world.RunFor(TimeSpan.FromSeconds(5));
        world.Reorganise(410);
        world.Top = 420;
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
    }

    /// <summary>L1 has taken back its safe block, and it does not say which blocks it has.</summary>
    [Fact]
    public void Node_whose_safe_block_is_above_the_chain_is_reset_and_gets_what_hangs_on_its_new_one()
    {
        ListStore store = new();
        Instant now = (Instant)DateTimeOffset.UnixEpoch;
        OpNodeDriver queue = new(now);
        NodeHeads heads = new(store.At(440), Safe: store.At(430));
        NodeStep step = new NodeStep.Look();
        for (int i = 0; i < 100 && step is not NodeStep.Push; i++)
        {
            step = queue.Next(new NodeSyncTarget(store.At(420)), now);
            if (step is NodeStep.Wait wait) now += wait.Timeout;
            else if (step is NodeStep.Look) queue.On(new NodeStepResult.Looked(heads, HeadRelation.Left), now);
            else if (step is NodeStep.Compare { Number: var at }) queue.On(new NodeStepResult.Untold(at, store.At(at)), now);
            else if (step is NodeStep.Reset) heads = heads with { Safe = store.At(400) };
        }

        Assert.Equal(new NodeStep.Push(401, 420, store.At(400).Hash), step);
    }

    /// <summary>The sequencer signed others, and L1 still supports the former ones: no reset helps.</summary>
    [Fact]
    public void Node_that_a_reset_does_not_help_is_reset_once()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 440);
        world.Reorganise(430);
        world.Node.Dead.Clear();
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((1, NodeState.Waiting), (world.Node.Resets, world.Queue.Status.State));
        Assert.Contains("block 440", world.Queue.Status.Text, StringComparison.Ordinal);
    }
}
