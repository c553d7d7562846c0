using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Trouble of execution clients: what OpSync mends, and what it says of the rest.</summary>
public sealed class ClientTroubleTests
{
    /// <summary>The word of the client stops the client alone, and no longer than the chain has the block.</summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    public void Invalid_block_stops_it_until_the_chain_has_another_one(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { Top = 200 };
        world.Engine.Bad.Add(world.Chain[200].Hash);
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal((NodeState.Stopped, 199UL), (world.Queue.Status.State, world.Engine.Head.Number));
        Assert.Contains("invalid merkle root", world.Queue.Status.Text, StringComparison.Ordinal);
        Assert.Contains(world.Chain[200].Hash.ToString(), world.Queue.Status.Text, StringComparison.Ordinal);
        Assert.Equal((world.Chain[200], kind == ClientKind.Reth ? "reth" : "Geth"), (world.Queue.Refused, world.Queue.Client));

        // The news of another block there is enough: nothing waits for a time.
        world.Reorganise(200);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromMilliseconds(20));
        Assert.Null(world.Queue.Refused);
        world.RunUntilTip();
    }

    /// <summary>op-reth goes on with a sibling of an invalid block once it hears of a head below.</summary>
    [Fact]
    public void Client_hears_of_the_head_below_an_invalid_block()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 199 };
        world.RunUntilTip();
        world.Engine.Bad.Add(world.Chain[200].Hash);
        (world.Top, world.SafeLag) = (200, null);
        world.Steps.Clear();
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal([199UL], world.Choices.Select(static c => c.Head.Number));
    }

    /// <summary>Told of a head that it has lost, it would go to its peers.</summary>
    [Fact]
    public void Client_that_refuses_a_block_right_after_a_restart_hears_of_no_head_that_it_has_lost()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, HasPeers = true };
        world.RunUntilTip();
        world.Steps.Clear();
        world.RunUntil(() => world.Steps is [NodeStep.Look]);   // the next one is far
        world.Engine.Restart(lost: 70);
        world.Engine.Bad.Add(world.At(401).Hash);
        world.Top = 401;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((world.At(400), 470), (world.Engine.Head, world.Engine.Payloads));
    }

    [Fact]
    public void Client_on_a_replaced_branch_is_not_called_ahead_when_the_chain_goes_back()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, SafeLag = null };
        world.RunUntilTip();
        world.Reorganise(391);
        world.Steps.Clear();
        world.RunUntil(() => world.Steps is [NodeStep.Look]);
        world.Top = 390;
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.NotEqual(NodeState.Ahead, world.Queue.Status.State);
    }

    /// <summary>An older version has left two branches side by side.</summary>
    [Fact]
    public void Break_among_the_stored_blocks_is_fetched_anew() => new EngineWorld { BrokenAt = 200 }.RunUntilTip();

    /// <summary>op-geth after some kills: every new block is valid, and its head stays where it is.</summary>
    [Fact]
    public void Client_whose_head_does_not_move_is_named_within_half_a_minute()
    {
        EngineWorld world = new() { Top = 400 };
        world.RunUntilTip();
        world.Engine.Restart(lost: 20, isFrozen: true);
        world.Top = 405;
        TimeSpan took = world.RunUntil(() => world.Queue.Status.State == NodeState.Stopped);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(30));
        Assert.Contains("its head stays at block 380", world.Queue.Status.Text, StringComparison.Ordinal);
        Assert.Contains("debug.setHead(\"0x17c\")", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(380);
        world.RunUntilTip();
    }

    /// <summary>op-geth has no state so far below its head.</summary>
    [Fact]
    public void Way_back_of_a_client_that_cannot_give_up_so_many_blocks_is_told()
    {
        EngineWorld world = new();
        world.RunUntilTip();
        world.Reorganise(300);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Contains("debug.setHead(\"0x12b\")", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(299);
        world.RunUntilTip();
    }

    [Fact]
    public void Client_that_calls_a_replacement_too_deep_is_told_how_to_go_back()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.RunUntilTip();
        world.Reorganise(300);
        world.Fault = () => world.Steps[^1] is NodeStep.Choose ? NodeStatusCode.TooDeep : null;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Contains("`op-reth stage unwind to-block 299`", world.Queue.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>What it does by itself takes as long as it takes, and it goes on hearing of new heads.</summary>
    [Fact]
    public void Client_that_reports_stages_is_at_work_and_not_stuck()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }, ClientKind.Reth)
        {
            HasPeers = true,
            Top = 400,
        };
        world.Engine.IsAtWork = true;   // in its first stage, which shows nothing
        world.RunFor(TimeSpan.FromMinutes(14));
        Assert.Equal(NodeState.Syncing, world.Queue.Status.State);
        Assert.DoesNotContain("minutes", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Top = 410;
        world.Steps.Clear();
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal([410UL], world.Choices.Select(static c => c.Head.Number));
        Assert.Contains("have not moved for 1", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Engine.IsAtWork = false;
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    /// <summary>Somebody named a far head to a client that is to be handed the blocks.</summary>
    [Fact]
    public void Client_in_stages_that_nobody_here_began_is_waited_for()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { HasPeers = true };
        world.Engine.Choose(world.Chain[460], null, null);
        Assert.NotNull(world.Engine.Progress);
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    [Fact]
    public void Client_in_execution_layer_mode_may_fetch_by_itself_again_when_it_is_far_behind()
    {
        EngineWorld world = new(
            new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer, SelfSyncMin = 100 }, ClientKind.Reth)
        { Top = 200 };
        world.RunUntilTip();   // without peers it was stuck, and got them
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
