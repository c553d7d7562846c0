using OpSync.Modules.Health.Monitoring;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Monitoring;

public sealed class WriteInterruptionLogTests
{
    /// <param name="downSeconds">Negative for a clock that was set back.</param>
    [Theory]
    [InlineData(20, true)]
    [InlineData(-86_400, true)]
    [InlineData(3_600, false)]
    public void Third_interruption_is_reported_across_a_short_restart(int downSeconds, bool isReported)
    {
        HealthMonitorDocument document = new();
        FakeTime time = new();
        WriteFailureTracker tracker = new();
        WriteInterruptionLog log = new(document, tracker, time);
        Interrupt();
        Interrupt();

        time = new FakeTime(time.GetUtcNow().AddSeconds(downSeconds));
        tracker = new WriteFailureTracker();
        log = new WriteInterruptionLog(document, tracker, time);
        Assert.False(tracker.IsUnstable(time.Elapsed));
        Interrupt();

        Assert.Equal(isReported, tracker.IsUnstable(time.Elapsed));
        Assert.False(log.Record());

        void Interrupt()
        {
            time.Advance(TimeSpan.FromSeconds(30));
            tracker.OnFailure(WriteFailureTracker.GrainState, time.Elapsed);
            tracker.OnSuccess(WriteFailureTracker.GrainState);
            Assert.True(log.Record());
        }
    }
}
