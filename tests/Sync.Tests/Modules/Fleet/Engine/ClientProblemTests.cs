using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Tests execution client problems: which ones OpSync fixes, and how it reports the rest.</summary>
public sealed class ClientProblemTests
{
    /// <summary>An INVALID response stops only that client, and only while the block is canonical.</summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    internal void Client_that_returns_INVALID_is_reported_as_stopped_until_the_block_is_reorged_out(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { Top = 200 };
        world.Engine.Bad.Add(world.Chain[200].Hash);
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((NodeState.Stopped, 199UL), (world.Driver.Status.State, world.Engine.Head.Number));
        Assert.Contains("invalid merkle root", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Contains(world.Chain[200].Hash.ToString(), world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Equal((world.Chain[200], kind == ClientKind.Reth ? "reth" : "Geth"), (world.Driver.Refused, world.Driver.Client));

        // The notification of a replacement block is enough; no timer is involved.
        world.Reorganise(200);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromMilliseconds(20));
        Assert.Null(world.Driver.Refused);
        world.RunUntilTip();
    }

    [Theory]
    [InlineData(ClientKind.Reth, true, "receipt root mismatch: got 0x01, expected 0x02", true)]
    [InlineData(ClientKind.Reth, true, "links to previously rejected block", true)]
    [InlineData(ClientKind.Reth, true, "mismatched block state root", false)]
    [InlineData(ClientKind.Reth, false, "receipt root mismatch: got 0x01, expected 0x02", false)]
    [InlineData(ClientKind.Geth, true, "receipt root mismatch: got 0x01, expected 0x02", false)]
    internal void Only_op_reth_that_rejects_receipts_before_Canyon_gets_the_advice_to_sync_itself(
        ClientKind kind, bool isBeforeCanyon, string reason, bool isOwnFault)
    {
        EngineWorld world = new(new EngineDriverOptions { IsBeforeCanyon = _ => isBeforeCanyon }, kind);
        NodeRpcResponse invalid = new(NodeStatusCode.Invalid, reason);
        world.Intercept = step =>
            step is NodeStep.Push ? new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, invalid, world.At(1)) : null;

        world.RunUntil(() => world.Driver.Status.State == NodeState.Stopped);

