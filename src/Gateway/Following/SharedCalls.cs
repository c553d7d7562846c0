namespace OpSync.Gateway.Following;

/// <summary>Coalesces identical calls: callers with the same key share one call and its result. Thread-safe.</summary>
/// <remarks>A failure reaches only the callers that have already joined the call.</remarks>
/// <param name="keep">Returns a task that completes when a result may no longer be given to further callers.</param>
internal sealed class SharedCalls<TKey, TResult>(Func<TResult, Task> keep)
    where TKey : notnull
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TKey, Task<TResult>> _calls = [];

    /// <summary>Returns the call with this key, and starts it if there is none.</summary>
    public Task<TResult> JoinAsync(TKey key, Func<Task<TResult>> call)
    {
        lock (_lock)
        {
            if (_calls.TryGetValue(key, out Task<TResult>? known)) return known;
            Task<TResult> calling = call();
            _calls[key] = calling;
            ExpireAsync(key, calling).Ignore();
            return calling;
        }
    }

    private async Task ExpireAsync(TKey key, Task<TResult> calling)
    {
        await Task.WhenAny(calling);   // the callers get a failure from the call itself
        calling.Ignore();
        if (calling.IsCompletedSuccessfully) await keep(await calling);
        lock (_lock) _calls.Remove(key);
    }
}
