using OpSync.Contracts.Ranges;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Sync.Holds;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Single cases of streams. <see cref="StreamCaller"/> checks each of their steps.</summary>
public sealed class StreamTests
{
    private const ulong Tip = StreamWorld.Tip;

    [Fact]
    public void Ten_old_blocks_cost_ten_downloads()
    {
        StreamWorld world = new();

        world.Complete(world.Open(1_001, 1_010, HeadTag.Finalized));

        Assert.Equal(10, world.World.Requests);
        Assert.Empty(world.World.ChainReport.EndedRangeIds);
    }

    [Fact]
    public void Concurrent_streams_share_one_download()
    {
        StreamWorld world = new();

        world.Complete([.. Enumerable.Range(0, 10).Select(i => world.Open(1_001, 3_000, name: $"token{i}"))]);

        Assert.InRange(world.World.Requests, 2_000, 2_100);
    }

    [Theory]
    [InlineData(2_024UL)]
    [InlineData(null)]
    public void First_block_arrives_after_little_more_than_one_chunk_however_long_the_stream_is(ulong? to)
    {
        StreamWorld world = new(Throttle);
        StreamCaller caller = world.Open(1_025, to);

        world.Until(() => caller.Next > 1_025);

        Assert.InRange((ulong)world.World.Requests, ChunkPlan.Length, 2 * ChunkPlan.Length);
    }

    [Fact]
    public void Stream_continues_as_soon_as_a_slow_chunk_is_stored()
    {
        StreamWorld world = new(Throttle);
        StreamCaller caller = world.Open(1_025, 2_048);

        foreach (ulong first in (ulong[])[1_025, 1_281, 1_537, 1_793])
        {
            // A range stores its lowest block last.
            for (int step = 0; step < 1_000 && world.World.Store().At(first) is null; step++) world.Pass(0.02);
            world.Pass(0.1);
            Assert.InRange(caller.Next, first + 1, ulong.MaxValue);
        }
    }

    /// <param name="isKilled">True if the gateway dies, so that the lease must expire.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fetching_ends_with_the_last_stream(bool isKilled)
    {
        StreamWorld world = new(static plan => plan with { PeerOptions = new() { Rate = 2, Burst = 2, LearnsRate = false } });
        StreamCaller first = world.Open(1_001), second = world.Open(1_001);
        world.Pass(5);
        Assert.Equal(2, world.World.ChainReport.OpenStreams);
        first.Disconnect();
        Assert.NotEqual(0, CountRequests(world));

        if (isKilled) second.Abandon();
        else second.Disconnect();
        world.Pass(isKilled ? 50 : 1);

        Assert.Equal(0, CountRequests(world));
        Assert.Equal(0, world.World.ChainReport.OpenStreams);
    }

    [Fact]
    public void Streams_beyond_the_limit_of_a_caller_wait_and_delay_no_other_caller()
    {
        StreamWorld world = new(Throttle);
        StreamCaller[] callers = [.. Enumerable.Range(1, 20).Select(i => world.Open(256 * (ulong)i + 200, 256 * (ulong)i + 250))];
        StreamCaller other = world.Open(9_001, 9_010, name: "other");
        world.Pass(2);

        Assert.Equal(4, callers.Count(static c => c.WaitsFor.StartsWith("Other streams", StringComparison.Ordinal)));
        Assert.DoesNotContain("Other streams", other.WaitsFor, StringComparison.Ordinal);
        world.Complete([.. callers, other]);
    }

    [Fact]
    public void Reorg_is_announced_also_across_a_reconnect()
    {
        StreamWorld world = new();
        StreamCaller connected = world.Open(Tip - 9), away = world.Open(Tip - 2);
        world.Until(() => connected.Next > Tip && away.Next > Tip);
        away.Disconnect();

        world.Reorg(depth: 5);
        world.Until(() => connected is { Next: Tip + 2, IsOnTrueChain: true });
        away.Connect();
        world.Until(() => away is { Next: Tip + 2, IsOnTrueChain: true });

        Assert.Equal((1, 1, 0), (connected.Reorgs, away.Reorgs, away.Dropped));
    }

