using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>The safe head of a replica beside late and restarting sources. The world throws if that head falls.</summary>
public sealed class SafeHeadHoldTests
{
    private const int SlotsPerMinute = 5;

    private static readonly FollowOptions WithGossip = new() { Signer = default(Address) };

    private readonly DerivationWorld _world =
        new(new RollupPlan(Rollup.Never, Epoch: 32, Window: 3_600), new Random(1)) { Options = WithGossip };

    private int ReplicaSafe => (int)_world.Replica.Tags.Safe!.Value.Number;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_that_is_3_minutes_late_lowers_no_safe_head_after_the_op_node_of_a_replica_stops(bool isExecution)
    {
        AddSource(new DerivingNode(_world.Rollup) { HasP2P = true, Confirmations = 3 * SlotsPerMinute }, isExecution);
        _world.OpNodeRunsUntil = 201;
        _world.RunUntil(211);

        // Other replicas get OpSync's own safe head.
        Assert.Equal((199, 194), (ReplicaSafe, _world.SafeHeight));
        _world.RunUntil(221);
        Assert.Equal(204, ReplicaSafe);
    }

    [Fact]
    public void Source_that_has_lost_L1_lowers_no_safe_head_and_a_held_one_is_not_finalized()
    {
        DerivingNode node = AddSource(new DerivingNode(_world.Rollup) { HasP2P = true });
        _world.OpNodeRunsUntil = 201;
        _world.RunUntil(180);
        node.NoL1Until = 350;
        _world.RunUntil(349);
        Assert.Equal((199, 179, node.Finalized.Number), (ReplicaSafe, _world.SafeHeight, _world.FinalizedHeight));
        _world.Run(2);
        Assert.Equal(349, ReplicaSafe);
    }

    [Fact]
    public void Safe_head_of_a_replica_falls_once_the_late_source_has_passed_its_lost_batch()
    {
        DerivingNode node = AddSource(new DerivingNode(_world.Rollup) { HasP2P = true, Confirmations = 15 });
        _world.OpNodeRunsUntil = 201;
        _world.RunUntil(200);
        _world.Rollup.ReorgL1(1);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        while (node.CurrentL1.Number < 201) _world.Run(1);
        Assert.Equal(199, ReplicaSafe);
        _world.Run(3);
        Assert.Equal(194, ReplicaSafe);
    }

    [Fact]
    public void Source_that_is_still_reading_the_batch_in_its_L1_head_lowers_no_safe_head()
    {
        DerivingNode node = AddSource(new DerivingNode(_world.Rollup) { HasP2P = true });
        _world.RunUntil(200);
        node.Restart();
        node.Speed = 196 - node.Finalized.Number;
        node.Step(signed: null);
        node.NoL1Until = Rollup.Never;
        _world.Run(10);
        Assert.Equal((200, 200, 196), (node.HeadL1, node.CurrentL1.Number, node.Safe.Number));
        Assert.Equal(199, ReplicaSafe);
    }

