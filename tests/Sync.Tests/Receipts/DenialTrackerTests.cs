using OpSync.Codec.Primitives;
using OpSync.Sync.Receipts;

namespace OpSync.Sync.Tests.Receipts;

public sealed class DenialTrackerTests
{
    private static readonly Hash32 Block = default;

    private readonly DenialTracker _tracker = new();

    [Theory]
    [InlineData(new[] { 0, 10, 20, 30 }, true)]
    [InlineData(new[] { 0, 1, 2, 3, 4, 29 }, false)]
    [InlineData(new[] { 0, 30, 60 }, false)]
    [InlineData(new[] { 0, 10, 20, 3_600 }, false)]
    public void Denial_has_lasted_only_if_it_was_repeated_for_30_seconds(int[] seconds, bool expected)
    {
        bool[] results = Array.ConvertAll(seconds, s => _tracker.Record(Block, TimeSpan.FromSeconds(s)));

        Assert.Equal([.. new bool[seconds.Length - 1], expected], results);
    }

    [Fact]
    public void Denials_start_over_once_the_receipts_were_served()
    {
        for (int i = 0; i < 10; i++) _tracker.Record(Block, TimeSpan.FromSeconds(i));

        _tracker.Forget(Block);

        Assert.False(_tracker.Record(Block, DenialTracker.DurationMin));
    }
}