    [Fact]
    public void Reorg_is_announced_before_the_safe_head_reaches_it_and_never_to_a_finalized_stream()
    {
        StreamWorld world = new();
        StreamCaller safe = world.Open(Tip + 1, head: HeadTag.Safe, parentFork: 0);
        StreamCaller finalized = world.Open(Tip + 1, Tip + 1, HeadTag.Finalized, parentFork: 0);

        world.Reorg(depth: 1);
        world.Until(() => safe.Reorgs == 1);
        Assert.Equal((Tip, 0), (safe.Next, finalized.Dropped));

        world.Grow(100);
        world.Complete(finalized);
        Assert.Equal(1, finalized.Dropped);
    }

    [Theory]
    [InlineData(1_010)]
    [InlineData(1_000)]
    public void Follower_that_resumes_in_pruned_history_keeps_its_canonical_blocks(ulong to)
    {
        StreamWorld world = new();
        StreamCaller caller = world.Open(1_001, to, parentFork: 0);

        world.Complete(caller);

        Assert.Equal((0, 0), (caller.Dropped, caller.Reorgs));
    }

    [Fact]
    public void Follower_on_a_pruned_dead_branch_drops_one_block_per_request()
    {
        StreamWorld world = new();
        StreamCaller caller = world.Open(Common + 4, Common + 10, parentFork: Other);
        caller.OwnHash = number => world.Truth.Hash(number, Other);

        world.Complete(caller);

        Assert.Equal((3, true), (caller.Dropped, caller.IsOnTrueChain));
    }

    [Fact]
    public void Stream_waits_while_the_only_responding_source_is_on_a_dead_branch()
    {
        StreamWorld world = new() { IsSourceDiverged = true };
        world.World.Add(Forked());
        world.Restart();
        StreamCaller caller = world.Open(401, 420, HeadTag.Finalized);

        world.Pass(180);
        Assert.Equal(401UL, caller.Next);
        Assert.Contains("needs an anchor", caller.WaitsFor, StringComparison.Ordinal);

        world.IsSourceDiverged = false;
        world.Complete(caller);
    }

    [Fact]
    public void Chunk_replaces_the_dead_blocks_of_another_caller()
    {
        StreamWorld world = new(KeepAll);
        world.World.Store().Import(390, 600, TrustRank.Caller, Other);

        world.Complete(world.Open(401, 700, HeadTag.Finalized));
    }

    [Fact]
    public void Chunk_that_conflicts_with_canonical_blocks_ends_the_stream_before_its_first_block()
    {
        foreach (ulong last in (ulong[])[450, 512])
        {
            StreamWorld world = new(KeepAll);
            world.World.Store().Import(430, last, TrustRank.Configured, Other);
            StreamCaller caller = world.Open(401, 700, HeadTag.Finalized);

            world.Until(() => caller.Failure is not null);

            Assert.Equal(("history-conflict", 401UL), (caller.Failure!.Code, caller.Next));
        }
    }

    [Fact]
    public void Stream_waits_while_the_backfill_of_a_reorg_has_not_reached_the_blocks_below_the_first_followed_one()
    {
        StreamWorld world = new(static plan => plan with { Peers = [] });
        StreamCaller caller = world.Open(Tip - 100, to: null, HeadTag.Safe);
        world.Until(() => caller.Next > world.Safe);
        world.Reorg(depth: 20);
        world.Grow(100);
        world.Pass(120);

        world.World.Add(Honest());

        world.Until(() => caller.Failure is not null || caller.Next > world.Safe);
        Assert.Null(caller.Failure);
    }

    /// <param name="oldestOutput">If it is above the blocks, the administrator's anchor must verify them.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(Tip)]
    public void Finalized_stream_sends_genesis_and_the_old_blocks_of_an_administrator(ulong oldestOutput)
    {
        StreamWorld world = new(plan => KeepAll(WithOneSource(plan)) with { OldestOutput = oldestOutput });
        world.World.Store().Import(0, 600, TrustRank.Configured);

        world.Complete(world.Open(0, 600, HeadTag.Finalized));

        Assert.Equal(0, world.World.Requests);
    }

    [Fact]
    public void Finalized_stream_does_not_trust_signed_blocks_below_a_gap()
    {
        StreamWorld world = new(static plan => KeepAll(WithOneSource(plan)) with { OldestOutput = Tip });
        world.World.Store().Import(390, 600, TrustRank.Signed, Other);
        StreamCaller caller = world.Open(401, 500, HeadTag.Finalized);

        world.Until(() => caller.Failure is not null);

        Assert.Equal("no-anchor", caller.Failure!.Code);
        Assert.Contains("chains[].historySource", caller.Failure.Detail, StringComparison.Ordinal);
    }

