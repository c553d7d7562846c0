using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Reorgs of 100 blocks in clients that have pruned blocks or states, or whose block queries fail.</summary>
public sealed class PrunedClientReorgTests
{
    private const int FirstReplaced = 251;
    private const int OldHead = 350;

    [Fact]
    public void Fork_point_that_the_client_cannot_report_is_found_through_its_stored_branch()
    {
        EngineWorld world = Reorged(ClientKind.Nethermind, isOldBranchStored: true);
        world.Engine.Keeps = 64;
        world.RunUntilTip();
        Assert.Equal((ulong)FirstReplaced, world.Steps.OfType<NodeStep.Push>().Min(static p => p.First));
    }

    [Theory]
    [InlineData(ClientKind.Reth, 0)]
    [InlineData(ClientKind.Reth, 300)]
    [InlineData(ClientKind.Nethermind, 0)]
    internal void Client_whose_fork_point_is_unknown_gets_only_the_advice_to_restore_a_snapshot(ClientKind kind, int lowest)
    {
        EngineWorld world = Reorged(kind, isOldBranchStored: false);
        world.Lowest = (ulong)lowest;
        world.Engine.Keeps = 64;
        world.RunFor(TimeSpan.FromMinutes(1));

        AssertSnapshotAdvice(world);
        Assert.Equal((OldHead, 0), (world.Engine.Payloads, world.Choices.Count()));
        Assert.InRange(world.Lowest, lowest == 0 ? 0UL : 200, 300UL);
        world.Engine.SetHead(200);
        world.RunUntilTip();
    }

    /// <summary>The search doubles its steps, so it first asks for a pruned height.</summary>
    [Fact]
    public void Fork_point_just_above_the_pruned_blocks_is_found()
    {
        EngineWorld world = Reorged(ClientKind.Reth, isOldBranchStored: false);
        world.Engine.Keeps = 100;
        world.RunUntilTip();
        Assert.Equal((ulong)FirstReplaced, world.Steps.OfType<NodeStep.Push>().Min(static p => p.First));
    }

    [Fact]
    public void Client_that_is_far_ahead_and_has_pruned_the_stored_top_is_reported_as_ahead()
    {
        EngineWorld world = new(kind: ClientKind.Reth);
        world.RunUntilTip();
        world.Engine.Keeps = 64;
        world.Top = 300;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(NodeState.Ahead, world.Driver.Status.State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reorg_below_the_pruned_state_casts_no_vote_and_names_the_cause(bool isNewerVersion)
    {
        EngineWorld world = Reorged(ClientKind.Reth, isOldBranchStored: true);
        world.Engine.KeepsStates = 64;
        world.Engine.ReportsDatabaseErrors = isNewerVersion;
        for (int second = 0; second < 60; second++)
        {
            world.RunFor(TimeSpan.FromSeconds(1));
            Assert.Null(world.Driver.Refused);
        }

        AssertSnapshotAdvice(world);
        Assert.Contains("state at block #251 is pruned", world.Driver.Status.Text, StringComparison.Ordinal);
        world.Engine.SetHead(200);
        world.Engine.Restart(lost: 0);
        world.RunUntilTip();
    }

    /// <summary>op-reth gives the cause only once, and that may have been to the client's op-node or to another silo.</summary>
    [Fact]
    public void Cached_rejection_of_a_deep_reorg_casts_no_vote()
    {
        EngineWorld world = Reorged(ClientKind.Reth, isOldBranchStored: true);
        world.Engine.KeepsStates = 64;
        world.Engine.NewPayload(world.At(FirstReplaced), world.At(FirstReplaced - 1).Hash);
        world.RunFor(TimeSpan.FromMinutes(1));
        AssertSnapshotAdvice(world);
    }

    [Fact]
    public void Invalid_first_block_of_a_deep_reorg_is_still_a_vote()
    {
        EngineWorld world = Reorged(ClientKind.Reth, isOldBranchStored: true);
        world.Engine.Bad.Add(world.At(FirstReplaced).Hash);
        world.RunFor(TimeSpan.FromMinutes(5));
        Assert.Equal(world.At(FirstReplaced), world.Driver.Report.Refused);
        Assert.Contains("upgrade it", world.Driver.Status.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_block_query_is_retried_and_not_taken_for_a_pruned_block()
    {
        for (int failing = 1; failing <= 12; failing++)
        {
            EngineWorld world = Reorged(ClientKind.Geth, isOldBranchStored: false);
            int lookups = 0;
            world.LookupFault = _ => ++lookups == failing ? new NodeRpcResponse(NodeStatusCode.Failed, "HTTP 429") : null;
            world.RunUntilTip();
            Assert.All(world.Steps.OfType<NodeStep.Push>().Take(1), static p => Assert.Equal((ulong)FirstReplaced, p.First));
            Assert.Null(world.Driver.Facts.Unavailable);
        }
    }

    /// <summary>The store has a gap above the safe block, so only the client can show that its head descends from it.</summary>
    [Fact]
    public void Safe_block_is_not_sent_while_the_query_for_it_fails()
    {
        EngineWorld world = new() { SafeLag = null };
        world.RunUntilTip();
        world.BrokenAt = 450;
        world.SafeLag = 20;
        world.LookupFault = static number => number is null ? null : new NodeRpcResponse(NodeStatusCode.Failed, "HTTP 503");
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Empty(world.Engine.Named);

        world.LookupFault = static _ => null;
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(world.At(440), world.Engine.Safe);
    }

    private static void AssertSnapshotAdvice(EngineWorld world)
    {
        Assert.Equal((NodeState.Stopped, null), (world.Driver.Status.State, world.Driver.Report.Refused));
        Assert.Contains("from a snapshot", world.Driver.Status.Text, StringComparison.Ordinal);
        Assert.Empty(world.Engine.Mistakes);
    }

    private static EngineWorld Reorged(ClientKind kind, bool isOldBranchStored)
    {
        EngineWorld world = new(kind: kind) { Top = 400, SafeLag = 5 };
        if (isOldBranchStored)
        {
            world.GiveFork(OldHead + 1, OldHead, finalized: 240);
            world.Reorganise(FirstReplaced);
        }
        else
        {
            world.GiveFork(FirstReplaced, OldHead, finalized: 240);
        }

        return world;
    }
}
