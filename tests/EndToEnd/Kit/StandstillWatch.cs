using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>Measures the longest stall of a client's head.</summary>
internal sealed class StandstillWatch : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);

    private readonly ScriptedEngine _client;
    private readonly CancellationTokenSource _end = new();
    private readonly Task _watching;
    private long _longest;

    public StandstillWatch(ScriptedEngine client)
    {
        _client = client;
        _watching = Task.Run(WatchAsync);
    }

    /// <summary>The longest time without a new head since the last call.</summary>
    public TimeSpan TakeLongest() => TimeSpan.FromTicks(Interlocked.Exchange(ref _longest, 0));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private async Task WatchAsync()
    {
        TimeProvider time = TimeProvider.System;
        (ulong head, long movedAt) = (_client.Head, time.GetTimestamp());
        using PeriodicTimer timer = new(Period);
        while (await timer.WaitForNextTickAsync(_end.Token))
        {
            long still = time.GetElapsedTime(movedAt).Ticks;
            if (still > Interlocked.Read(ref _longest)) Interlocked.Exchange(ref _longest, still);
            if (_client.Head != head) (head, movedAt) = (_client.Head, time.GetTimestamp());
        }
    }
}