    /// <summary>No peer serves the dead branch of the only nearby anchor.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Chunk_with_a_dead_anchor_of_the_chain_is_replaced_once_a_source_responds(bool isUnsafe)
    {
        StreamWorld world = new(KeepAll) { IsSourceDiverged = true };
        world.World.Store().Import(590, 600, TrustRank.Signed, Other);
        world.Restart();
        StreamCaller caller = world.Open(401, 420, isUnsafe ? HeadTag.Unsafe : HeadTag.Finalized);
        world.Pass(60);
        Assert.Equal((401UL, isUnsafe), (caller.Next, world.World.Requests > 0));

        world.IsSourceDiverged = false;

        world.Complete(caller);
    }

    [Fact]
    public void Finalized_stream_uses_a_nearby_anchor_that_links_to_its_head()
    {
        StreamWorld world = new(static plan => KeepAll(WithOneSource(plan)) with { OldestOutput = Tip });

        world.Complete(world.Open(world.Kept - 100, world.Kept - 90, HeadTag.Finalized));
    }

    [Fact]
    public void History_source_is_not_used_for_minutes_after_a_safe_head_on_a_dead_branch()
    {
        Dictionary<string, ulong> branches = new() { [StreamWorld.HistoryUrl] = Other };
        StreamWorld world = new(plan => plan with
        {
            OldestOutput = Tip,
            Following = plan.Following! with { HistorySource = new Uri(StreamWorld.HistoryUrl) },
            SourceBranches = branches,
            HistoryHeads = new Dictionary<string, ulong> { ["safe"] = Tip - 50, ["finalized"] = Tip - 100 },
        });
        StreamCaller caller = world.Open(401, 420, HeadTag.Finalized);
        world.Pass(10);

        branches[StreamWorld.HistoryUrl] = 0;
        world.Pass(120);

        Assert.Equal(401UL, caller.Next);
        world.Complete(caller);
    }

    /// <param name="branch">The history source's branch.</param>
    /// <param name="finalized">Its finalized height.</param>
    [Theory]
    [InlineData(0, Tip - 100, true)]
    [InlineData(0, 410, false)]
    [InlineData(Other, Tip - 100, false)]
    public void History_source_supplies_anchors_only_for_its_finalized_blocks_and_only_on_the_same_chain(
        ulong branch, ulong finalized, bool isTrusted)
    {
        StreamWorld world = new(plan => plan with
        {
            OldestOutput = Tip,
            Following = plan.Following! with { HistorySource = new Uri(StreamWorld.HistoryUrl) },
            SourceBranches = new Dictionary<string, ulong> { [StreamWorld.HistoryUrl] = branch },
            HistoryHeads = new Dictionary<string, ulong> { ["safe"] = Tip - 50, ["finalized"] = finalized },
        });
        world.World.Add(Forked());
        StreamCaller caller = world.Open(401, 420, HeadTag.Finalized);

        world.Pass(60);

        Assert.Equal((isTrusted, isTrusted ? 421UL : 401), (caller.HasEnded, caller.Next));
    }

    [Fact]
    public void Chunk_with_a_nearby_anchor_has_the_rank_of_the_chain_and_survives_a_reorg()
    {
        StreamWorld world = new(static plan => KeepAll(Throttle(plan)) with { OldestOutput = Tip });
        ulong from = world.Kept - 600;
        StreamCaller caller = world.Open(from);
        world.Pass(3);

        world.Reorg(depth: 20);
        world.Until(() => caller is { Next: Tip + 2, IsOnTrueChain: true });

        world.World.Holds(from, world.Kept, TrustRank.Signed);
    }

