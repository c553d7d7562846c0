using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

public sealed class GatewayTrackerTests
{
    private static readonly GatewayReport First = new() { Name = "a", Address = "0.0.0.0:8645", Version = "1", OpenStreams = 2 };

    private static readonly GatewayReport Second = First with { Address = "0.0.0.0:8646" };

    [Fact]
    public void Gateways_are_unknown_until_all_could_report_and_a_silent_one_is_removed()
    {
        GatewayTracker tracker = new();
        Assert.Null(tracker.List(At(100)));
        tracker.Record(Second, At(100));
        Assert.Null(tracker.List(At(101)));

        tracker.Record(First, At(102));
        Assert.Equal([First, Second], tracker.List(At(103))!);

        tracker.Record(First with { OpenStreams = 0 }, At(110));
        Assert.Equal([First with { OpenStreams = 0 }], tracker.List(At(113))!);
        Assert.Null(tracker.List(At(123)));
    }

    private static TimeSpan At(int seconds) => TimeSpan.FromSeconds(seconds);
}
