using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>No forkchoice update leaves a client with its finalized, safe and latest blocks out of order.</summary>
public sealed class HeadOrderTests
{
    public static TheoryData<string> Clients => [.. Enum.GetNames<ClientKind>()];

    [Theory]
    [MemberData(nameof(Clients))]
    public void Restored_client_gets_the_finalized_block_as_safe_while_the_chain_has_no_safe_head(string client)
    {
        EngineWorld world = Create(client);
        world.GiveFork(from: 400, to: 250, finalized: 138);
        world.HasSafe = false;

        RunInOrder(world);

        Assert.Equal((world.At(260), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [InlineData(nameof(ClientKind.Geth))]
    [InlineData(nameof(ClientKind.Reth))]
    public void Crossed_tags_are_repaired_without_a_trusted_source(string client)
    {
        EngineWorld world = Create(client);
        world.GiveFork(from: 400, to: 250);
        world.Engine.Choose(world.At(250), safe: world.At(138), finalized: world.At(198));
        world.SafeLag = null;

        RunInOrder(world);

        Assert.Equal((world.At(198), world.At(198)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public void Reorg_without_a_trusted_source_leaves_no_dead_safe_block_above_the_head(string client)
    {
        EngineWorld world = Create(client);
        world.RunUntilTip();   // safe 280, finalized 260
        world.Reorganise(270);
        world.SafeLag = null;

        RunInOrder(world);

        Assert.Equal((world.At(260), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public void Dead_finalized_block_does_not_stay_above_the_safe_one_while_the_chain_has_no_finalized_head(string client)
    {
        EngineWorld world = Create(client);
        world.GiveFork(from: 200, to: 250, finalized: 240);
        world.HasFinalized = false;

        RunInOrder(world);

        Assert.Equal(world.At(280), world.Engine.Safe);
    }

    [Fact]
    public void Nethermind_with_unreadable_tags_gets_the_finalized_block_while_the_chain_has_no_safe_head()
    {
        EngineWorld world = Create(nameof(ClientKind.Nethermind));
        world.GiveFork(from: 400, to: 250, finalized: 138);
        (world.HasSafe, world.FailsTagQueries) = (false, true);

        world.RunUntil(() => world.Engine.Finalized is null || world.IsAtTip);

        Assert.Equal(world.At(260), world.Engine.Finalized);
    }

    [Fact]
    public void Safe_block_that_rose_while_it_was_unreadable_is_not_lowered()
    {
        EngineWorld world = Create(nameof(ClientKind.Reth));
        world.RunUntilTip();   // safe 280, finalized 260
        (world.HasSafe, world.FailsTagQueries) = (false, true);
        world.RunFor(TimeSpan.FromMinutes(2));
        world.Engine.Choose(world.At(300), safe: world.At(300), finalized: null);

        world.Top = 330;   // finalized 290
        world.RunUntilTip();

        Assert.Equal(world.At(300), world.Engine.Safe);
    }

    [Fact]
    public void Op_geth_that_ignores_its_new_head_gets_no_tag_above_its_old_one()
    {
        EngineWorld world = Create(nameof(ClientKind.Geth));
        world.RunUntilTip();
        world.Engine.Restart(lost: 30, isFrozen: true);

        world.RunUntil(() => !IsInOrder(world.Engine) || world.Driver.Status.State == NodeState.Stopped);

        Assert.True(IsInOrder(world.Engine));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public void Client_that_lost_its_tagged_blocks_keeps_its_tags_even_if_the_chain_has_lower_ones(string client)
    {
        EngineWorld world = Create(client);
        world.RunUntilTip();
        world.Engine.Choose(world.At(300), safe: world.At(290), finalized: world.At(270));   // the chain has 280 and 260
        LoseBlocks(world, 130);

        RunInOrder(world);

        Assert.DoesNotContain(world.Choices, static c => c.Tags.Safe?.Number < 290 || c.Tags.Finalized?.Number < 270);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public void Lost_finalized_block_is_restored_even_if_the_safe_block_is_too_far(string client)
    {
        EngineWorld world = Create(client);
        world.RunUntilTip();
        world.Engine.Choose(world.At(300), safe: world.At(280), finalized: world.At(110));
        world.SafeLag = null;
        LoseBlocks(world, 250);

        RunInOrder(world);

        Assert.Equal(world.At(110), world.Engine.Finalized);
    }

    [Fact]
    public void Client_that_fails_in_every_restoring_batch_still_reaches_the_tip()
    {
        EngineWorld world = Create(nameof(ClientKind.Reth));
        world.RunUntilTip();   // safe 280, finalized 260
        LoseBlocks(world, 130);
        NodeRpcResponse closed = new(NodeStatusCode.Unreachable, "connection closed");
        world.Intercept = step => step is NodeStep.Push { First: var first } push && push.Last - first > 60
            ? new NodeStepResult.Pushed(world.At(first + 59), 60, PushStopReason.Refused, closed, world.At(first + 60))
            : null;

        RunInOrder(world);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public void Client_stays_in_order_whatever_it_lost_below_its_tags(string client)
    {
        for (int seed = 0; seed < 200; seed++)
        {
            Random random = new(seed);
            EngineWorld world = Create(client);
            world.RunUntil(() => world.IsAtTip);
            ulong safe = (ulong)random.Next(1, 301);
            world.Engine.Choose(world.At(300), world.At(safe), world.At((ulong)random.Next(1, (int)safe + 1)));
            world.Engine.ExecutionTime = TimeSpan.FromMilliseconds(random.Next(2) * 400);
            (world.HasSafe, world.HasFinalized) = (random.Next(3) > 0, random.Next(3) > 0);
            LoseBlocks(world, (ulong)random.Next(1, 300));

            RunInOrder(world);
        }
    }

    private static EngineWorld Create(string client) => new(kind: Enum.Parse<ClientKind>(client)) { Top = 300 };

    /// <summary>Returns once the driver has polled the lower head.</summary>
    private static void LoseBlocks(EngineWorld world, ulong count)
    {
        world.Engine.LoseBlocksKeepingTags(count);
        world.RunUntil(() => world.Driver.Head == world.Engine.Head);
    }

    private static bool IsInOrder(ClientModel client) => !(client.Finalized?.Number > client.Safe?.Number
        || client.Safe?.Number > client.Head.Number || client.Finalized?.Number > client.Head.Number);

    private static void RunInOrder(EngineWorld world)
    {
        world.Steps.Clear();
        world.RunUntil(() =>
        {
            if (world.Steps is [.., NodeStep.UpdateForkchoice update]) Assert.True(IsInOrder(world.Engine), $"{update}");
            return world.IsAtTip;
        });
    }
}
