using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>The previous driver has polled the source later, so the client's safe head is one block above OpSync's.</summary>
public sealed class TakeoverSafeHeadTests
{
    [Theory]
    [InlineData(ClientKind.Geth, true)]
    [InlineData(ClientKind.Reth, true)]
    [InlineData(ClientKind.Reth, false)]
    [InlineData(ClientKind.Nethermind, true)]
    public void Higher_safe_head_is_kept_for_a_minute_while_the_other_heads_advance(ClientKind kind, bool isHandover)
    {
        EngineWorld world = new(new EngineDriverOptions { WasActive = isHandover }, kind) { Top = 405, SafeLag = 25 };
        DriveExternally(world, head: 400, safe: 381, finalized: 300);

        world.RunFor(TimeSpan.FromSeconds(59));
        Assert.Equal(
            (world.At(405), world.At(381), world.At(355)), (world.Engine.Head, world.Engine.Safe, world.Engine.Finalized));
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(world.At(380), world.Engine.Safe);
    }

    [Fact]
    public void Minute_starts_again_at_each_failover()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 300 };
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
        world.RunFor(TimeSpan.FromSeconds(55));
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

        // The source has nearly caught up, so the minute starts now.
        world.IsSafeHeld = false;
        world.RunFor(TimeSpan.FromSeconds(59));
        Assert.Equal(world.At(expected), world.Engine.Safe);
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
