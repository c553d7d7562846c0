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
    [InlineData(245, null, null)]
    [InlineData(245, 70, 100)]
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

    /// <summary>op-geth has no state 128 blocks below its head, so it needs a rewind, but not one to the genesis.</summary>
    [Fact]
    public void Rewind_advice_names_the_first_guess_that_the_client_confirms()
    {
        EngineWorld world = Reorged(ClientKind.Geth, lowest: 0, safeLag: null, finalized: null, head: 390);
        world.RunUntil(() => world.Queue.Status.State == NodeState.Stopped);

        // The highest block that it cannot report is 379, and the guesses are 1, 4, 16, 64 and 256 blocks below that.
        Assert.Contains($"debug.setHead(\"0x{379 - 256:x}\")", world.Queue.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(379 - 256);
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
