using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Rates from one OpSync peer without rate limits, in virtual time.</summary>
public sealed class BackfillRateTests
{
    private const ulong First = 1_025, Count = 4_096, Last = First + Count - 1;
    private const int BytesMax = 3 << 20;
    private const int SmallBlocksPerSecond = 4_200;

    [Theory]
    [InlineData(0.5, 0, 1_600)]   // as with large blocks, for which the byte limit adds no slots
    [InlineData(0.5, BytesMax, SmallBlocksPerSecond)]
    [InlineData(25, BytesMax, SmallBlocksPerSecond)]
    public void Stream_over_missing_blocks_is_almost_as_fast_as_a_posted_range(double latencyMs, int inFlightBytesMax, int rate)
    {
        StreamWorld world = Create(latencyMs, inFlightBytesMax, rate);
        TimeSpan began = world.World.Elapsed;

        StreamCaller caller = world.Open(First, Last);
        TimeSpan stream = Await(world, () => caller.HasEnded) - began;

        Assert.InRange(TimeRange(Create(latencyMs, inFlightBytesMax, rate)) / stream, 0.8, double.MaxValue);
    }

    [Fact]
    public void Byte_limit_triples_the_rate_of_small_blocks_from_a_distant_peer() =>
        Assert.InRange(TimeRange(Create(25, inFlightBytesMax: 0)) / TimeRange(Create(25, BytesMax)), 3, double.MaxValue);

    [Fact]
    public void Range_quarantines_only_its_first_32_blocks_if_headers_arrive_quickly()
    {
        StreamWorld world = Create(25, BytesMax);
        int promotions = 0;
        world.World.Silo.Sent += call => promotions += call.Arguments is [PromoteRequest] ? 1 : 0;

        TimeRange(world);

        Assert.InRange(promotions, 1, 32);
    }

    /// <summary>Creates a service whose peer has already served some blocks.</summary>
    /// <param name="latencyMs">One-way latency.</param>
    /// <param name="rate">The peer's bandwidth in blocks per second.</param>
    private static StreamWorld Create(double latencyMs, int inFlightBytesMax, int rate = SmallBlocksPerSecond)
    {
        PeerPolicyOptions options =
            new() { Rate = 1e6, Burst = 100_000, LearnsRate = false, InFlightMax = 32, InFlightBytesMax = inFlightBytesMax };
        PeerPlan peer = Honest() with
        {
            Limits = ServerLimits.OpSyncLifted,
            HeadersMax = 1_024,
            Latency = TimeSpan.FromMilliseconds(latencyMs),
            BytesPerSecond = rate * BlockSize,
        };
        StreamWorld world = new(plan => plan with { Keep = null, PeerOptions = options, Peers = [peer] });
        world.World.Completes(world.World.Post(NewRangePost(10_001, 11_500)));
        return world;
    }

    private static TimeSpan TimeRange(StreamWorld world)
    {
        TimeSpan began = world.World.Elapsed;
        string range = world.World.Post(NewRangePost(First, Last));
        return Await(world, () => world.World.Range(range).State == RangeState.Complete) - began;
    }

    /// <summary>Polls in small, constant steps, and returns the time at which the condition was met.</summary>
    private static TimeSpan Await(StreamWorld world, Func<bool> isMet)
    {
        for (int step = 0; !isMet(); step++)
        {
            Assert.InRange(step, 0, 3_000);
            world.Pass(0.02);
        }

        return world.World.Elapsed;
    }
}
