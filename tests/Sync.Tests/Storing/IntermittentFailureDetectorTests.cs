using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

/// <summary>Which sequences of failed and successful writes count as an unstable store.</summary>
public sealed class IntermittentFailureDetectorTests
{
    /// <param name="attempts">An x for each failure, and a dot for each success.</param>
    [Theory]
    [InlineData("x.x.x", 10, true)]
    [InlineData("x.x.x", 140, true)]
    [InlineData("x.x.x.x.x", 200, false)]   // rare failures
    [InlineData(".xxxxxxxxxx.", 10, false)]   // one outage
    [InlineData(".xxxx..xxxx.", 10, false)]   // a failover and its failback
    [InlineData("x.x.x.xxxxxxxxxxxxxxxxxxxxxx.x.x.x.", 1, false)]   // concurrent writes at both ends of one outage
    public void Only_repeated_interruptions_are_reported(string attempts, int intervalSeconds, bool isReported)
    {
        IntermittentFailureDetector detector = new();
        bool hasReported = false;

        foreach ((int index, char attempt) in attempts.Index())
        {
            TimeSpan clock = TimeSpan.FromSeconds(index * intervalSeconds);
            if (attempt == '.') detector.OnSuccess();
            else detector.OnFailure(clock);
            hasReported |= detector.IsUnstable(clock);
        }

        Assert.Equal(isReported, hasReported);
    }
}
