using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.PairRules;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests an execution client that has another driver: its own op-node, an op-supernode, or another OpSync.</summary>
public sealed class DriverTests
{
    private static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(2);
    private static readonly OtherInstance Released = new(default(OwnershipState));

    /// <summary>OpSync is added to a running setup.</summary>
    [Fact]
    public void Client_with_another_driver_is_sent_nothing_at_startup()
    {
        EngineWorld world = Start();
        for (int n = 0; n < 30; n++) Produce(world, isDriven: true);
        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Assert.DoesNotContain(world.Steps, static s => s is NodeStep.Push or NodeStep.UpdateForkchoice);
    }

    [Fact]
    public void Rejected_block_is_cleared_when_another_driver_advances_the_client_past_it()
    {
        EngineDriverOptions options = new() { Refused = new ListStore().At(290) };
        EngineWorld world = new(options, ClientKind.Reth, isAlone: false) { Top = 300 };
        Drive(world, 300);
        for (int n = 0; n < 30; n++) Produce(world, isDriven: true);
        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Assert.Null(world.Driver.Refused);
    }

    [Fact]
    public void Client_whose_driver_dies_is_taken_over_and_released_when_it_returns()
    {
        EngineWorld world = Start();
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        for (int times = 0; times < 2; times++)
        {
            ulong stalledAt = world.Top;
            Assert.InRange(Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top), 1, 12 * (times + 1));
            for (int n = 0; n < 10; n++) Produce(world, isDriven: false);
            Assert.Equal((NodeState.AtTip, world.Top), (world.Driver.Status.State, world.Engine.Head.Number));
            Failover failover = world.Driver.LatestFailover!;
            Assert.Equal((times + 1, stalledAt, null), (failover.Count, failover.Block, failover.FailbackAt));
            world.Driver.OnOpNodeAtTip(world.Now);
            Assert.InRange(Until(world, isDriven: true, () => world.Driver.Status.State == NodeState.Standby), 1, 10);
            Assert.Equal(world.Top, world.Driver.LatestFailover!.FailbackBlock);
            world.Steps.Clear();
            for (int n = 0; n < 5; n++) Produce(world, isDriven: true);
            Assert.DoesNotContain(world.Steps, static s => s is NodeStep.Push or NodeStep.UpdateForkchoice);
        }
    }

    [Fact]
    public void Failover_from_a_crash_looping_driver_is_damped_to_15_seconds_and_its_failback_stays_prompt()
    {
        EngineWorld world = Start();
        List<double> stalls = [];
        for (int crashes = 0; crashes < 8; crashes++)
        {
            for (int n = 0; n < 3; n++) Produce(world, isDriven: true);
            stalls.Add(Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top));
            world.Driver.OnOpNodeAtTip(world.Now);
            Assert.InRange(Until(world, isDriven: true, () => world.Driver.Status.State == NodeState.Standby), 1, 10);
        }

        // The jitter, the poll interval and the test's step of one block add to the delay.
        Assert.InRange(stalls[0], 1, 8);
        Assert.InRange(stalls.Max(), 14, 18);
    }

    /// <summary>The other driver is always slower than OpSync and changes no tag, so only a routine probe finds it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]   // the client had no other driver, and got one while it was observed
    public void Slower_driver_that_returns_after_a_failover_is_detected_by_the_ten_minute_probe(bool wasAlone)
    {
        EngineWorld world = new(new EngineDriverOptions { WasStandby = wasAlone }, ClientKind.Reth, wasAlone) { Top = 300 };
        Drive(world, 300);
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top);
        world.RunFor(TimeSpan.FromMinutes(10));
        for (int n = 0; n < 2; n++) Produce(world, isDriven: true);
        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
    }

    [Theory]
    [InlineData(0)]    // the other driver returned while OpSync was down
    [InlineData(30)]   // or after the first routine probe
    public void Failover_from_before_a_restart_ends_when_the_other_driver_returns(int minutes)
    {
        EngineDriverOptions options = new() { OpenFailover = new Failover(2, default, 250) };
        EngineWorld world = new(options, ClientKind.Reth, isAlone: false) { Top = 300 };
        Drive(world, 300);
        for (int n = 0; n < minutes; n++)
        {
            world.Top++;
            world.RunFor(TimeSpan.FromMinutes(1));
        }

        Assert.Equal((options.OpenFailover, false), (world.Driver.LatestFailover, world.Driver.IsSoleDriver));
        for (int n = 0; n < 400 && world.Driver.Status.State != NodeState.Standby; n++) Produce(world, isDriven: true);
        Assert.NotNull(world.Driver.LatestFailover!.FailbackAt);
    }

    [Fact]
    public void Sole_driver_starts_immediately_and_never_goes_on_standby()
    {
        EngineWorld world = new(new EngineDriverOptions { IsSoleDriver = true }, ClientKind.Reth, isAlone: false) { Top = 300 };
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(1));
        for (int n = 0; n < 20; n++)
        {
            Drive(world, ++world.Top);
            world.RunFor(TimeSpan.FromSeconds(11));
            Assert.True(world.IsAtTip);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Driver_returns_on_standby_if_the_client_advanced_during_a_break_in_contact(bool isFrozen)
    {
        EngineWorld world = Start(isAlone: true);
        world.RunUntilTip();
        world.Fault = static () => NodeStatusCode.Unreachable;
        if (isFrozen) world.Freeze(TimeSpan.FromSeconds(20));
        else world.RunFor(TimeSpan.FromSeconds(20));
        world.Top += 10;
        Drive(world, world.Top);
        world.Fault = static () => null;
        world.Steps.Clear();
        for (int n = 0; n < 5; n++) Produce(world, isDriven: true);
        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Assert.All(world.Steps, static s => Assert.IsType<NodeStep.GetHeads>(s));
    }

    [Fact]
    public void Standby_that_froze_while_the_client_lacked_a_block_polls_before_it_fails_over()
    {
        EngineWorld world = Start();
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        world.Top++;
        world.RunFor(TimeSpan.FromSeconds(1.5));
        world.Freeze(TimeSpan.FromSeconds(20));
        world.Top += 10;
        Drive(world, world.Top);

        for (int n = 0; n < 5; n++) Produce(world, isDriven: true);

        Assert.Null(world.Driver.LatestFailover);
        Assert.DoesNotContain(world.Steps, static s => s is NodeStep.Push or NodeStep.UpdateForkchoice);
    }

    [Fact]
    public void Standby_that_waits_for_a_slow_store_after_each_poll_still_fails_over()
    {
        EngineWorld world = Start();
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        world.Top++;

        for (int polls = 0; polls < 5; polls++)
        {
            world.Steps.Clear();
            world.RunUntil(() => world.Steps.Count > 0);
            world.Freeze(TimeSpan.FromSeconds(4));
        }

        Assert.NotNull(world.Driver.LatestFailover);
    }

    [Fact]
    public void Driver_that_froze_during_a_poll_returns_on_standby_without_a_write()
    {
        EngineWorld world = Start(isAlone: true);
        world.RunUntilTip();
        Instant frozenUntil = world.Now + TimeSpan.FromSeconds(25);
        world.PollDuration = TimeSpan.FromSeconds(25);
        world.RunUntil(() => world.Now >= frozenUntil);
        world.PollDuration = TimeSpan.Zero;
        world.Top += 10;
        Drive(world, world.Top);
        world.Steps.Clear();

        for (int n = 0; n < 5; n++) Produce(world, isDriven: true);

        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Assert.All(world.Steps, static s => Assert.IsType<NodeStep.GetHeads>(s));
    }

    [Fact]
    public void Client_whose_polls_are_always_slow_is_driven_without_repeated_polls()
    {
        EngineWorld world = Start(isAlone: true);
        world.RunUntilTip();
        world.PollDuration = TimeSpan.FromSeconds(8);
        world.RunFor(TimeSpan.FromMinutes(1));
        world.Steps.Clear();

        for (int n = 0; n < 10; n++)
        {
            world.Freeze(TimeSpan.FromSeconds(7));   // the client's other responses are slow too
            world.Top++;
            world.RunUntil(() => world.Engine.Head.Number == world.Top);
        }

        Assert.Equal(10, world.Steps.OfType<NodeStep.GetHeads>().Count());
    }

    /// <summary>Version 0.4.0 sends safe and finalized heads even while both instances drive.</summary>
    [Fact]
    public void Instance_keeps_the_higher_finalized_head_that_the_other_set_before_it_yielded()
    {
        EngineWorld world = Start(isAlone: true, isPaired: true);
        world.RunUntilTip();
        world.Steps.Clear();
        world.RunUntil(() => world.Steps is [.., NodeStep.GetHeads]);
        world.Engine.Choose(world.At(300), world.At(295), world.At(290));
        world.SafeLag = 10;

        world.RunFor(BlockTime);

        Assert.Equal(world.At(290), world.Engine.Finalized);
    }

    [Theory]
    [InlineData(ClientDriver.Owner, false, true)]
    [InlineData(ClientDriver.Owner, true, false)]     // no source confirms this instance's safe head
    [InlineData(ClientDriver.OpNode, false, false)]   // the op-node derives its own safe head
    public void Stalled_safe_head_causes_a_takeover_only_from_the_other_instance(
        ClientDriver driver, bool isSafeHeld, bool takesOver)
    {
        EngineWorld world = Start(isPaired: true);
        world.IsSafeHeld = isSafeHeld;
        world.Engine.Choose(world.At(300), world.At(270), world.At(250));
        world.Other = OwnerWith(driver);
        for (int n = 0; n < 14; n++) Produce(world, isDriven: true);
        Assert.True(world.Driver.IsStandby);

        Until(world, isDriven: true, () => world.Driver.IsActive);

        Assert.Equal(takesOver, world.Driver.IsActive);
        Assert.Null(world.Driver.LatestFailover);
    }

    [Fact]
    public void Sole_driver_that_may_be_replaced_drives_only_while_no_other_silo_does()
    {
        EngineWorld world = new(new EngineDriverOptions { IsSoleDriver = true }, ClientKind.Reth) { Top = 300 };
        world.RunUntilTip();
        world.Driver.MayBeReplaced = true;
        world.Steps.Clear();
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        Assert.All(world.Steps, static s => Assert.IsType<NodeStep.GetHeads>(s));

        Assert.InRange(Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top), 5, 9);
        Assert.InRange(Until(world, isDriven: true, () => world.Driver.Status.State == NodeState.Standby), 1, 10);

        world.Driver.MayBeReplaced = false;
        Produce(world, isDriven: false);
        Assert.True(world.IsAtTip);
        Assert.Null(world.Driver.LatestFailover);
    }

    [Fact]
    public void Driver_that_was_active_before_a_migration_continues_immediately()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth, isAlone: false) { Top = 300 };
        Drive(world, 299);
        Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Client_outages_count_as_recent_restarts_for_ten_minutes()
    {
        EngineWorld world = Start(isAlone: true);
        world.RunUntilTip();
        for (int n = 0; n < 4; n++)
        {
            world.Fault = static () => NodeStatusCode.Unreachable;
            Produce(world, isDriven: false);
            world.Fault = static () => null;
            world.RunFor(TimeSpan.FromSeconds(8));
        }

        Assert.Equal(4, world.Driver.CountRecentRestarts(world.Now));
        Assert.Equal(0, world.Driver.CountRecentRestarts(world.Now + TimeSpan.FromMinutes(10)));
    }

    [Fact]
    public void Connections_that_close_in_quick_succession_count_as_one_restart()
    {
        EngineWorld world = Start(isAlone: true);
        world.RunUntilTip();
        int closes = 3;
        world.Intercept = step => step is NodeStep.Push && closes-- > 0
            ? new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable, "connection closed"))
            : null;

        world.Top++;
        world.RunUntilTip();

        Assert.Equal((3, 1), (world.Driver.Reconnects, world.Driver.CountRecentRestarts(world.Now)));
    }

    /// <param name="hadDriver">True for a failover, false for a client that never had another driver.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Client_without_signs_of_another_driver_gets_99_percent_of_blocks_without_delay(bool hadDriver)
    {
        EngineWorld world = Start();
        for (int n = 0; n < 10; n++) Produce(world, hadDriver);
        Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top);
        int delayed = 0;
        for (int n = 0; n < 120; n++)
        {
            world.Top++;
            world.RunFor(TimeSpan.FromMilliseconds(20));
            if (world.Engine.Head.Number != world.Top) delayed++;
            world.RunFor(BlockTime);
        }

        Assert.InRange(delayed, 0, 1);
    }

    /// <summary>The other driver is always slightly ahead.</summary>
    [Fact]
    public void OpSync_goes_on_standby_when_another_driver_starts_driving_its_client()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 300 };
        world.RunUntilTip();
        for (int n = 0; n < 20; n++)
        {
            Drive(world, world.Top + 1);
            world.RunFor(BlockTime);
            world.Top++;
        }

        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Assert.InRange(world.Choices.Count(static c => c.Head.Number > 300), 0, 10);
    }

    /// <summary>The chain then stalls.</summary>
    [Fact]
    public void Forkchoice_updates_resume_if_the_block_withheld_to_probe_for_a_driver_is_reorged_out()
    {
        EngineWorld world = Start();
        world.RunUntilTip();
        world.RunFor(TimeSpan.FromMinutes(6));   // a routine probe is due
        world.Top++;
        world.RunFor(TimeSpan.FromMilliseconds(100));
        Assert.Equal(world.At(300), world.Engine.Head);
        (world.Top, world.SafeLag) = (300, 10);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((world.At(300), world.At(290)), (world.Engine.Head, world.Engine.Safe));
    }

    /// <summary>Restarting an OpSync that was the only driver delays its clients by 2 seconds.</summary>
    [Theory]
    [InlineData(true, 4)]
    [InlineData(false, 8)]
    public void Client_without_a_driver_is_taken_over_at_startup(bool isAlone, int seconds)
    {
        EngineWorld world = Start(isAlone);
        Assert.InRange(Until(world, isDriven: false, () => world.Engine.Head.Number == world.Top), 1, seconds);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Handover_delays_no_block_and_continues_only_a_failover_from_the_op_node(bool hasOpNodeFailed)
    {
        Failover? open = hasOpNodeFailed ? new Failover(1, default, 250) { IsFromPair = false } : null;
        EngineWorld world = StartOnStandby(ClientDriver.Owner, open);
        Assert.False(world.Driver.HasOwnDriver);
        Drive(world, ++world.Top);   // not polled before the handover
        world.Other = Released;
        world.RunFor(TimeSpan.FromSeconds(1));
        for (int n = 0; n < 20; n++)
        {
            world.Top++;
            world.RunFor(TimeSpan.FromMilliseconds(100));
            Assert.Equal(world.Top, world.Engine.Head.Number);
            world.RunFor(BlockTime);
        }

        Assert.Equal(open, world.Driver.LatestFailover);
    }

    [Fact]
    public void Handover_leaves_a_client_to_its_op_node()
    {
        EngineWorld world = StartOnStandby(ClientDriver.OpNode);
        world.Other = Released;
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        Assert.All(world.Steps, static s => Assert.IsType<NodeStep.GetHeads>(s));
    }

    [Theory]
    [InlineData(ClientDriver.Owner, true)]
    [InlineData(ClientDriver.OpNode, false)]
    [InlineData(null, null)]
    public void Failover_is_attributed_by_the_last_known_state_of_the_other_instance(ClientDriver? driver, bool? isFromPair)
    {
        EngineWorld world = StartOnStandby(driver);
        world.Other = default;
        Until(world, isDriven: false, () => world.IsAtTip);
        Assert.Equal(isFromPair, world.Driver.LatestFailover!.IsFromPair);
    }

    [Fact]
    public void Takeover_after_both_instances_have_yielded_is_no_failover()
    {
        EngineWorld world = StartOnStandby(ClientDriver.Owner);
        world.Other = new OtherInstance(new OwnershipState { Driver = ClientDriver.Unidentified });

        Until(world, isDriven: false, () => world.IsAtTip);

        Assert.Null(world.Driver.LatestFailover);
    }

    [Fact]
    public void Driving_instance_sends_nothing_after_it_has_learned_of_a_higher_term()
    {
        EngineWorld world = Start(isAlone: true, isPaired: true);
        for (int n = 0; n < 10; n++) Produce(world, isDriven: false);
        world.Other = OwnerWith(ClientDriver.Owner);
        world.Steps.Clear();

        Produce(world, isDriven: true);

        Assert.True(world.Driver.IsStandby);
        Assert.All(world.Steps, static s => Assert.IsType<NodeStep.GetHeads>(s));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Sole_driver_reports_a_second_driver_until_it_stops(bool isFaster)
    {
        EngineWorld world = new(new EngineDriverOptions { IsSoleDriver = true }, ClientKind.Reth) { Top = 150, SafeLag = 50 };
        for (int n = 0; n < 60; n++) Produce(world, isDriven: false);
        Assert.False(world.Driver.HasSecondDriver(world.Now));
        for (int n = 0; n < 60; n++)
        {
            world.Top++;
            if (isFaster) Drive(world, world.Top);
            world.RunFor(TimeSpan.FromMilliseconds(100));
            if (!isFaster) world.Engine.Choose(world.At(world.Top), world.At(world.Top - 10), null);
            world.RunFor(BlockTime);
        }

        Assert.True(world.Driver.HasSecondDriver(world.Now));
        for (int n = 0; n < 60; n++) Produce(world, isDriven: false);
        Assert.False(world.Driver.HasSecondDriver(world.Now));
    }

    private static OtherInstance OwnerWith(ClientDriver driver, Failover? openFailover = null) =>
        new(new OwnershipState { Term = 1, IsOwner = true, ReachesClient = true, Driver = driver, OpenFailover = openFailover });

    /// <param name="driver">The driver that the other instance states as the owner; null if that instance is silent.</param>
    private static EngineWorld StartOnStandby(ClientDriver? driver, Failover? openFailover = null)
    {
        EngineWorld world = Start(isPaired: true);
        if (driver is { } stated) world.Other = OwnerWith(stated, openFailover);
        for (int n = 0; n < 10; n++) Produce(world, isDriven: true);
        return world;
    }

    private static EngineWorld Start(bool isAlone = false, bool isPaired = false)
    {
        EngineWorld world = new(new EngineDriverOptions { IsPaired = isPaired }, ClientKind.Reth, isAlone) { Top = 300 };
        Drive(world, 300);
        return world;
    }

    /// <summary>Produces a block, which the other driver finishes applying after 300 ms.</summary>
    private static void Produce(EngineWorld world, bool isDriven)
    {
        world.Top++;
        world.RunFor(TimeSpan.FromMilliseconds(300));
        if (isDriven) Drive(world, world.Top);
        world.RunFor(BlockTime - TimeSpan.FromMilliseconds(300));
    }

    /// <summary>Produces blocks until a condition holds, and returns the elapsed seconds.</summary>
    private static double Until(EngineWorld world, bool isDriven, Func<bool> holds)
    {
        Instant began = world.Now;
        do Produce(world, isDriven);
        while (!holds() && world.Now - began < TimeSpan.FromMinutes(1));
        return (world.Now - began).TotalSeconds;
    }

    /// <summary>An op-supernode must be its client's only driver, however long it stalls.</summary>
    [Fact]
    public void Supernode_client_is_only_polled_and_never_driven()
    {
        Instant now = (Instant)new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
        PassiveNodeDriver looker = new(NodeKind.Engine, null, now);
        List<BlockId> chain = DevnetBlocks.Ids;
        HashSet<Type> steps = [];
        List<NodeState> states = [];
        for (int second = 0; second < 120; second++, now += TimeSpan.FromSeconds(1))
        {
            NodeStep step = looker.Next(new NodeSyncTarget(chain[50]), now);
            steps.Add(step.GetType());
            BlockId head = chain[second < 80 ? 20 : 30];
            if (step is NodeStep.GetHeads)
                looker.On(new NodeStepResult.HeadsReported(new NodeHeads(head), HeadRelation.Canonical), now);
            if (states.LastOrDefault() != looker.Status.State) states.Add(looker.Status.State);
        }

        Assert.Equal([typeof(NodeStep.GetHeads), typeof(NodeStep.Wait)], steps.OrderBy(static t => t.Name));
        Assert.Equal([NodeState.Standby, NodeState.Waiting, NodeState.Standby, NodeState.Waiting], states);   // 0 is "starting"
    }

    private static void Drive(EngineWorld world, ulong to)
    {
        for (ulong n = world.Engine.Head.Number + 1; n <= to; n++)
        {
            world.Engine.NewPayload(world.At(n), world.At(n - 1).Hash);
            world.Engine.Choose(world.At(n), null, null);
        }
    }
}