    /// <summary>kona-node reports its L1 head as its position. A proxy hides its implementation.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Kona_node_that_restarts_slowly_lowers_no_safe_head(bool servesConfig)
    {
        DerivingNode node = new(_world.Rollup) { HasP2P = true, SkipsParentCheck = true, L1Speed = 3 };
        _world.Sources.Add(new DerivingSource("a", [node], ServesConfig: servesConfig));
        _world.RunUntil(200);
        node.Restart();
        _world.Run(15);
        Assert.Equal((199, true), (ReplicaSafe, node.Safe.Number < 180));
        _world.Run(35);
        Assert.Equal(249, ReplicaSafe);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Kona_node_or_a_source_without_L1_blocks_releases_the_safe_head_after_10_minutes(bool isKona)
    {
        DerivingNode node =
            AddSource(new DerivingNode(_world.Rollup) { HasP2P = true, SkipsParentCheck = isKona, OmitsL1 = !isKona });
        _world.RunUntil(200);
        _world.Rollup.ReorgL1(1);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        _world.Run(10 * SlotsPerMinute);
        Assert.Equal(199, ReplicaSafe);
        _world.Run(1);
        Assert.Equal((194, 194), (node.Safe.Number, ReplicaSafe));
    }

    [Fact]
    public void Restart_of_the_source_lowers_no_safe_head_whose_batch_L1_has_moved_to_the_next_block()
    {
        Rollup rollup = _world.Rollup;
        DerivingNode node = AddSource(new DerivingNode(rollup) { HasP2P = true });
        _world.RunUntil(200);
        RollupBlock[][] batches = rollup.L1[200].Batches;
        rollup.ReorgL1(1);
        rollup.BatcherDownUntil = Rollup.Never;
        _world.Run(1);
        rollup.L1[201] = new L1Block(201, batches, reorg: 2);
        _world.RunUntil(210);
        Assert.Equal(199, node.Safe.Number);

        node.Restart();
        node.Speed = 196 - node.Finalized.Number;
        node.Step(signed: null);
        node.Speed = 0;
        _world.Run(10);
        Assert.Equal((201, 196, 199), (node.CurrentL1.Number, node.Safe.Number, ReplicaSafe));
    }

    /// <summary>The source has reported the safe head for 10 minutes, and need not read them all again.</summary>
    [Fact]
    public void Hold_ends_at_the_time_at_which_the_safe_head_was_first_seen()
    {
        DerivingNode node = AddSource(new DerivingNode(_world.Rollup) { HasP2P = true, L1Speed = 2 });
        _world.RunUntil(200);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        _world.RunUntil(250);
        node.MissedL1Block = 200;
        node.Restart();
        while (node.CurrentL1.Number <= 200) _world.Run(1);
        _world.Run(3);
        Assert.Equal((194, true), (_world.SafeHeight, node.CurrentL1.Number < 250));
    }

    /// <summary>The replica's op-node stops at second 160. The source is 150 s late, and then gets no L1 receipts.</summary>
    [Fact]
    public void Recorded_late_source_lowers_no_safe_head_after_the_op_node_of_a_replica_stops()
    {
        SyncStatusRecording recording = new("late-source", window: 3_600);
        long stoppedAt = recording.Polls[0].Time + 160;
        var last = recording.Polls.FindLast(p => p.Node == "sequencer" && p.Time <= stoppedAt).Status;
        DrivenReplica replica = CreateReplica(recording.Tree);
        replica.FollowOpNode(last.UnsafeL2.Id, last.SafeL2.Id, last.FinalizedL2.Id);
        ulong? ownSafe = null;
        BlockId? finalized = RecordedSourceTests.Replay(recording, "late-source", "source", WithGossip, 0, (follower, time) =>
        {
            if (time > stoppedAt) replica.Drive(follower.Heads, (Instant)DateTimeOffset.FromUnixTimeSeconds(time));
            ownSafe = follower.Heads.Safe?.Id.Number;
            Assert.Equal(last.SafeL2.Id, replica.Tags.Safe);
        });
        Assert.Equal((103UL, 97UL), (ownSafe, finalized?.Number));
        Assert.True(last.SafeL2.Id.Number > ownSafe);
    }

    /// <summary>
    /// At second 237, <c>current_l1</c> and <c>local_safe_l2</c> are back, and <c>safe_l2</c> is still 69 instead of 183. The
    /// devnet leaves that state within seconds. A longer chain has more blocks to verify, so the replay repeats the response.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(120)]
    public void Recorded_supernode_that_starts_without_its_database_lowers_no_safe_head(int repeatedSeconds)
    {
        SyncStatusRecording recording = new("supernode-cold-start", window: 3_600, folder: "safe-head");
        var cold = recording.Polls.FindLast(static p => p is { Node: "supernode", Status.SafeL2.Id.Number: 69 });
        foreach ((int index, var poll) in recording.Polls.ToArray().Index())
        {
            if (poll.Node == cold.Node && poll.Time > cold.Time && poll.Time <= cold.Time + repeatedSeconds)
                recording.Polls[index] = cold with { Time = poll.Time };
        }

        AssertSafeHeadRises(recording, "supernode", last: 296);
    }

    [Theory]
    [InlineData("source")]
    [InlineData("plain")]
    [InlineData("light")]
    public void Recorded_restarts_lower_no_safe_head(string node)
    {
        SyncStatusRecording recording = new("restarts", window: 3_600, folder: "safe-head");
        AssertSafeHeadRises(recording, node, recording.Polls.FindLast(p => p.Node == node).Status.SafeL2.Id.Number);
    }

    private static void AssertSafeHeadRises(SyncStatusRecording recording, string node, ulong last)
    {
        DrivenReplica replica = CreateReplica(recording.Tree);
        List<ulong> safe = [];

        // A reported block has a vote only if it is stored, and these sources fall below the first signed block.
        RecordedSourceTests.Replay(recording, "", node, WithGossip with { Depth = 1_000 }, 0, (follower, time) =>
        {
            replica.Drive(follower.Heads, (Instant)DateTimeOffset.FromUnixTimeSeconds(time));
            safe.Add(replica.Tags.Safe?.Number ?? 0);
        });
        Assert.Equal(safe.Order(), safe);

        // Gossip is recorded as rarely as the source, so the replica's head may be two blocks behind.
        Assert.InRange(safe[^1], last - 2, last);
    }

    private static DrivenReplica CreateReplica(BlockTree tree) => new((one, other) =>
    {
        while (one != other)
        {
            if (one.Number > other.Number) one = ParentOf(one);
            else other = ParentOf(other);
        }

        return one;

        BlockId ParentOf(BlockId block) => new(block.Number - 1, tree.Find(block.Hash)!.Value.ParentHash);
    });

    private DerivingNode AddSource(DerivingNode node, bool isExecution = false)
    {
        _world.Sources.Add(new DerivingSource("a", [node], isExecution, ServesConfig: true));
        return node;
    }
}
