using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.OpNode;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet.OpNode;

/// <summary>Tests syncing an op-node, whose only acknowledgment of a payload is its head.</summary>
public sealed class OpNodeDriverTests
{
    private static readonly Instant Start = (Instant)DateTimeOffset.UnixEpoch;

    [Theory]
    [InlineData(HeadRelation.Replaced)]
    [InlineData(HeadRelation.Left)]
    internal void Node_on_a_reorged_branch_is_not_at_the_tip(HeadRelation place)
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        OpNodeDriver driver = new(Start);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[400]), place), Start);
        Assert.Equal(400UL, Assert.IsType<NodeStep.Compare>(driver.Next(new NodeSyncTarget(chain[400]), Start)).Number);
        Assert.Equal(NodeState.Waiting, driver.Status.State);
        Assert.Contains("block 400", driver.Status.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Node_gets_no_blocks_from_a_silo_that_may_have_been_replaced(bool mayBeReplaced)
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        OpNodeDriver driver = new(Start) { MayBeReplaced = mayBeReplaced };
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[400]), HeadRelation.Canonical), Start);
        Assert.Equal(!mayBeReplaced, driver.Next(new NodeSyncTarget(chain[410]), Start) is NodeStep.Push);
    }

    [Fact]
    public void Blocks_that_are_not_stored_are_backfilled_and_the_node_is_polled_again()
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        NodeSyncTarget target = new(chain[410]);
        OpNodeDriver driver = new(Start);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[400]), HeadRelation.Canonical), Start);
        Assert.IsType<NodeStep.Push>(driver.Next(target, Start));

        driver.On(new NodeStepResult.Pushed(null, 0, PushStopReason.Missing), Start);
        Assert.Equal(new NodeStep.Fetch(401, 410), driver.Next(target, Start));

        driver.On(new NodeStepResult.BackfillRequested("Backfilling."), Start);
        Assert.Equal(NodeState.Waiting, driver.Status.State);
        Assert.IsType<NodeStep.GetHeads>(driver.Next(target, Start + TimeSpan.FromMinutes(1)));
    }

    /// <summary>The node may report no heads during a reset, and a second reset would abort the first.</summary>
    [Fact]
    public void Node_on_a_non_canonical_branch_is_reset_once()
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        Instant now = Start;
        OpNodeDriver driver = new(now);
        BlockId dead = new(400, chain[1].Hash);
        int resets = 0;
        for (bool isFinding = false; now < Start + TimeSpan.FromMinutes(5); now += TimeSpan.FromMilliseconds(50))
        {
            NodeStep step = driver.Next(new NodeSyncTarget(chain[401]), now);
            if (step is NodeStep.Reset) (resets, isFinding) = (resets + 1, true);
            NodeStepResult? reply = step switch
            {
                NodeStep.GetHeads when isFinding => new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.NotReady)),
                NodeStep.GetHeads => new NodeStepResult.HeadsReported(new NodeHeads(dead), HeadRelation.Replaced),
                NodeStep.Compare c => new NodeStepResult.Compared(
                    c.Number, c.Number < 400 ? chain[(int)c.Number] : dead, chain[(int)c.Number]),
                NodeStep.Push p => new NodeStepResult.Pushed(chain[(int)p.Last], (int)(p.Last - p.First) + 1),
                NodeStep.Reset => new NodeStepResult.WasReset(),
                _ => null,
            };
            if (reply is not null) driver.On(reply, now);
            if (step is NodeStep.GetHeads) isFinding = false;
        }

        Assert.Equal(1, resets);
    }

    [Theory]
    [InlineData(NodeStatusCode.NoMethod, "--rpc.enable-admin")]
    [InlineData(NodeStatusCode.TooLarge, "5 MiB")]
    internal void Refused_payload_is_explained_in_the_status(NodeStatusCode status, string words)
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        OpNodeDriver driver = new(Start);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[400]), HeadRelation.Canonical), Start);
        Assert.IsType<NodeStep.Push>(driver.Next(new NodeSyncTarget(chain[460]), Start));
        driver.On(new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, new NodeRpcResponse(status), chain[401]), Start);
        Assert.Equal(NodeState.Refusing, driver.Status.State);
        Assert.Contains(words, driver.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>proxyd's error does not name the method.</summary>
    [Fact]
    public void Query_blocked_by_a_proxy_is_not_blamed_on_the_admin_API()
    {
        OpNodeDriver driver = new(Start);
        NodeRpcResponse answer = new(NodeStatusCode.NoMethod, "rpc method is not whitelisted");
        driver.On(new NodeStepResult.Failed(answer), Start);
        Assert.Contains("or its proxy", driver.Status.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("--rpc.enable-admin", driver.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>
    /// Payloads are lost, and the node restarts with fewer blocks, receives some by gossip, or stops responding. It must reach
    /// the tip without ever queuing more than one window of blocks.
    /// </summary>
    [Fact]
    public void Node_reaches_the_tip_after_random_failures()
    {
        List<BlockId> chain = DevnetBlocks.Ids;
        for (int seed = 0; seed < 500; seed++)
        {
            Random random = Seeds.Create(0x09de + seed);
            Instant now = Start, calm = now + TimeSpan.FromMinutes(5), end = now + TimeSpan.FromMinutes(15);
            OpNodeDriver driver = new(now);
            SortedSet<ulong> waiting = [];
            ulong head = 0, top = (ulong)random.Next(1, 460);
            while (now < end)
            {
                bool isBad = now < calm && random.Next(20) == 0;
                if (now >= calm) top = 460;
                if (isBad && random.Next(4) == 0) (head, waiting) = ((ulong)random.Next((int)head + 1), []);
                if (isBad && random.Next(4) == 0) waiting.Clear();
                if (isBad && random.Next(4) == 0) head = Math.Min(top, head + 5);
                NodeStep step = driver.Next(new NodeSyncTarget(chain[(int)top]), now);
                now += TimeSpan.FromMilliseconds(1);
                switch (step)
                {
                    case NodeStep.Wait wait: now += wait.Timeout; break;
                    case var _ when isBad:
                        driver.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable)), now);
                        break;
                    case NodeStep.GetHeads:
                        while (waiting.Remove(head + 1)) head++;
                        waiting.RemoveWhere(n => n <= head);
                        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[(int)head]), HeadRelation.Canonical), now);
                        break;
                    case NodeStep.Push push:
                        for (ulong n = push.First; n <= push.Last; n++) waiting.Add(n);
                        Assert.True(
                            waiting.Count <= OpNodeDriver.WindowMax, $"{Seeds.Describe(0x09de + seed)}: {waiting.Count} wait");
                        driver.On(new NodeStepResult.Pushed(chain[(int)push.Last], (int)(push.Last - push.First) + 1), now);
                        break;
                    default: throw new InvalidOperationException($"{step}");
                }
            }

            Assert.True(
                head == 460 && driver.Status.State == NodeState.AtTip,
                $"{Seeds.Describe(0x09de + seed)}: {head}, {driver.Status}");
        }
    }
}
