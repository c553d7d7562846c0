namespace OpSync.Modules.Fleet.Pair;

/// <summary>Runs work with the same key in order of arrival, and other work concurrently. For use inside one grain.</summary>
internal sealed class KeyedWorkQueue<TKey>(TimeSpan waitMax, TimeProvider time)
    where TKey : notnull
{
    private readonly Dictionary<TKey, Task> _tails = [];

    public bool IsBusy(TKey key) => _tails.GetValueOrDefault(key) is { IsCompleted: false };

    /// <exception cref="TimeoutException">Earlier work is still running, and this work was not started.</exception>
    public async Task RunAsync(TKey key, Func<Task> work)
    {
        Task earlier = _tails.GetValueOrDefault(key, Task.CompletedTask);
        TaskCompletionSource done = new();
        _tails[key] = Task.WhenAll(earlier, done.Task);
        try
        {
            await earlier.WaitAsync(waitMax, time);
            await work();
        }
        finally
        {
            done.SetResult();
            if (!IsBusy(key)) _tails.Remove(key);
        }
    }
}
