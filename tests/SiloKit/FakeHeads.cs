using System.Collections.Concurrent;
using System.Reflection;
using OpSync.Contracts.Heads;
using OpSync.SimulationKit;

namespace OpSync.SiloKit;

/// <summary>A head grain that says of a chain what a test has it say.</summary>
internal sealed class FakeHeads
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HeadsReport _report;

    public FakeHeads(ulong chainId)
    {
        _report = HeadsReport.Of(chainId, 1, FollowState.Off);
        Grain = StubProxy.Of<IHeadGrain>(Answer);
    }

    /// <summary>The grain.</summary>
    public IHeadGrain Grain { get; }

    /// <summary>What each call fails with, if it is to fail.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Sources that were offered.</summary>
    public ConcurrentQueue<GatewaySourceConfig> Offers { get; } = new();

    /// <summary>Calls that wait for a change now.</summary>
    public int Waiting;

    /// <summary>Changes the report and wakes who waits.</summary>
    public void Say(Func<HeadsReport, HeadsReport> change)
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            _report = change(_report) with { Sequence = _report.Sequence + 1 };
            (changed, _changed) = (_changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        changed.SetResult();
    }

    /// <summary>The same grains, but for this one.</summary>
    public IGrainFactory Over(IGrainFactory inner) =>
        StubProxy.Over(inner, (method, arguments) =>
            method.ReturnType == typeof(IHeadGrain) && (long)arguments[0]! == (long)_report.ChainId ? Grain : null);

    private object? Answer(MethodInfo method, object?[] arguments)
    {
        if (Failure is { } failure) return Task.FromException<HeadsReport>(failure);
        switch (method.Name)
        {
            case nameof(IHeadGrain.GetReport):
                lock (_lock) return Task.FromResult(_report);
            case nameof(IHeadGrain.Wait):
                return WaitAsync((long)arguments[0]!, (TimeSpan)arguments[1]!);
            case nameof(IHeadGrain.OfferSource):
                Offers.Enqueue((GatewaySourceConfig)arguments[0]!);
                return Task.CompletedTask;
            default:
                throw new NotSupportedException(method.Name);
        }
    }

    private async Task<HeadsReport> WaitAsync(long after, TimeSpan wait)
    {
        Interlocked.Increment(ref Waiting);
        try
        {
            for (long start = TimeProvider.System.GetTimestamp(); ;)
            {
                Task changed;
                lock (_lock)
                {
                    if (_report.Sequence > after || TimeProvider.System.GetElapsedTime(start) >= wait) return _report;
                    changed = _changed.Task;
                }

                await Task.WhenAny(changed, Task.Delay(wait));
            }
        }
        finally
        {
            Interlocked.Decrement(ref Waiting);
        }
    }
}
