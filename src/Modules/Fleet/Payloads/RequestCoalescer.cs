namespace OpSync.Modules.Fleet.Payloads;

/// <summary>
/// Coalesces concurrent callers into one request. A caller never receives the result of a request that started before its call.
/// </summary>
/// <param name="send">Sends the request. Called on a thread pool thread.</param>
internal sealed class RequestCoalescer<TResult>(Func<Task<TResult>> send)
{
    private readonly Lock _lock = new();
    private Task _running = Task.CompletedTask;
    private Task<TResult>? _next;   // starts when the running request completes

    public Task<TResult> RequestAsync()
    {
        lock (_lock)
        {
            if (_next is null && _running.IsCompleted) return Begin();
            return _next ??= RunAfterAsync(_running);
        }
    }

    private async Task<TResult> RunAfterAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        Task<TResult> mine;
        lock (_lock)
        {
            mine = Begin();
            _next = null;
        }

        return await mine.ConfigureAwait(false);
    }

    private Task<TResult> Begin()
    {
        Task<TResult> begun = Task.Run(send);
        _running = begun;
        return begun;
    }
}
