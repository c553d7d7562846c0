using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>What the chunks of streams cost the chain, and how they share it with other work.</summary>
public sealed class ChunkTests
{
    [Long]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Paused_or_stalled_range_loses_its_hold_to_a_waiting_stream_and_fetches_its_blocks_again(bool isPaused)
    {
        bool isServed = false;
        StreamWorld streams = new(plan => plan with { Peers = [Honest() with { Lacks = n => n == 150 && !isServed }] }, 45_000);
        GrainWorld world = streams.World;
        string stuck = world.Post(NewRangePost(101, 290, TrustRank.Caller));
        world.Until(stuck, static r => r.Stored == 140);
        if (isPaused) world.Wait(world.ChainGrain.PauseRange(stuck, on: true));
        StreamCaller caller = streams.Open(1_025, 36_000);

        streams.Until(() => caller.HasEnded, minutes: 10);

        Assert.Null(world.Store().At(1_025));
        Assert.Equal(isPaused ? RangeState.Paused : RangeState.Running, world.Range(stuck).State);
        isServed = true;
        world.Wait(world.ChainGrain.PauseRange(stuck, on: false));
        world.Completes(stuck);
        world.Holds(101, 290, TrustRank.Caller);
    }

    /// <param name="slowFrom">The first height of the slow queries: the chunk's lookup, or that of the retention.</param>
    [Theory]
    [InlineData(1UL)]
    [InlineData(0UL)]
    public void Slow_store_queries_for_chunks_do_not_delay_a_backfill_of_the_head(ulong slowFrom)
    {
        GrainWorld world = PrunedWorld.Start();
        world.Store().RunsDelay =
            first => first == slowFrom ? Task.Delay(TimeSpan.FromSeconds(20), world.Time) : Task.CompletedTask;
        Task<ChunkStatus> request = world.ChainGrain.RequestChunks(Demand(0));
        world.Pass(3);

        world.Post(NewRangePost(7_001, 7_010, TrustRank.Signed) with { Purpose = RangePurpose.ForHead("Chain") });

        Assert.False(request.IsCompleted);
    }

    [Fact]
    public void Waiting_streams_cause_no_store_query_and_are_reported()
    {
        GrainWorld world = Start();
        RequestAll();
        int queries = 0;
        world.Store().Before = (_, height) => queries += height > (16 * 256) + 1 ? 1 : 0;

        for (int i = 0; i < 10; i++) RequestAll();

        Assert.Equal(0, queries);
        ChainReport report = world.ChainReport;
        Assert.Equal(16, report.Ranges.Count(static r => r is { Kind: RangeKind.Chunk, Owners: ["a"] }));
        Assert.Equal(
            [(StreamWaitCause.Fetching, 16), (StreamWaitCause.Limit, 24)],
            report.StreamWaits.CountBy(static w => w.Cause).Select(static c => (c.Key, c.Value)));

        void RequestAll()
        {
            for (ulong stream = 0; stream < 40; stream++) world.Wait(world.ChainGrain.RequestChunks(Demand(stream)));
        }
    }

    [Fact]
    public void Concurrent_requests_stay_within_the_limit_and_share_their_writes()
    {
        GrainWorld world = Start();
        world.Store().RunsDelay = _ => Task.Delay(TimeSpan.FromSeconds(1), world.Time);

        world.Wait(Task.WhenAll(Enumerable.Range(0, 80).Select(i => world.ChainGrain.RequestChunks(Demand((ulong)i / 2)))));

        Assert.Equal(16, world.ChainReport.Ranges.Length);
        Assert.InRange(world.Disk.Writes["chain"], 1, 15);
    }

    [Long]
    [Fact]
    public void With_450_scattered_streams_each_block_is_downloaded_about_once()
    {
        PeerPolicyOptions limit = new() { Rate = 100, Burst = 10, LearnsRate = false };
        StreamWorld world = new(plan => plan with { PeerOptions = limit }, tip: 125_000);
        StreamCaller[] callers =
            [.. Enumerable.Range(1, 450).Select(static i => 256 * (ulong)i)
                .Select(at => world.Open(at + 200, at + 209, name: $"token{at % 11}"))];

        world.Until(() => callers.All(static c => c.HasEnded), minutes: 5);

        Assert.InRange(world.World.Requests, 4_500, 4_700);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Ended_chunks_leave_no_stored_state_after_a_crash(bool failsToDelete)
    {
        StreamWorld streams = new();
        GrainWorld world = streams.World;
        StreamCaller caller = streams.Open(1_025, 3_072);
        streams.Until(() => caller.Next > 1_500);
        if (failsToDelete) world.Disk.Unwritable.Add("syncrange");
        streams.Pass(5);
        streams.Restart();
        world.Disk.Unwritable.Clear();
        streams.Complete(caller);

        streams.Restart();
        streams.Pass(60);

        Assert.DoesNotContain(world.Disk.StoredGrains, static g => g.Type == GrainType.Create("syncrange"));
        Assert.DoesNotContain(world.Disk.Reminders.Keys, static g => g.Type == GrainType.Create("chain"));
    }

    [Fact]
    public void Crash_during_the_slow_first_write_of_a_chunk_leaves_no_stored_state()
    {
        GrainWorld world = Start();
        world.Anchor(10_000, TrustRank.Configured);
        world.Pass(10);   // the review writes once more for the anchor, and would block the report below
        world.Disk.Delays["chain"] = TimeSpan.FromSeconds(12);
        world.ChainGrain.RequestChunks(Demand(0)).Ignore();
        world.Pass(5);
        Assert.Single(world.ChainReport.Ranges);

        world.Disk.Delays.Clear();
        world.Restart();
        world.Pass(60);

        Assert.DoesNotContain(world.Disk.StoredGrains, static g => g.Type == GrainType.Create("syncrange"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Repeat_of_a_failed_call_does_not_succeed_while_the_write_of_a_chunk_is_failing(bool isReservation)
    {
        GrainWorld world = Start();
        RangePost post = NewRangePost(9_001, 9_010) with { Caller = "a" };
        world.Post(post);
        world.Disk.Unwritable.Add("chain");
        Assert.ThrowsAny<OrleansException>(Call);
        world.Disk.Delays["chain"] = TimeSpan.FromSeconds(1);
        world.ChainGrain.RequestChunks(Demand(10)).Ignore();
        world.Pass(0.2);

        Assert.ThrowsAny<OrleansException>(Call);

        void Call()
        {
            if (isReservation) world.Wait(world.ChainGrain.ReservePruning(new BlockRange(1, 100)));
            else world.Post(post with { Caller = "b" });
        }
    }

    [Fact]
    public void Chunk_does_not_fetch_the_blocks_of_a_range_whose_end_the_chain_is_still_writing()
    {
        GrainWorld world = Start();
        string posted = world.Post(NewRangePost(1, 256));
        world.Wait(world.ChainGrain.RequestChunks(Demand(0)));
        world.Add(Honest());
        world.Until(posted, static r => r.Stored > 0);

        world.Disk.Delays["chain"] = TimeSpan.FromSeconds(3);
        world.Until(() => world.ChainReport.Ranges is []);

        Assert.Equal(256, world.Requests);
    }

    private static ChunkDemand Demand(ulong stream)
    {
        BlockRange heights = new((256 * stream) + 1, 256 * (stream + 1));
        return new ChunkDemand($"s{stream}", "a", [new ChunkRequest(heights, Id(heights.Last))]);
    }
}