    [Fact]
    public void Stream_that_may_not_fetch_follows_the_tip_and_names_the_scope_for_old_blocks()
    {
        StreamWorld world = new();
        StreamCaller tip = world.Open(Tip - 100, Tip + 50, mayFetch: false), old = world.Open(1_001, mayFetch: false);

        world.Grow(50);
        world.Complete(tip);

        Assert.Contains("scope stream", old.Failure!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Slow_reader_downloads_each_block_once_and_delays_pruning_by_minutes_only()
    {
        StreamWorld world = new();
        StreamCaller caller = world.Open(1_025, 7_168);
        caller.BlockTime = TimeSpan.FromMilliseconds(100);
        ulong most = 0;

        world.Until(() => (most = Math.Max(most, world.Unpruned)) > 0 && caller.HasEnded, minutes: 30);

        Assert.InRange(world.World.Requests, 6_144, 6_144 + 100);
        Assert.InRange(most, 1UL, 2_048UL);
        world.Until(() => world.Unpruned == 0);
    }

    [Fact]
    public void Block_that_no_peer_serves_stops_neither_pruning_nor_other_streams()
    {
        StreamWorld world = new(static plan => plan with { Peers = [Honest() with { HoldsFrom = 500 }] });
        StreamCaller stuck = world.Open(490, 510);
        world.Complete(world.Open(2_001, 2_100));

        world.Until(() => world.World.Store().At(2_001) is null, minutes: 15);

        world.Complete(world.Open(3_001, 3_100));
        Assert.Equal((490UL, null), (stuck.Next, stuck.Failure));
    }

    [Fact]
    public void Stream_whose_new_block_no_peer_serves_reports_the_reason_of_the_backfill()
    {
        StreamWorld world = new(static plan => plan with { Peers = [Honest() with { Lacks = static n => n == Tip + 5 }] });
        StreamCaller stuck = world.Open(Tip + 1);

        world.Grow(10);

        world.Until(() => stuck.WaitsFor.Contains($"No peer served block {Tip + 5}", StringComparison.Ordinal));
    }

    [Fact]
    public void Stream_whose_block_no_peer_serves_reports_the_reason_of_its_range()
    {
        StreamWorld world = new(static plan => plan with { Peers = [Honest() with { HoldsFrom = 500 }] });
        StreamCaller stuck = world.Open(490, 510);

        // The second progress record is sent after 10 s.
        for (int i = 0; i < 6; i++)
        {
            world.Pass(10);
            Assert.Contains("No peer served block 499", stuck.WaitsFor, StringComparison.Ordinal);
        }
    }

    [Long]
    [Fact]
    public void Streams_do_not_fill_the_disk_while_a_backfill_blocks_pruning_and_name_it()
    {
        StreamWorld world = new(tip: 45_000);
        string paused = world.World.Post(NewRangePost(101, 290, TrustRank.Caller) with { Purpose = "head/test" });
        RangeCommand pause = new(paused, RangeAction.Pause, "operator", IsAdministrator: true);
        world.World.Wait(world.World.ChainGrain.ExecuteRangeCommand(pause));
        StreamCaller caller = world.Open(1_025, 39_000);

        world.Until(() => caller.WaitsFor.Contains("must be pruned", StringComparison.Ordinal), minutes: 10);
        world.Restart();
        world.Pass(300);

        Assert.EndsWith($"held by the open range 101 to 290 (10-{paused}).", caller.WaitsFor, StringComparison.Ordinal);
        StreamWait wait = Assert.Single(world.World.ChainReport.StreamWaits);
        Assert.Equal((StreamWaitCause.Pruning, caller.Next, caller.WaitsFor), (wait.Cause, wait.Heights.First, wait.Text));

        // The stream's four chunks are still being fetched when the limit is reached.
        Assert.InRange(world.Unpruned, ChunkBacklog.BlocksMax, ChunkBacklog.BlocksMax + (4 * ChunkPlan.Length));

        world.World.Wait(world.World.ChainGrain.CancelRange(paused));
        world.Complete(caller);
    }

    /// <summary>Returns the number of block requests in the next 10 s.</summary>
    private static int CountRequests(StreamWorld world)
    {
        int before = world.World.Requests;
        world.Pass(10);
        return world.World.Requests - before;
    }

    private static WorldPlan KeepAll(WorldPlan plan) => plan with { Keep = null };

    private static WorldPlan Throttle(WorldPlan plan) =>
        plan with { PeerOptions = new PeerPolicyOptions { Rate = 50, Burst = 10, LearnsRate = false } };

    /// <summary>While the second source is down, a refusal of the first is only temporary.</summary>
    private static WorldPlan WithOneSource(WorldPlan plan) =>
        plan with { Following = plan.Following! with { Sources = [plan.Following!.Sources[^1]] } };
}
