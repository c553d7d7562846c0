using OpSync.TestKit;

namespace OpSync.Sync.Tests.Model;

/// <summary>Tests background loops that must survive any failure.</summary>
public sealed class LoopTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(typeof(InvalidOperationException))]
    [InlineData(typeof(OperationCanceledException))]   // from another token, such as one of its own calls
    public async Task Loop_reports_any_exception_and_continues(Type type)
    {
        FakeTime time = new();
        using CancellationTokenSource stop = new();
        List<Exception> reported = [];
        int count = 0;
        Task loop = Loop.RunPeriodicAsync(
            Pause, time,
            _ => ++count is 1 or 3 ? throw (Exception)Activator.CreateInstance(type)! : Task.CompletedTask,
            reported.Add, stop.Token);
        for (int i = 1; i < 4; i++)
        {
            await TestTime.SpinUntilAsync(() => Volatile.Read(ref count) >= i);
            time.Advance(Pause - TimeSpan.FromTicks(1));
            Assert.Equal((i, false), (Volatile.Read(ref count), loop.IsCompleted));
            time.Advance(TimeSpan.FromTicks(1));
        }

        await stop.CancelAsync();
        await loop;
        Assert.Equal(2, reported.Count);
        Assert.All(reported, e => Assert.IsType(type, e));
    }

    [Fact]
    public async Task Loop_keeps_no_timer_armed_while_long_running_work_waits()
    {
        FakeTime time = new();
        using CancellationTokenSource stop = new();
        Task loop = Loop.RunPeriodicAsync(
            Pause, time, stopped => Task.Delay(Timeout.Infinite, stopped), static e => Assert.Fail($"{e}"), stop.Token);

        time.Advance(Pause);

        Assert.Equal(0, time.TimersArmed);
        await stop.CancelAsync();
        await loop;
    }

    [Fact]
    public async Task Loop_canceled_during_an_iteration_ends_without_reporting_an_error()
    {
        using CancellationTokenSource stop = new();
        Task loop = Loop.RunPeriodicAsync(
            Pause, new FakeTime(), stopped => Task.Delay(Timeout.Infinite, stopped),
            static e => Assert.Fail($"{e}"), stop.Token);
        await stop.CancelAsync();
        await loop;
    }
}
