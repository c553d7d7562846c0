using OpSync.TestKit;

namespace OpSync.Client.Tests;

/// <summary>A clock on which a delay passes immediately, and a timeout expires only when the test advances it.</summary>
internal sealed class SkippingTime : TimeProvider
{
    public FakeTime Clock { get; } = new();

    public List<TimeSpan> Delays { get; } = [];

    public override long TimestampFrequency => Clock.TimestampFrequency;

    public override long GetTimestamp() => Clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (state is CancellationTokenSource) return Clock.CreateTimer(callback, state, dueTime, period);
        Delays.Add(dueTime);
        Clock.Advance(dueTime);
        return System.CreateTimer(callback, state, TimeSpan.Zero, period);
    }
}
