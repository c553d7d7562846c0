using OpSync.Contracts.Peers;
using OpSync.Simulation.Ranges;
using OpSync.SimulationKit;

namespace OpSync.Simulation.Peers;

/// <summary>Checks how blocks and receipts share one RPC endpoint.</summary>
public sealed class EndpointTests
{
    [Fact]
    public void Tip_gaps_and_callers_share_a_troubled_endpoint()
    {
        string faults = SeedRun.Play(5, seed =>
        {
            EndpointRun? run = null;
            try
            {
                run = new EndpointRun(seed);
                run.Run();
                return null;
            }
            catch (Exception e)
            {
                return SeedRun.Describe(seed, "Peers.EndpointTests", e, run?.Plan);
            }
        });

        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Tip_gets_the_next_token_of_a_quota_that_a_backfill_uses_up()
    {
        EndpointWorld world = new(new EndpointPlan { Quota = 5 });
        world.Streams.Open(21_001, includes: StreamReceiptSource.All);
        world.Streams.Open(world.Streams.Head, name: "follower", includes: StreamReceiptSource.All);

        for (int i = 0; i < 30; i++)
        {
            world.Streams.Grow(1);
            world.Pass(2);
        }

        Assert.NotEqual(0, world.TipWaits);
    }

    /// <summary>Three of four blocks have receipts.</summary>
    [Theory]
    [InlineData(5, null, 0.8)]
    [InlineData(5_000, 200, 0.9)]
    public void Stream_of_missing_blocks_uses_the_endpoints_capacity_with_one_call_per_block_and_one_for_its_receipts(
        double capacity, int? quota, double shareMin)
    {
        EndpointWorld world = new(new EndpointPlan { Capacity = capacity, Quota = quota }, latency: 0.1);
        double rate = quota ?? capacity;
        int blocks = (int)(rate * (quota is null ? 100 : 20));
        TimeSpan began = world.World.Elapsed;
        StreamCaller caller = world.Streams.Open(1_001, 1_000 + (ulong)blocks, includes: StreamReceiptSource.All);

        while (!caller.HasEnded && world.World.Elapsed < TimeSpan.FromMinutes(10)) world.Pass(0.2);

        double needed = 1.75 * blocks;
        Assert.InRange(needed / rate / (world.World.Elapsed - began).TotalSeconds, shareMin, 1.1);
        Assert.InRange(world.Endpoint.Calls / needed, 1, 1.1);
    }

    [Fact]
    public void Short_streams_complete_although_one_of_three_nodes_lacks_their_receipts()
    {
        EndpointWorld world = new(new EndpointPlan { PrunedShare = 1.0 / 3, PrunedBelow = 24_000 });

        world.Streams.Complete(
        [
            .. Enumerable.Range(0, 48).Select(static i => 21_000 + (10 * (ulong)i))
                .Select(from => world.Streams.Open(from, from + 5, includes: StreamReceiptSource.All)),
        ]);
    }

    [Fact]
    public void Stream_ends_once_the_endpoint_has_denied_its_receipts_for_30_seconds()
    {
        EndpointWorld world = new(new EndpointPlan { PrunedShare = 1, PrunedBelow = 24_000 });
        world.Streams.Receipts.Denied.Add(21_001);
        StreamCaller caller = world.Streams.Open(21_001, includes: StreamReceiptSource.All);

        world.Pass(29);
        Assert.Null(caller.Failure);
        Assert.Contains($"{EndpointWorld.Name} does not have the receipts", caller.WaitsFor, StringComparison.Ordinal);

        world.Pass(10);
        Assert.Equal("no-receipts", caller.Failure?.Code);
    }

    [Fact]
    public void Tip_does_not_wait_behind_old_receipts_that_hang()
    {
        EndpointWorld world = new(new EndpointPlan { HangsBelow = 24_000 });
        StreamCaller history = world.Streams.Open(21_001, includes: StreamReceiptSource.All);
        world.Pass(10);
        StreamCaller follower = world.Streams.Open(world.Streams.Head, name: "follower", includes: StreamReceiptSource.All);

        for (int i = 0; i < 15; i++)
        {
            world.Streams.Grow(1);
            world.Pass(4.5);
            Assert.Equal(world.Streams.Head + 1, follower.Next);
        }

        Assert.Contains($"{EndpointWorld.Name} timed out", history.WaitsFor, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_endpoint_serves_the_tip_and_other_callers_during_its_cooldown_for_a_wrong_block()
    {
        EndpointWorld world = new(new EndpointPlan());
        StreamCaller follower = world.Streams.Open(world.Streams.Head, includes: StreamReceiptSource.All);
        world.World.Wait(world.World.Grains.GetPeer(EndpointWorld.Name).ReportMisbehavior(Scenario.ChainId));
        world.Pass(2);
        Assert.Empty(world.World.ChainReport.UsablePeerIds);

        world.Streams.Grow(10);
        StreamCaller history = world.Streams.Open(1_001, 1_100, name: "other", includes: StreamReceiptSource.All);
        world.Pass(20);

        Assert.Equal((world.Streams.Head + 1, true), (follower.Next, history.HasEnded));
    }
}
