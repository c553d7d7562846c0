using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.OpNode;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Failures observed in real clients. Each client must recover automatically.</summary>
public sealed class ClientRecoveryTests
{
    private static readonly Instant Start = (Instant)DateTimeOffset.UnixEpoch;

    /// <summary>
    /// op-reth rebuilds indices at startup and then reports syncing until it gets a new head. Waiting for the sync to end would
    /// deadlock.
    /// </summary>
    [Theory]
    [InlineData(NodeSyncMode.ConsensusLayer)]
    [InlineData(NodeSyncMode.ExecutionLayer)]
    public void Client_that_reports_syncing_until_it_has_a_new_head_is_sent_one(NodeSyncMode mode)
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = mode }, ClientKind.Reth) { Top = 300 };
        world.RunUntilTip();
        world.Engine.Restart(lost: 20);
        world.Engine.IsAtWork = true;
        world.Top = 400;
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((NodeState.Syncing, 280UL), (world.Driver.Status.State, world.Engine.Head.Number));
        world.Engine.IsAtWork = false;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }

    [Fact]
    public void New_client_in_execution_layer_mode_without_peers_is_sent_the_payloads()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth);
        world.Engine.Restart(lost: 0);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(30));
    }

    /// <summary>
    /// The client's first blocks are not stored locally. Its response for its own head shows whether it accepts updates.
    /// </summary>
    [Fact]
    public void Missing_blocks_are_backfilled_for_a_client_that_only_reports_syncing()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth) { Lowest = 200 };
        world.Engine.Restart(lost: 0);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(45));
    }

    /// <summary>Not even the client's head is stored locally.</summary>
    [Fact]
    public void Client_without_peers_whose_head_is_not_stored_gets_the_missing_blocks()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth) { Top = 100 };
        world.RunUntilTip();
        (world.Top, world.Lowest) = (400, 200);
        world.Engine.Restart(lost: 0);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromMinutes(2));
    }

    /// <summary>The client's hardfork times were corrected without a version change.</summary>
    [Fact]
    public void Block_rejected_by_a_client_is_no_longer_reported_and_is_resent_after_a_reconnect()
    {
        OpSync.Codec.Primitives.BlockId[] chain = [.. DevnetBlocks.Ids];
        EngineDriver driver = new(new EngineDriverOptions { Refused = chain[300] }, Start);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[299]), HeadRelation.Canonical), Start);
        Assert.Equal((chain[300], 1), (driver.Refused, driver.Reconnects));   // it may have restarted before this driver started
        driver.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable)), Start);
        driver.On(new NodeStepResult.HeadsReported(new NodeHeads(chain[299]), HeadRelation.Canonical), Start);
        Assert.Equal((null, 2), (driver.Report.Refused, driver.Reconnects));
        Assert.Equal(
            new NodeStep.Resend(chain[300]), driver.Next(new NodeSyncTarget(chain[299]), Start + TimeSpan.FromSeconds(1)));
    }

    /// <summary>A rejected block is sent to no client, so repeating a stale rejection would block it forever.</summary>
    [Fact]
    public void Rejected_block_is_no_longer_reported_once_the_client_changes_version_or_is_unreachable()
    {
        OpSync.Codec.Primitives.BlockId[] chain = [.. DevnetBlocks.Ids];
        Instant now = Start;
        EngineDriver driver = new(new EngineDriverOptions { Refused = chain[300] }, now);
        Look("1");
        Assert.Equal((chain[299], null), driver.Report);
        driver.On(
            new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, new NodeRpcResponse(NodeStatusCode.Invalid), chain[300]),
            now);
        Look("1");
        Assert.Equal((chain[299], chain[300]), driver.Report);
        Look("2");
        Assert.Equal((chain[299], null), driver.Report);
        driver.On(new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable)), now);
        Assert.Equal((null, null), driver.Report);

        void Look(string version) => driver.On(
            new NodeStepResult.HeadsReported(
                new NodeHeads(chain[299], Software: new NodeSoftwareInfo("reth", version)), HeadRelation.Canonical),
            now);
    }

    /// <summary>A distant head would start a staged sync, which only a restart ends in newer reth versions.</summary>
    [Fact]
    public void Client_in_consensus_layer_mode_is_never_sent_a_distant_head()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 300 };
        world.Engine.Restart(lost: 0);
        world.Engine.IsAtWork = true;
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Empty(world.Choices);
        Assert.All(world.Steps.OfType<NodeStep.Push>(), static p => Assert.Equal(1UL, p.First));
    }

    /// <summary>A request for a pruned block returns an error, which must not be treated as "not found".</summary>
    /// <param name="keeps">Number of blocks that the client retains.</param>
    /// <param name="safeLag">Distance from its head to the safe block; null without a trusted source.</param>
    [Theory]
    [InlineData(100, null)]
    [InlineData(64, null)]
    [InlineData(64, 70)]
    public void Pruning_client_follows_a_reorg(int keeps, int? safeLag)
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, SafeLag = (ulong?)safeLag };
        world.Engine.Keeps = (ulong)keeps;
        world.RunUntilTip();
        Assert.Equal(safeLag is null ? null : world.At(330), world.Engine.Safe);
        world.Reorganise(398);
        world.Top = 402;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(12));
    }

    /// <summary>The client missed a hardfork. OpSync must detect the upgrade without operator action.</summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    internal void Client_that_missed_a_hardfork_is_reported_and_resumes_once_upgraded(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { Top = 300 };
        world.Engine.OutdatedFrom = 250;
        world.RunFor(TimeSpan.FromHours(1));
        Assert.Equal((NodeState.Stopped, 249UL), (world.Driver.Status.State, world.Engine.Head.Number));
        Assert.Contains("upgrade it", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Equal(world.At(250), world.Driver.Facts.Refused?.Block);
        Assert.Equal(world.At(249), world.Driver.Facts.Executed?.Block);
        world.Engine.Restart(0);
        world.Engine.OutdatedFrom = null;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(15));
        Assert.Null(world.Driver.Facts.Refused);
        world.RunUntilTip();
    }

    /// <summary>
    /// op-reth returns VALID for an ancestor of its head without moving. Rewinding it would discard valid blocks.
    /// </summary>
    [Fact]
    public void Status_advises_no_unwind_when_the_tip_flaps_between_the_client_head_and_an_ancestor()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 365 };
        world.RunUntilTip();
        world.Reorganise(461);   // the client's blocks stay stored
        for (int times = 0; times < 100; times++)
        {
            world.Top = times % 2 == 0 ? 361UL : 365;
            world.RunFor(TimeSpan.FromMilliseconds(900));
            Assert.DoesNotContain("unwind", world.Driver.Status.Text, StringComparison.Ordinal);
        }

        world.RunUntilTip();
    }

    /// <summary>
    /// With <c>--syncmode=execution-layer</c>, op-node reports each gossiped block as its head and leaves the earlier blocks to
    /// EL peers, which its client does not have.
    /// </summary>
    [Fact]
    public void Op_node_whose_head_is_ahead_of_its_client_is_not_at_the_tip_and_is_synced_to_it()
    {
        OpNodeWorld world = new(OpNodeKind.OpNode, has: 430);
        world.Node.IsLeavingSync = true;
        world.Node.Take(world.At(460), world.At(459).Hash);
        world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal(
            (NodeState.Waiting, world.At(460), world.At(430)),
            (world.Driver.Status.State, world.Driver.Facts.Reported?.Block, world.Driver.Facts.Executed?.Block));
        Assert.InRange(world.RunUntilTip(), TimeSpan.Zero, TimeSpan.FromSeconds(25));
        Assert.Equal(world.At(460), world.Node.Executed);
    }

    /// <summary>
    /// Outdated clients may have stopped the chain below its first stored block. It resumes only when the service sees that one
    /// of them has been upgraded.
    /// </summary>
    [Theory]
    [InlineData(NodeKind.Engine)]
    [InlineData(NodeKind.OpNode)]
    public void Node_is_polled_while_there_is_no_block_for_it(NodeKind kind)
    {
        Instant now = (Instant)DateTimeOffset.UnixEpoch, end = now + TimeSpan.FromMinutes(1);
        NodeDriver feed = kind == NodeKind.Engine ? new EngineDriver(new EngineDriverOptions(), now) : new OpNodeDriver(now);
        ListStore chain = new();
        ulong looks = 0;
        while (now < end && looks < 100)
        {
            NodeStep step = feed.Next(null, now);
            if (step is NodeStep.Wait wait) now += wait.Timeout;
            else feed.On(new NodeStepResult.HeadsReported(new NodeHeads(chain.At(++looks)), HeadRelation.Unknown), now);
        }

        Assert.Equal((30UL, chain.At(30)), (looks, feed.Head));
        Assert.Equal((NodeState.Waiting, TimeSpan.FromMinutes(1)), (feed.Status.State, end - feed.Status.Since));
    }
}
