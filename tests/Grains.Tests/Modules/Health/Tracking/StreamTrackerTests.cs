using OpSync.Contracts.Serving;
using OpSync.Modules.Health.Tracking;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>The list of the open streams of several gateways.</summary>
public sealed class StreamTrackerTests
{
    private static readonly Guid First = Guid.NewGuid();
    private static readonly Guid Second = Guid.NewGuid();
    private static readonly StreamListQuery All = new(null, null, 10);

    private readonly StreamTracker _tracker = new();

    [Fact]
    public void Streams_of_a_silent_gateway_are_stale_and_then_dropped()
    {
        Record(First, 1, seconds: 0, "a", "c");
        Record(Second, 1, seconds: 5, "b");

        (string, int?, double?)[] expected = [("c", 5, null), ("b", null, 2.5), ("a", 5, null)];
        Assert.Equal(
            expected, _tracker.List(All, TimeSpan.FromSeconds(5)).Select(static s => (s.Id, s.StaleSeconds, s.BlocksPerSecond)));
        Assert.Equal("b", Assert.Single(_tracker.List(new StreamListQuery(10, "c", 1), TimeSpan.FromSeconds(5))).Id);
        Assert.Equal("b", Assert.Single(_tracker.List(All, TimeSpan.FromSeconds(31))).Id);
    }

    [Fact]
    public void End_is_requested_from_the_streams_gateway_until_a_newer_report_lacks_the_stream()
    {
        Record(First, 1, seconds: 0, "a", "b");
        Assert.False(_tracker.RequestEnd("c", TimeSpan.Zero));
        Assert.True(_tracker.RequestEnd("a", TimeSpan.Zero));

        Assert.Empty(Record(Second, 1, seconds: 1, "c"));
        Assert.Equal(["a"], Record(First, 2, seconds: 1, "a", "b"));
        Assert.Equal(["a"], Record(First, 3, seconds: 2, "a", "b"));
        Assert.Empty(Record(First, 5, seconds: 2, "b"));
        Record(First, 4, seconds: 2, "a", "b");

        Assert.False(_tracker.IsEnding("a"));
        Assert.Equal(["c", "b"], _tracker.List(All, TimeSpan.FromSeconds(2)).Select(static s => s.Id));
    }

    private static StreamReport StreamOf(string id) => new()
    {
        Id = id,
        Owner = "indexer",
        ChainId = 10,
        Chain = "op-mainnet",
        IsDownload = false,
        Gateway = "gateway",
        Began = DateTimeOffset.UnixEpoch,
        From = 1,
        Next = 5,
        BlocksPerSecond = 2.5,
    };

    private string[] Record(Guid process, long sequence, int seconds, params string[] ids) =>
        _tracker.Record(new GatewayStreams(process, sequence, [.. ids.Select(StreamOf)]), TimeSpan.FromSeconds(seconds));
}
