using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Syncs simulated op-geth and op-reth clients to the tip of a real chain.</summary>
public sealed class EngineDriverTests
{
    [Fact]
    public void New_client_is_brought_to_the_tip()
    {
        EngineWorld world = new();
        world.RunUntilTip();
        Assert.Equal(
            (460UL, 440UL, 420UL), (world.Engine.Head.Number, world.Engine.Safe?.Number, world.Engine.Finalized?.Number));
        Assert.Equal(460, world.Engine.Payloads);
        Assert.InRange(world.Choices.Count(), 460 / 32, 460 / 32 + 2);
    }

    [Fact]
    public void Client_on_another_branch_is_reorged_from_the_common_ancestor()
    {
        EngineWorld world = new();
        world.GiveFork(from: 300, to: 350);
        world.RunUntilTip();
        Assert.Equal(460 - 299, world.Engine.Payloads - 350);   // no block before the fork point is sent twice
    }

    /// <summary>A client executes side-chain blocks many times more slowly than blocks on its canonical chain.</summary>
    [Fact]
    public void Client_is_sent_one_block_of_a_new_branch_and_the_rest_after_it_has_reorged()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.GiveFork(from: 100, to: 450);
        world.RunUntilTip();
        Assert.Equal(1, world.Engine.SidePayloads);
    }

    [Fact]
    public void Client_with_peers_in_execution_layer_mode_reaches_the_tip_without_being_sent_payloads()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer }) { HasPeers = true };
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    [Fact]
    public void Five_minutes_with_an_empty_store_do_not_cause_a_fallback_from_EL_sync_to_payloads()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer })
        {
            HasPeers = true,
            IsEmpty = true,
        };
        world.RunFor(TimeSpan.FromMinutes(5));
        world.IsEmpty = false;
        world.RunUntilTip();
        Assert.Equal(0, world.Engine.Payloads);
    }

    [Fact]
    public void Missing_blocks_are_backfilled_down_to_the_common_ancestor()
    {
        EngineWorld world = new() { Lowest = 351 };
        world.GiveFork(from: 300, to: 350);
        world.RunUntilTip();
        Assert.InRange(world.Lowest, 200UL, 300UL);
    }

    [Fact]
    public void Client_that_gets_nothing_from_peers_is_sent_the_payloads()
    {
        EngineWorld world = new(new EngineDriverOptions { Mode = NodeSyncMode.ExecutionLayer });
        world.RunUntilTip();
        Assert.Equal(460, world.Engine.Payloads);
    }

    [Fact]
    public void Client_that_is_ahead_is_not_rewound()
    {
        EngineWorld world = new();
        world.RunUntilTip();
        world.Top = 400;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((NodeState.Ahead, 460UL), (world.Driver.Status.State, world.Engine.Head.Number));
    }

    /// <summary>
    /// op-reth ignores a forkchoice update to an ancestor, so its head stays on the old branch until the next block.
    /// </summary>
    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    internal void Client_whose_blocks_were_reorged_out_is_not_ahead(ClientKind kind)
    {
        EngineWorld world = new(kind: kind);
        world.RunUntilTip();
        world.Reorganise(400);
        world.Top = 399;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(NodeState.Waiting, world.Driver.Status.State);
        Assert.Contains("reorged out", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Top = 410;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(11));
    }

    [Theory]
    [InlineData(NodeStatusCode.Forbidden, NodeState.Refusing, "JWT")]
    [InlineData(NodeStatusCode.HostRejected, NodeState.Refusing, "--authrpc.vhosts=")]
    [InlineData(NodeStatusCode.NoMethod, NodeState.Refusing, "8551")]
    [InlineData(NodeStatusCode.HardforkMismatch, NodeState.Refusing, "fork times")]
    [InlineData(NodeStatusCode.Failed, NodeState.Refusing, "disk")]
    [InlineData(NodeStatusCode.Syncing, NodeState.Refusing, "--syncmode=full")]
    internal void Client_that_fails_every_call_gets_a_diagnosis_and_is_retried(
        NodeStatusCode status, NodeState state, string word)
    {
        EngineWorld world = new() { Fault = () => status };
        int steps = world.RunFor(TimeSpan.FromMinutes(10));
        Assert.Equal(state, world.Driver.Status.State);
        Assert.Contains(word, world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.InRange(steps, 10, 250);   // retries back off to one every 30 s
        world.Fault = static () => null;
        world.RunUntilTip();
    }

    /// <summary>A backoff would keep a client that has recovered out of the load balancer.</summary>
    [Theory]
    [InlineData(NodeStatusCode.Unreachable, "unreachable")]
    [InlineData(NodeStatusCode.Timeout, "timed out")]
    internal void Unreachable_client_is_retried_every_second(NodeStatusCode status, string word)
    {
        EngineWorld world = new() { Fault = () => status };
        Assert.InRange(world.RunFor(TimeSpan.FromMinutes(10)), 550, 601);
        Assert.Equal(NodeState.Unreachable, world.Driver.Status.State);
        Assert.Contains(word, world.Driver.Status.Text, StringComparison.Ordinal);
        world.Fault = static () => null;
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(4));
    }

    /// <summary>A forkchoice update for a lost block would send op-reth into hours of staged sync.</summary>
    [Fact]
    public void Client_that_lost_blocks_in_a_restart_catches_up_without_starting_a_staged_sync()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, HasPeers = true };
        world.RunUntilTip();
        world.Engine.Restart(lost: 70);
        world.Top = 401;
        world.Steps.Clear();
        world.RunUntilTip();
        Assert.Null(world.Engine.Progress);
        Assert.Equal([362UL, 394, 401], world.Choices.Select(static c => c.Head.Number).Distinct());
    }

    /// <summary>
    /// Base produces 5 blocks a second. A notification wakes the driver, and blocks that arrived while it was busy are sent
    /// together.
    /// </summary>
    [Fact]
    public void Several_new_blocks_are_sent_in_one_batch_with_one_forkchoice_update()
    {
        EngineWorld world = new() { Top = 400, SafeLag = null };
        world.RunUntilTip();
        world.Top = 405;
        world.Steps.Clear();
        world.RunUntil(() => world.IsAtTip);
        Assert.Equal(new NodeStep.Push(401, 405, world.At(400).Hash), Assert.Single(world.Steps.OfType<NodeStep.Push>()));
        Assert.Equal(world.At(405), Assert.Single(world.Choices).Head);
        Assert.True(Assert.IsType<NodeStep.Wait>(world.Driver.Next(world.Tip, world.Now)).WakesOnUpdate);
    }

    [Fact]
    public void Client_restarted_while_the_chain_is_stalled_is_sent_its_safe_head_again()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.RunUntilTip();
        world.Engine.Restart(lost: 30);
        Assert.NotEqual(world.At(440), world.Engine.Safe);
        Assert.InRange(world.RunUntil(() => world.Engine.Safe == world.At(440)), TimeSpan.Zero, TimeSpan.FromSeconds(11));
    }

    /// <summary>
    /// Injects restarts, lost blocks, reorgs and all error kinds in both modes. The heads stay ordered at each step, no invalid
    /// block is sent twice, and the client reaches the tip or the status explains why not.
    /// </summary>
    [Fact]
    public void Random_failures_end_at_the_tip_or_with_a_reported_cause()
    {
        int stopped = 0;
        for (int seed = 0; seed < 1_000; seed++)
        {
            Random random = Seeds.Create(0xe7913e + seed);
            bool isSelf = random.Next(2) == 0;
            EngineWorld world = new(
                new EngineDriverOptions { Mode = isSelf ? NodeSyncMode.ExecutionLayer : default }, (ClientKind)random.Next(2),
                seed: seed)
            {
                HasPeers = random.Next(2) == 0,
                Top = (ulong)random.Next(1, 200),
            };
            if (random.Next(4) == 0) world.Engine.Bad.Add(world.Chain[random.Next(1, 460)].Hash);
            NodeStatusCode[] faults = Enum.GetValues<NodeStatusCode>();
            world.Fault = () => random.Next(20) == 0 ? faults[random.Next(1, faults.Length)] : null;
            for (int day = 0; day < 20; day++)
            {
                world.RunFor(TimeSpan.FromSeconds(random.Next(1, 60)));
                world.Top = Math.Min(460, world.Top + (ulong)random.Next(60));
                if (random.Next(5) == 0) world.Engine.Restart(random.Next(100));
                if (random.Next(10) == 0) world.Reorganise(Math.Max(1, (int)world.Top - random.Next(5)));
            }

            world.Fault = static () => null;
            world.Top = 460;
            world.RunFor(TimeSpan.FromMinutes(10));
            string where = $"{Seeds.Describe(0xe7913e + seed)}: {world.Driver.Status}, head {world.Engine.Head}";
            Assert.True(world.Engine.Mistakes.Count == 0, $"{where}; {string.Join("; ", world.Engine.Mistakes)}");
            if (world.Driver.Status.State == NodeState.Stopped) stopped++;
            else Assert.True(world.IsAtTip, where);
            Assert.True(world.Driver.Status.State != NodeState.Stopped || world.Driver.Status.Text.Length > 20, where);
        }

        Assert.InRange(stopped, 1, 350);
    }
}
