namespace OpSync.Contracts;

/// <summary>Lets a poller wait for its earlier call instead of repeating it, so that a slow callee gets no more work.</summary>
/// <remarks>
/// A call continues after its caller has stopped waiting, and a repetition would only queue behind it. Each call needs its own
/// timeout, as grain calls and database commands have. Thread-safe, but two threads may start the same call at the same moment.
/// </remarks>
public sealed class PendingCalls
{
    private const int SweepCountMin = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<(Type Result, object Subject), Task> _calls = [];
    private int _sweepCount = SweepCountMin;

    /// <summary>Returns the pending call with the same subject and result type, or starts a new one.</summary>
    /// <param name="subject">Identifies the callee, for example by a chain ID or a node's name.</param>
    public Task<T> JoinOrStartAsync<T>(object subject, Func<Task<T>> start)
    {
        (Type, object) key = (typeof(T), subject);
        lock (_lock)
        {
            if (_calls.GetValueOrDefault(key) is Task<T> { IsCompleted: false } pending) return pending;
        }

        // A SQLite read blocks before it returns its task, which must not delay the other subjects.
        Task<T> call = start();
        call.Ignore();
        lock (_lock)
        {
            _calls[key] = call;
            if (_calls.Count >= _sweepCount) RemoveCompleted();
        }

        return call;
    }

    /// <summary>Returns a call that starts after this moment, once the pending one has ended.</summary>
    /// <inheritdoc cref="JoinOrStartAsync"/>
    public async Task<T> JoinNextAsync<T>(object subject, Func<Task<T>> start)
    {
        Task? earlier;
        lock (_lock) earlier = _calls.GetValueOrDefault((typeof(T), subject));
        earlier ??= Task.CompletedTask;
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return await JoinOrStartAsync(subject, start);
    }

    /// <summary>Forgets the pending calls, because they may have been lost.</summary>
    public void Clear()
    {
        lock (_lock) _calls.Clear();
    }

    /// <summary>Frees the entries of subjects that are no longer polled, at an amortized constant cost per call.</summary>
    private void RemoveCompleted()
    {
        foreach (((Type, object) key, Task call) in _calls)
        {
            if (call.IsCompleted) _calls.Remove(key);
        }

        _sweepCount = SweepCountMin + (2 * _calls.Count);
    }
}
