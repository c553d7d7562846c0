using System.Reflection;
using OpSync.Contracts.Heads;
using OpSync.SimulationKit;

namespace OpSync.SiloKit;

/// <summary>A fake head grain whose report is set by the test.</summary>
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

    /// <summary>Returns the singleton grain.</summary>
    public IHeadGrain Grain { get; }

    /// <summary>If set, every call fails with this exception.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Number of calls currently waiting for a change.</summary>
    public int Waiting;

    /// <summary>Updates the report and wakes the waiting calls.</summary>
    public void Update(Func<HeadsReport, HeadsReport> change)
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            _report = change(_report) with { Sequence = _report.Sequence + 1 };
            (changed, _changed) = (_changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        changed.SetResult();
    }

    /// <summary>Wraps a grain factory so that it returns this fake for the chain's head grain.</summary>
    /// <remarks>The fake has no trusted source to query, so the real grain responds to requests for anchors.</remarks>
    public IGrainFactory Over(IGrainFactory inner)
    {
        IHeadGrain heads = StubProxy.Over(Grain, (method, arguments) => method.Name == nameof(IHeadGrain.FindAnchor)
            ? inner.GetHeads(_report.ChainId).FindAnchor((ulong)arguments[0]!) : null);
        return StubProxy.Over(inner, (method, arguments) =>
            method.ReturnType == typeof(IHeadGrain) && (long)arguments[0]! == (long)_report.ChainId ? heads : null);
    }

    private object? Answer(MethodInfo method, object?[] arguments)
    {
        if (Failure is { } failure) return Task.FromException<HeadsReport>(failure);
        switch (method.Name)
        {
            case nameof(IHeadGrain.GetReport):
                lock (_lock) return Task.FromResult(_report);
            case nameof(IHeadGrain.Wait):
                return WaitAsync((long)arguments[0]!, (TimeSpan)arguments[1]!);
            case nameof(IHeadGrain.Poke):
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
