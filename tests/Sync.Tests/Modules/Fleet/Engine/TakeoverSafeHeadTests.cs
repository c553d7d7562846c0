using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Engine;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>The previous driver has polled the source later, so the client's safe head is one block above OpSync's.</summary>
public sealed class TakeoverSafeHeadTests
{
    [Theory]
    [InlineData(ClientKind.Geth, true)]
    [InlineData(ClientKind.Reth, true)]
    [InlineData(ClientKind.Reth, false)]
    [InlineData(ClientKind.Nethermind, true)]
    internal void Higher_safe_head_is_kept_until_the_source_has_passed_it_while_the_other_heads_advance(
        ClientKind kind, bool isHandover)
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = isHandover }, kind) { Top = 405, SafeLag = 25 };
        world.Sources = () => [Source(world, lateSeconds: 180)];
        DriveExternally(world, head: 400, safe: 381, finalized: 300);

        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(
            (world.At(405), world.At(381), world.At(355)), (world.Engine.Head, world.Engine.Safe, world.Engine.Finalized));
        world.RunFor(TimeSpan.FromSeconds(150));
        Assert.Equal(world.At(381), world.Engine.Safe);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(world.At(380), world.Engine.Safe);
    }

    [Theory]
    [InlineData(0, 0, 381UL)]   // the progress of the sources is unknown
    [InlineData(1, 1, 381UL)]
    [InlineData(1, 2, 381UL)]
    [InlineData(2, 1, 380UL)]
    public void Only_a_majority_releases_a_higher_safe_head(int passed, int late, ulong expected)
    {
        EngineWorld world = TakeOver();
        SourceProgress frozen = Source(world);
        if (passed > 0) world.Sources = () => [.. Enumerable.Repeat(Source(world), passed), .. Enumerable.Repeat(frozen, late)];
        world.RunFor(TimeSpan.FromMinutes(15));
        Assert.Equal(world.At(expected), world.Engine.Safe);
    }

    [Fact]
    public void Supernode_whose_local_safe_head_has_reached_a_higher_safe_head_does_not_release_it()
    {
        EngineWorld world = TakeOver();
        world.Sources = () => [Source(world) with { Height = 381 }];
        world.RunFor(TimeSpan.FromMinutes(15));
        Assert.Equal(world.At(381), world.Engine.Safe);
    }

    [Fact]
    public void Execution_client_releases_a_higher_safe_head_after_10_minutes()
    {
        EngineWorld world = TakeOver();
        world.Sources = () => [Source(world) with { ReadBefore = null, NeedsTimeout = true }];
        world.RunFor(TimeSpan.FromSeconds(599));
        Assert.Equal(world.At(381), world.Engine.Safe);
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(world.At(380), world.Engine.Safe);
    }

    [Fact]
    public void Safe_head_that_another_driver_sets_later_is_held_again()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 300 };
        world.Sources = () => [Source(world, lateSeconds: 180)];
        world.RunUntilTip();
        while (world.Top < 400)
        {
            world.Top++;
            DriveExternally(world, world.Top, safe: world.Top - 18, finalized: 260);
            world.RunFor(TimeSpan.FromSeconds(2));
        }

        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        world.Top++;
        world.RunUntil(() => world.IsAtTip);
        world.RunFor(TimeSpan.FromSeconds(150));
        Assert.Equal(world.At(382), world.Engine.Safe);
    }

    [Fact]
    public void Safe_head_that_was_reorged_out_is_replaced_immediately()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth) { Top = 405, SafeLag = 25 };
        DriveExternally(world, head: 400, safe: 390, finalized: 300);
        world.Reorganise(385);
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(world.At(380), world.Engine.Safe);
    }

    [Theory]
    [InlineData(180, 3)]
    [InlineData(86_400, 60)]
    public void Replacement_that_the_client_has_derived_is_kept_until_the_source_has_passed_it_or_for_1_hour(
        int lateSeconds, int minutes)
    {
        EngineWorld world = TakeOverAtReplacement();
        BlockId replacement = world.Engine.Head;
        world.Sources = () => [Source(world, lateSeconds)];
        world.RunFor(TimeSpan.FromMinutes(minutes) - TimeSpan.FromSeconds(1));
        Assert.Equal((replacement, replacement), (world.Engine.Head, world.Engine.Safe));
        Assert.Equal(NodeState.Waiting, world.Driver.Status.State);
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal((world.At(405), world.At(380)), (world.Engine.Head, world.Engine.Safe));
    }

    [Theory]
    [InlineData(15UL)]
    [InlineData(null)]
    public void Replacement_is_reorged_immediately_if_the_source_contradicts_it_or_there_is_no_source(ulong? safeLag)
    {
        EngineWorld world = TakeOverAtReplacement();
        world.SafeLag = safeLag;
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(world.At(405), world.Engine.Head);
    }

    [Fact]
    public void Safe_head_that_cannot_be_read_at_first_is_not_lowered()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth) { Top = 405, SafeLag = 25 };
        DriveExternally(world, head: 400, safe: 381, finalized: 300);
        world.FailsTagQueries = true;
        world.RunFor(TimeSpan.FromSeconds(59));
        Assert.Equal((world.At(405), world.At(381)), (world.Engine.Head, world.Engine.Safe));
    }

    [Fact]
    public void Client_with_unreadable_tags_gets_a_finalized_head_while_the_safe_head_is_held()
    {
        EngineWorld world = TakeOver();
        world.IsSafeHeld = true;
        world.FailsTagQueries = true;
        world.RunFor(TimeSpan.FromSeconds(90));
        Assert.Equal(world.At(355), world.Engine.Finalized);
    }

    [Theory]
    [InlineData(-3)]
    [InlineData(3)]
    public void Clock_that_was_corrected_after_the_start_does_not_change_the_hold(int hours)
    {
        EngineWorld world = TakeOver();
        world.ClockAdjustment = TimeSpan.FromHours(hours);
        world.Sources = () => [Source(world, lateSeconds: 180)];
        world.RunFor(TimeSpan.FromMinutes(3));
        Assert.Equal(world.At(381), world.Engine.Safe);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(world.At(380), world.Engine.Safe);
    }

    [Fact]
    public void Rising_safe_head_is_sent_immediately()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth) { Top = 405, SafeLag = 25 };
        DriveExternally(world, head: 400, safe: 381, finalized: 300);
        world.RunFor(TimeSpan.FromSeconds(2));
        world.SafeLag = 10;
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(world.At(395), world.Engine.Safe);
    }

    [Theory]
    [InlineData(381UL, 381UL)]
    [InlineData(310UL, 380UL)]
    public void Safe_head_that_is_held_through_a_restart_of_the_source_only_raises_that_of_a_client(ulong safe, ulong expected)
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 405, SafeLag = 25, IsSafeHeld = true };
        DriveExternally(world, head: 400, safe, finalized: 300);
        world.RunUntilTip();
        Assert.Equal(world.At(expected), world.Engine.Safe);

        // The source has reached OpSync's safe head, but not yet that of the other driver.
        world.IsSafeHeld = false;
        world.Sources = () => [Source(world, lateSeconds: 600)];
        world.RunFor(TimeSpan.FromSeconds(59));
        Assert.Equal(world.At(expected), world.Engine.Safe);
    }

    private static EngineWorld TakeOver()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth) { Top = 405, SafeLag = 25 };
        DriveExternally(world, head: 400, safe: 381, finalized: 300);
        return world;
    }

    /// <summary>The client's op-node has derived another block 390 than the sequencer signed.</summary>
    private static EngineWorld TakeOverAtReplacement()
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = true }, ClientKind.Reth) { Top = 405, SafeLag = 25 };
        world.GiveFork(from: 390, to: 390);
        world.Engine.Choose(world.Engine.Head, world.Engine.Head, world.At(300));
        return world;
    }

    /// <summary>Returns the progress of an op-node that reports the chain's safe head.</summary>
    private static SourceProgress Source(EngineWorld world, int lateSeconds = 0)
    {
        long position = world.Now.TimeOfDay(world.ClockAdjustment).ToUnixTimeSeconds() - lateSeconds;
        return new SourceProgress(1, world.Top - world.SafeLag!.Value, (ulong)position, NeedsTimeout: false, IsDiverged: false);
    }

    private static void DriveExternally(EngineWorld world, ulong head, ulong safe, ulong finalized)
    {
        for (ulong number = world.Engine.Head.Number + 1; number <= head; number++)
        {
            world.Engine.NewPayload(world.At(number), world.At(number - 1).Hash);
            world.Engine.Choose(world.At(number), null, null);
        }

        world.Engine.Choose(world.At(head), world.At(safe), world.At(finalized));
    }
}
