using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Reorgs that start below the blocks that a client can report, so the driver must guess the common ancestor.</summary>
public sealed class PrunedClientReorgTests
{
    private const int FirstReplaced = 250;

    /// <summary>While op-reth rebuilds its indices, it responds SYNCING to a correct guess as well as to a wrong one.</summary>
    /// <param name="lowest">The lowest stored block.</param>
    /// <param name="safeLag">Distance from the head to the safe block; null without a trusted source.</param>
    /// <param name="finalized">The client's finalized block, if it has one.</param>
    [Theory]
    [InlineData(0, null, null)]
    [InlineData(0, null, 240)]
    [InlineData(0, 80, 240)]
    [InlineData(50, null, null)]
    [InlineData(50, 70, null)]
    public void Client_that_was_busy_during_the_reorg_follows_it(int lowest, int? safeLag, int? finalized)
    {
        for (int busySeconds = 0; busySeconds <= 120; busySeconds += 5)
        {
            EngineWorld world = Reorged(ClientKind.Reth, (ulong)lowest, (ulong?)safeLag, finalized);
            world.Engine.Restart(lost: 0, isWaking: true);
            world.Engine.IsAtWork = true;
            world.RunFor(TimeSpan.FromSeconds(busySeconds));
            world.Engine.IsAtWork = false;

            Assert.InRange(world.RunUntil(() => world.IsAtTip), TimeSpan.Zero, TimeSpan.FromSeconds(60));
            Assert.All(world.Choices, static update => Assert.True(update.Head.Number >= FirstReplaced, $"{update}"));
            Assert.All(world.Steps.OfType<NodeStep.Push>(), push => Assert.True(push.First > (ulong)(finalized ?? 0), $"{push}"));
        }
    }

    /// <summary>A rewind discards blocks, so neither the advice nor a forkchoice update may rest on a guess.</summary>
    [Fact]
    public void Client_that_refuses_every_guess_is_not_rewound()
    {
        EngineWorld world = Reorged(ClientKind.Geth, lowest: 0, safeLag: null, finalized: null);
        world.Fault = static () => NodeStatusCode.Syncing;
        for (int second = 0; second < 120; second++)
        {
            world.RunFor(TimeSpan.FromSeconds(1));
            Assert.DoesNotContain("rewind", world.Queue.Status.Text, StringComparison.Ordinal);
        }

        Assert.Empty(world.Choices);
        world.Fault = static () => null;
        world.RunUntilTip();
    }

    /// <summary>op-geth cannot follow without state 128 blocks below its head, or while it is frozen after a kill.</summary>
    [Theory]
    [InlineData(390, null, false)]
    [InlineData(390, FirstReplaced - 1, false)]
    [InlineData(350, null, true)]
    public void Client_that_cannot_follow_gets_no_advice_with_a_guessed_height(int head, int? finalized, bool isFrozen)
    {
        EngineWorld world = Reorged(ClientKind.Geth, lowest: 0, safeLag: null, finalized, head);
        world.Engine.Restart(lost: 0, isFrozen: isFrozen);
        world.RunUntil(() => world.Queue.Status.State == NodeState.Stopped);

        Assert.EndsWith("restore it from a snapshot.", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(100);
        world.RunUntilTip();
    }

    /// <summary>The poll found the finalized block canonical, but the stored chain reorgs below it during the search.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(1_000)]
    public void Client_is_not_reorged_below_its_finalized_block_without_a_trusted_source(int keeps)
    {
        EngineWorld world = Reorged(ClientKind.Reth, lowest: 0, safeLag: null, finalized: 240);
        world.Engine.Keeps = (ulong)keeps;
        int comparisons = 0;
        world.Fault = () =>
        {
            if (world.Steps[^1] is NodeStep.Compare && ++comparisons == 1) world.Reorganise(200);
            return null;
        };
        world.RunFor(TimeSpan.FromMinutes(5));

        Assert.Empty(world.Choices);
        Assert.StartsWith("The client finalized block 240", world.Queue.Status.Text, StringComparison.Ordinal);
    }

    /// <summary>Each refusal lowers the height from which blocks are resent, until the client has pruned it.</summary>
    [Fact]
    public void Client_resumes_after_it_refused_several_blocks()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 350 };
        world.RunUntilTip();
        world.Engine.Keeps = 10;
        world.Top = 360;
        int pushes = 0;
        world.Fault = () => world.Steps[^1] is NodeStep.Push && ++pushes <= 4 ? NodeStatusCode.Syncing : null;
        world.RunUntilTip();
    }

    /// <summary>The client also accepts its own blocks, and op-geth would move its head back to one of them.</summary>
    [Fact]
    public void Refusal_of_any_batch_causes_no_update_to_a_shared_block()
    {
        for (int refused = 1; refused <= 14; refused++)
        {
            EngineWorld world = Reorged(ClientKind.Geth, lowest: 0, safeLag: null, finalized: null);
            int pushes = 0;
            world.Fault = () => world.Steps[^1] is NodeStep.Push && ++pushes == refused ? NodeStatusCode.Syncing : null;
            world.RunUntilTip();
            Assert.All(world.Choices, static update => Assert.True(update.Head.Number >= FirstReplaced, $"{update}"));
        }
    }

    [Fact]
    public void Gap_among_the_resent_blocks_causes_no_update_to_a_shared_block()
    {
        EngineWorld world = new() { Top = 400 };
        world.GiveFork(FirstReplaced, 350);
        world.Engine.Keeps = 10;
        world.RunUntil(() => world.Steps.LastOrDefault() is NodeStep.Push { Last: < FirstReplaced });
        world.Lowest = 200;
        world.RunUntilTip();
        Assert.All(world.Choices, static update => Assert.True(update.Head.Number >= FirstReplaced, $"{update}"));
    }

    /// <summary>op-reth correctly ignores the forkchoice update to the rejected block's parent, so it is not stuck.</summary>
    [Fact]
    public void Client_that_rejects_the_new_branch_is_not_advised_to_restore_a_snapshot()
    {
        EngineWorld world = Reorged(ClientKind.Reth, lowest: 0, safeLag: null, finalized: null);
        world.Engine.Bad.Add(world.At(FirstReplaced).Hash);
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Contains("upgrade it", world.Queue.Status.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Blocks_are_backfilled_if_the_common_ancestor_is_not_stored()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 400, Lowest = 300 };
        world.GiveFork(FirstReplaced, 350, finalized: 200);
        world.Engine.Keeps = 10;
        world.RunUntilTip();
    }

    /// <summary>The store cannot show that this block is non-canonical, so it must not limit the guesses.</summary>
    [Fact]
    public void Client_follows_if_its_finalized_block_is_above_the_stored_chain()
    {
        EngineWorld world = Reorged(ClientKind.Reth, lowest: 0, safeLag: 20, finalized: null);
        world.Engine.Choose(world.Engine.Head, world.Engine.At(348), world.Engine.At(348));
        world.Top = 345;
        world.RunUntilTip();
    }

    private static EngineWorld Reorged(ClientKind kind, ulong lowest, ulong? safeLag, int? finalized, int head = 350)
    {
        EngineWorld world = new(kind: kind) { Top = 400, Lowest = lowest, SafeLag = safeLag, CanBackfill = false };
        world.GiveFork(FirstReplaced, head, finalized);
        world.Engine.Keeps = 10;
        return world;
    }
}
