using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Kit;

/// <summary>The clock recognizes timeouts by details of the runtime, which these tests pin.</summary>
public sealed class PatientTimeTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTime _inner = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Timeouts_are_extended_and_delays_are_not(bool extendsAllWaits)
    {
        PatientTime time = new(_inner, extendsAllWaits);
        using CancellationTokenSource deadline = new(Second, time);
        using CancellationTokenSource restarted = new(Timeout.InfiniteTimeSpan, time);
        restarted.CancelAfter(Second);
        Task call = new TaskCompletionSource<int>().Task.WaitAsync(Second, time, Token);
        Task signal = new TaskCompletionSource().Task.WaitAsync(Second, time, Token);
        Task delay = Task.Delay(Second, time, Token);

        _inner.Advance(Second);

        Assert.True(delay.IsCompleted);
        Assert.Equal(!extendsAllWaits, signal.IsCompleted);
        Assert.False(deadline.IsCancellationRequested || restarted.IsCancellationRequested || call.IsCompleted);

        _inner.Advance(PatientTime.TimeoutMin - Second);

        Assert.True(deadline.IsCancellationRequested && restarted.IsCancellationRequested);
        Assert.True(call.IsFaulted && signal.IsFaulted);
    }

    [Fact]
    public void Timeout_of_a_millisecond_is_not_extended()
    {
        TimeSpan timeout = TimeSpan.FromMilliseconds(1);
        using CancellationTokenSource deadline = new(timeout, new PatientTime(_inner, extendsAllWaits: true));

        _inner.Advance(timeout);

        Assert.True(deadline.IsCancellationRequested);
    }
}
