using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>What real clients did on a bad day: each comes on by itself.</summary>
public sealed class BadDayTests
{
    private static readonly Instant s_start = (Instant)DateTimeOffset.UnixEpoch;

    /// <summary>op-reth rebuilds indices at its start. Then it calls itself syncing until it has a new head, and gets none if
    /// everybody waits for the end of that.</summary>
    [Theory]
    [InlineData(NodeSyncMode.ConsensusLayer)]
    [InlineData(NodeSyncMode.ExecutionLayer)]
    public void Client_that_calls_itself_syncing_until_it_has_a_new_head_gets_one(NodeSyncMode mode)
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = mode }, ClientKind.Reth) { Top = 300 };
        world.RunUntilTip();
        world.Engine.Restart(lost: 20, isWaking: true);
        world.Engine.IsAtWork = true;
        world.Top = 400;
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((NodeState.Syncing, 280UL), (world.Queue.Status.State, world.Engine.Head.Number));
        world.Engine.IsAtWork = false;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }

    [Fact]
    public void New_client_in_execution_layer_mode_without_peers_is_handed_the_blocks()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth);
        world.Engine.Restart(lost: 0, isWaking: true);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(30));
    }

    /// <summary>Its first blocks are not stored here. Whether it listens, the word for its own head shows.</summary>
    [Fact]
    public void Blocks_that_are_missing_here_are_fetched_for_a_client_that_only_says_that_it_is_syncing()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth) { Lowest = 200 };
        world.Engine.Restart(lost: 0, isWaking: true);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(45));
    }

    /// <summary>Not even its own head is stored here.</summary>
    [Fact]
    public void Client_without_peers_whose_head_is_not_stored_here_gets_what_is_missing()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth) { Top = 100 };
        world.RunUntilTip();
        (world.Top, world.Lowest) = (400, 200);
        world.Engine.Restart(lost: 0, isWaking: true);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromMinutes(2));
    }

    /// <summary>Its times of forks were corrected, and its version is the same.</summary>
    [Fact]
    public void Client_that_comes_back_takes_back_what_it_called_invalid()
    {
        OpSync.Codec.Primitives.BlockId[] chain = [.. DevnetBlocks.Ids];
        EngineDriver queue = new(new EngineDriverOptions { Refused = chain[300] }, s_start);
        queue.On(new NodeStepResult.Looked(new NodeHeads(chain[299]), HeadRelation.Canonical), s_start);
        Assert.Equal((chain[300], 1), (queue.Refused, queue.Reconnects));   // it may have come back before this feed began
        queue.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable)), s_start);
        queue.On(new NodeStepResult.Looked(new NodeHeads(chain[299]), HeadRelation.Canonical), s_start);
        Assert.Equal((null, 2), (queue.Report.Refused, queue.Reconnects));
        Assert.Equal(
            new NodeStep.Resend(chain[300]), queue.Next(new NodeSyncTarget(chain[299]), s_start + TimeSpan.FromSeconds(1)));
    }

    /// <summary>A refused block is offered to nobody. An old word that is said again would keep it so for ever.</summary>
    [Fact]
    public void Chain_hears_only_what_the_client_that_runs_now_has_said()
    {
        OpSync.Codec.Primitives.BlockId[] chain = [.. DevnetBlocks.Ids];
        Instant now = s_start;
        EngineDriver queue = new(new EngineDriverOptions { Refused = chain[300] }, now);
        Look("1");
        Assert.Equal((chain[299], null), queue.Report);
        queue.On(
            new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, new NodeRpcResponse(NodeStatusCode.Invalid), chain[300]),
            now);
        Look("1");
        Assert.Equal((chain[299], chain[300]), queue.Report);
        Look("2");
        Assert.Equal((chain[299], null), queue.Report);
        queue.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable)), now);
        Assert.Equal((null, null), queue.Report);

        void Look(string version) => queue.On(
            new NodeStepResult.Looked(
                new NodeHeads(chain[299], Software: new NodeSoftwareInfo("reth", version)), HeadRelation.Canonical),
            now);
    }

    /// <summary>A far head would begin a staged sync, which in newer versions of reth only a restart ends.</summary>
    [Fact]
    public void Client_that_is_to_be_handed_its_blocks_never_hears_of_a_far_head()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 300 };
        world.Engine.Restart(lost: 0, isWaking: true);
        world.Engine.IsAtWork = true;
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Empty(world.Choices);
        Assert.All(world.Steps.OfType<NodeStep.Push>(), static p => Assert.Equal(1UL, p.First));
    }

    /// <summary>Asked for a pruned block it fails, and that is no "none".</summary>
    /// <param name="keeps">Blocks that it keeps.</param>
    /// <param name="safeLag">Blocks from its newest one down to the safe one; null without a trusted source.</param>
    [Theory]
    [InlineData(100, null)]
    [InlineData(10, null)]
    [InlineData(10, 20)]
    public void Client_that_prunes_follows_replaced_blocks(int keeps, int? safeLag)
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, SafeLag = (ulong?)safeLag };
        world.Engine.Keeps = (ulong)keeps;
        world.RunUntilTip();
        Assert.Equal(safeLag is null ? null : world.At(380), world.Engine.Safe);
        world.Reorganise(398);
        world.Top = 402;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(12));
    }

    /// <summary>It was forgotten at an upgrade. Nobody has to tell OpSync that it is a new one now.</summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    public void Client_that_was_forgotten_at_an_upgrade_is_named_and_goes_on_once_it_is_upgraded(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { Top = 300 };
        world.Engine.OutdatedFrom = 250;
        world.RunFor(TimeSpan.FromHours(1));
        Assert.Equal((NodeState.Stopped, 249UL), (world.Queue.Status.State, world.Engine.Head.Number));
        Assert.Contains("upgrade it", world.Queue.Status.Text, StringComparison.Ordinal);
        Assert.Equal(world.At(250), world.Queue.Facts.Refused?.Block);
        Assert.Equal(world.At(249), world.Queue.Facts.Executed?.Block);
        world.Engine.Restart(0);
        world.Engine.OutdatedFrom = null;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(15));
        Assert.Null(world.Queue.Facts.Refused);
        world.RunUntilTip();
    }

    /// <summary>op-reth calls an ancestor of its head valid and stays where it is. Whoever takes it back then throws good blocks
    /// away.</summary>
    [Fact]
    public void Client_is_not_to_be_taken_back_because_the_chain_came_back_to_its_blocks()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 365 };
        world.RunUntilTip();
        world.Reorganise(461);   // what it has stays stored
        for (int times = 0; times < 100; times++)
        {
            world.Top = times % 2 == 0 ? 361UL : 365;
            world.RunFor(TimeSpan.FromMilliseconds(900));
            Assert.DoesNotContain("unwind", world.Queue.Status.Text, StringComparison.Ordinal);
        }

        world.RunUntilTip();
    }

    /// <summary>With <c>--syncmode=execution-layer</c> op-node names each block that it hears of, and leaves the ones before to
    /// peers that its client does not have.</summary>
    [Fact]
    public void Op_node_that_names_what_its_client_lacks_is_not_at_the_tip_and_gets_there()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 430);
        world.Node.IsLeavingSync = true;
        world.Node.Take(world.At(460), world.At(459).Hash);
        world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal(
            (NodeState.Waiting, world.At(460), world.At(430)),
            (world.Queue.Status.State, world.Queue.Facts.Reported?.Block, world.Queue.Facts.Executed?.Block));
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
        Assert.Equal(world.At(460), world.Node.Executed);
    }

    /// <summary>Outdated clients may have stopped the chain below its first stored block. It goes on only once the service sees
    /// that one of them is upgraded.</summary>
    [Theory]
    [InlineData(NodeKind.Engine)]
    [InlineData(NodeKind.OpNode)]
    public void Node_is_looked_at_while_there_is_no_block_for_it(NodeKind kind)
    {
        Instant now = (Instant)DateTimeOffset.UnixEpoch, end = now + TimeSpan.FromMinutes(1);
        NodeDriver feed = kind == NodeKind.Engine ? new EngineDriver(new EngineDriverOptions(), now) : new OpNodeDriver(now);
        ListStore chain = new();
        ulong looks = 0;
        while (now < end && looks < 100)
        {
            NodeStep step = feed.Next(null, now);
            if (step is NodeStep.Wait wait) now += wait.Timeout;
            else feed.On(new NodeStepResult.Looked(new NodeHeads(chain.At(++looks)), HeadRelation.Unknown), now);
        }

        Assert.Equal((30UL, chain.At(30)), (looks, feed.Head));
        Assert.Equal((NodeState.Waiting, TimeSpan.FromMinutes(1)), (feed.Status.State, end - feed.Status.Since));
    }
}
