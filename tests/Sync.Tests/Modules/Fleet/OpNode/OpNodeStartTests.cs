using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.OpNode;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.OpNode;

/// <summary>Tests op-node and similar consensus clients after startup and after a reorg.</summary>
public sealed class OpNodeStartTests
{
    /// <summary>base-consensus reports no heads until it receives a block, regardless of what its execution client has.</summary>
    /// <param name="has">The execution client's latest block.</param>
    /// <param name="seen">The node's last known height.</param>
    /// <param name="isSilent">True if the node does not report its execution client's head.</param>
    [Theory]
    [InlineData(OpNodeKind.Base, 300, 300, false, 3)]
    [InlineData(OpNodeKind.NewBase, 300, null, false, 3)]
    [InlineData(OpNodeKind.Base, 300, 300, true, 3)]
    [InlineData(OpNodeKind.NewBase, 300, 300, true, 3)]
    [InlineData(OpNodeKind.Base, 300, 370, true, 6)]    // lost blocks when it was killed
    [InlineData(OpNodeKind.Base, 460, 460, true, 3)]
    [InlineData(OpNodeKind.Base, 0, null, true, 12)]    // a new node
    internal void Node_without_heads_is_brought_to_the_tip(OpNodeKind kind, int has, int? seen, bool isSilent, int seconds)
    {
        OpNodeWorld world = new(kind, has, (ulong?)seen, isSilent);
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(seconds));
    }

    /// <summary>The node received the latest block by gossip and reports it as its head.</summary>
    [Fact]
    public void Node_that_reports_the_tip_is_synced_until_its_execution_client_has_executed_it()
    {
        OpNodeWorld world = new(OpNodeKind.Base, has: 300);
        world.Node.Take(world.At(460), world.At(459).Hash);
        Assert.Equal(world.At(460), world.Node.Head);
        world.RunUntilTip();
        Assert.Equal(world.At(460), world.Node.Executed);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(60)]
    public void Node_without_a_head_is_reported_with_advice_to_add_its_Engine_API(int seconds)
    {
        OpNodeWorld world = new(OpNodeKind.NewBase, has: 300, seen: 400, isSilent: true);
        world.RunFor(TimeSpan.FromSeconds(seconds));
        Assert.Contains("opsync nodes add NAME --engine URL", world.Driver.Status.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Node_that_accepts_none_of_the_blocks_sent_is_reported_with_advice_to_restart_it()
    {
        OpNodeWorld world = new(OpNodeKind.NewBase, has: 300, seen: 400, isSilent: true);   // it no longer accepts lower blocks
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(NodeState.Refusing, world.Driver.Status.State);
        Assert.Contains("restart it", world.Driver.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>op-node ignores payloads below its head, and base-consensus has no reset.</summary>
    [Theory]
    [InlineData(OpNodeKind.OpNode, false, 1)]
    [InlineData(OpNodeKind.OpNode, true, 1)]
    [InlineData(OpNodeKind.Base, false, 0)]
    internal void Node_on_a_replaced_block_is_at_the_tip_within_25_s(OpNodeKind kind, bool isSilent, int resets)
    {
        OpNodeWorld world = new(kind, has: 440, isSilent: isSilent) { Top = 445 };
        world.RunUntilTip();
        world.Reorganise(430);
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
        Assert.Equal(resets, world.Node.Resets);
    }

    [Fact]
    public void Light_op_node_that_ignores_payloads_is_reset_once_then_the_status_advises_the_Engine_API()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 400);
        world.Node.FollowedSafe = world.At(430);
        world.RunFor(TimeSpan.FromMinutes(4));
        Assert.Equal((1, NodeState.Stopped), (world.Node.Resets, world.Driver.Status.State));
        Assert.Contains("Engine API", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Node.FollowedSafe = null;
        world.RunUntilTip();
    }

    /// <summary>With <c>--syncmode=execution-layer</c>, op-node reports the first block that it receives as its head.</summary>
    [Fact]
    public void Op_node_is_reset_again_when_gossip_arrives_before_the_posted_blocks()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 400);
        world.Node.IsLeavingSync = true;
        world.Node.Take(world.At(440), world.At(439).Hash);
        for (int step = 0; step < 1_000 && world.Node.Resets == 0; step++) world.RunFor(TimeSpan.FromMilliseconds(1));
        world.Node.Take(world.At(450), world.At(449).Hash);
        world.RunUntilTip();
        Assert.Equal(2, world.Node.Resets);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reset_that_times_out_is_repeated(bool isReorgedOut)
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: isReorgedOut ? 440 : 400) { LostResets = 2 };
        if (isReorgedOut)
        {
            world.Reorganise(430);
        }
        else
        {
            world.Node.IsLeavingSync = true;
            world.Node.Take(world.At(440), world.At(439).Hash);
        }

        world.RunUntilTip();

        Assert.Equal((0, 1), (world.LostResets, world.Node.Resets));
    }

    /// <summary>The second branch ends below the fork point of the first reorg.</summary>
    [Fact]
    public void Node_follows_two_successive_reorgs()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 440) { Top = 440 };
        world.Reorganise(430);
        world.Top = 429;
        world.RunFor(TimeSpan.FromSeconds(5));
        world.Reorganise(410);
        world.Top = 420;
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
    }

    /// <summary>An L1 reorg has removed the node's safe block, and the node does not report its blocks by height.</summary>
    [Fact]
    public void Node_whose_safe_head_is_above_the_chain_is_reset_and_synced_from_its_new_safe_head()
    {
        ListStore store = new();
        Instant now = (Instant)DateTimeOffset.UnixEpoch;
        OpNodeDriver driver = new(now);
        NodeHeads heads = new(store.At(440), Safe: store.At(430));
        NodeStep step = new NodeStep.GetHeads();
        for (int i = 0; i < 100 && step is not NodeStep.Push; i++)
        {
            step = driver.Next(new NodeSyncTarget(store.At(420)), now);
            if (step is NodeStep.Wait wait) now += wait.Timeout;
            else if (step is NodeStep.GetHeads) driver.On(new NodeStepResult.HeadsReported(heads, HeadRelation.Left), now);
            else if (step is NodeStep.Compare { Number: var at })
                driver.On(new NodeStepResult.BlockUnavailable(at, store.At(at)), now);
            if (step is not NodeStep.Reset) continue;
            heads = heads with { Safe = store.At(400) };
            driver.On(new NodeStepResult.WasReset(), now);
        }

        Assert.Equal(new NodeStep.Push(401, 420, store.At(400).Hash), step);
    }

    /// <summary>The sequencer signed different blocks, but L1 still supports the old ones, so a reset cannot help.</summary>
    [Fact]
    public void Ineffective_reset_is_not_repeated()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 440);
        world.Reorganise(430);
        world.Node.Dead.Clear();
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((1, NodeState.Waiting), (world.Node.Resets, world.Driver.Status.State));
        Assert.Contains("block 440", world.Driver.Status.Text, StringComparison.Ordinal);
    }
}