        Assert.Equal(isOwnFault, world.Driver.Status.Text.Contains("fault of op-reth", StringComparison.Ordinal));
        Assert.Equal(isOwnFault, world.Driver.Status.Text.Contains("syncMode to execution-layer", StringComparison.Ordinal));
    }

    [Fact]
    public void Client_with_a_stored_rejection_reaches_the_tip_without_that_payload_in_execution_layer_mode()
    {
        EngineDriverOptions options = new() { Mode = NodeSyncMode.ExecutionLayer, Refused = new EngineWorld().At(1) };
        EngineWorld world = new(options, ClientKind.Reth) { HasPeers = true };
        world.Top--;

        world.RunUntilTip();
        world.Top++;
        world.RunUntilTip();

        Assert.DoesNotContain(world.Steps, static step => step is NodeStep.Push { First: 1 } or NodeStep.Resend);
        Assert.Null(world.Driver.Refused);
    }

    /// <summary>op-reth accepts a sibling of an invalid block after a forkchoice update to a lower head.</summary>
    [Fact]
    public void Client_is_sent_a_forkchoice_update_for_the_parent_of_an_invalid_block()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 199 };
        world.RunUntilTip();
        world.Engine.Bad.Add(world.Chain[200].Hash);
        (world.Top, world.SafeLag) = (200, null);
        world.Steps.Clear();
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal([199UL], world.Choices.Select(static c => c.Head.Number));
    }

    /// <summary>A forkchoice update for a head that the client has lost would start EL sync.</summary>
    [Fact]
    public void Client_that_rejects_a_block_right_after_a_restart_is_not_sent_a_head_it_has_lost()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, HasPeers = true };
        world.RunUntilTip();
        world.Steps.Clear();
        world.RunUntil(() => world.Steps is [NodeStep.GetHeads]);   // the next poll is far off
        world.Engine.Restart(lost: 70);
        world.Engine.Bad.Add(world.At(401).Hash);
        world.Top = 401;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((world.At(400), 470), (world.Engine.Head, world.Engine.Payloads));
    }

    [Fact]
    public void Client_on_a_reorged_branch_is_not_reported_as_ahead_when_the_chain_rewinds()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, SafeLag = null };
        world.RunUntilTip();
        world.Reorganise(391);
        world.Steps.Clear();
        world.RunUntil(() => world.Steps is [NodeStep.GetHeads]);
        world.Top = 390;
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.NotEqual(NodeState.Ahead, world.Driver.Status.State);
    }

    /// <summary>The store has adjacent blocks from two branches, as older versions can leave them.</summary>
    [Fact]
    public void Client_reaches_the_tip_despite_a_broken_parent_link_in_the_stored_blocks() =>
        new EngineWorld { BrokenAt = 200 }.RunUntilTip();

    /// <summary>Seen in op-geth after some kills: it returns VALID for every new block, but its head does not advance.</summary>
    [Fact]
    public void Client_with_a_stalled_head_is_reported_within_30_seconds()
    {
        EngineWorld world = new() { Top = 400 };
        world.RunUntilTip();
        world.Engine.Restart(lost: 20, isFrozen: true);
        world.Top = 405;
        TimeSpan took = world.RunUntil(() => world.Driver.Status.State == NodeState.Stopped);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(30));
        Assert.Contains("its head stays at block 380", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Contains("debug.setHead(\"0x17c\")", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(380);
        world.RunUntilTip();
    }

    [Theory]
    [InlineData(5)]
    [InlineData(20)]
    [InlineData(128)]
    public void Client_that_has_lost_the_state_of_stored_blocks_stays_stopped_with_rewind_advice(int lost)
    {
        EngineWorld world = new() { Top = 400 };
        world.RunUntilTip();
        world.Engine.Restart(lost, isFrozen: true);
        world.Top = 405;
        world.RunFor(TimeSpan.FromSeconds(30));
        NodeStatus status = world.Driver.Status;
        Assert.Equal(NodeState.Stopped, status.State);
        Assert.Contains($"debug.setHead(\"0x{400 - lost:x}\")", status.Text, StringComparison.Ordinal);

        Assert.InRange(world.RunFor(TimeSpan.FromMinutes(1)), 1, 50);
        Assert.Equal(status, world.Driver.Status);
        world.Engine.SetHead(world.Engine.Head.Number);
        world.RunUntilTip();
    }

    [Theory]
    [InlineData(2_200, 1)]
    [InlineData(300, 4)]
    [InlineData(10, 32)]
    public void Slow_client_gets_a_forkchoice_update_after_each_second_of_execution(int milliseconds, ulong blocks)
    {
        EngineWorld world = new() { SafeLag = null };
        world.Engine.ExecutionTime = TimeSpan.FromMilliseconds(milliseconds);
        world.RunUntilTip();
        Assert.Equal([blocks, 2 * blocks, 3 * blocks], world.Choices.Take(3).Select(static c => c.Head.Number));
    }

    [Fact]
    public void Empty_client_that_finds_its_first_peer_after_two_minutes_syncs_from_it()
    {
        EngineDriverOptions options = new() { Mode = NodeSyncMode.ExecutionLayer, SelfSyncMin = 100 };
        EngineWorld world = new(options, ClientKind.Reth) { Lowest = 400, Top = 450, CanBackfill = false };
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal(world.At(world.Top), world.Choices.Last().Head);
        world.HasPeers = true;
        world.Top++;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(30));
    }

    /// <summary>op-reth caches a database timeout during execution as an invalid block.</summary>
    [Fact]
    public void Advice_for_a_rejected_block_names_a_restart_before_an_upgrade()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.Engine.Bad.Add(world.At(200).Hash);
        world.RunUntil(() => world.Driver.Status.State == NodeState.Stopped);
        Assert.Matches("restart the client.*upgrade it", world.Driver.Status.Text);
    }

    [Fact]
    public void Stalled_Nethermind_is_reported_with_its_own_rewind_command()
    {
        EngineWorld world = new(kind: ClientKind.Nethermind) { Top = 400 };
        world.RunUntilTip();
        world.Engine.Restart(lost: 20, isFrozen: true);
        world.Top = 405;
        world.RunUntil(() => world.Driver.Status.State == NodeState.Stopped);
        Assert.Contains("`debug_resetHead` with the hash of block 380", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Contains("then restart it", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("op-reth", world.Driver.Status.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Client_that_rejects_the_target_of_execution_layer_sync_is_not_sent_it_in_a_loop()
    {
        EngineWorld world = new(
            new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer, SelfSyncMin = 100 }, ClientKind.Reth);
        world.Engine.OutdatedFrom = 150;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.InRange(world.Steps.OfType<NodeStep.Push>().Count(p => p.First == world.Top), 1, 6);
        Assert.Equal((NodeState.Stopped, world.At(150)), (world.Driver.Status.State, world.Driver.Refused));
    }

    /// <summary>op-geth has no state so far below its head.</summary>
    [Fact]
    public void Rewind_command_is_suggested_when_a_client_cannot_reorg_that_deep()
    {
        EngineWorld world = new();
        world.RunUntilTip();
        world.Reorganise(300);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Contains("debug.setHead(\"0x12b\")", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(299);
        world.RunUntilTip();
    }

    [Fact]
    public void Unwind_command_is_suggested_when_a_client_rejects_a_reorg_as_too_deep()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.RunUntilTip();
        world.Reorganise(300);
        world.Fault = () => world.Steps[^1] is NodeStep.UpdateForkchoice ? NodeStatusCode.TooDeep : null;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Contains(
            "`op-reth stage unwind --chain CHAIN --datadir DIR to-block 299`",
            world.Driver.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>EL sync has no timeout, and the client keeps receiving new heads.</summary>
    [Fact]
    public void Client_that_reports_sync_stages_is_syncing_and_not_stuck()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth)
        {
            HasPeers = true,
            Top = 400,
        };
        world.Engine.IsAtWork = true;   // in its first stage, which reports no progress
        world.RunFor(TimeSpan.FromMinutes(14));
        Assert.Equal(NodeState.Syncing, world.Driver.Status.State);
        Assert.DoesNotContain("minutes", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Top = 410;
        world.Steps.Clear();
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal([410UL], world.Choices.Select(static c => c.Head.Number));
        Assert.Contains("have not moved for 1", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Engine.IsAtWork = false;
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    /// <summary>Another driver sent a distant head to a client in consensus-layer mode.</summary>
    [Fact]
    public void Staged_sync_started_by_another_driver_is_allowed_to_finish()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { HasPeers = true };
        world.Engine.Choose(world.Chain[460], null, null);
        Assert.NotNull(world.Engine.Progress);
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    [Fact]
    public void Client_in_execution_layer_mode_returns_to_EL_sync_when_far_behind()
    {
        EngineWorld world = new(
            new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer, SelfSyncMin = 100 }, ClientKind.Reth)
        { Top = 200 };
        world.RunUntilTip();   // without peers it stalled and was sent the payloads
        int payloads = world.Engine.Payloads;
        Assert.Equal(200, payloads);
        world.RunFor(TimeSpan.FromHours(1));
        world.HasPeers = true;
        world.Engine.Restart(0);
        world.Fault = static () => NodeStatusCode.Unreachable;
        world.RunFor(TimeSpan.FromMinutes(1));
        world.Fault = static () => null;
        world.Top = 460;
        world.RunUntilTip();
        Assert.Equal(payloads, world.Engine.Payloads);
    }
}
