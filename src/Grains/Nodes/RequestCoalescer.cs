namespace OpSync.Grains.Nodes;

/// <summary>Puts one question for all who have it at the same time. Nobody gets an answer that was begun before he
/// asked.</summary>
/// <param name="send">Puts the question. Called on a thread of the pool.</param>
internal sealed class RequestCoalescer<TAnswer>(Func<Task<TAnswer>> send)
{
    private readonly Lock _lock = new();
    private Task _running = Task.CompletedTask;
    private Task<TAnswer>? _next;   // begins when the running one has ended

    public Task<TAnswer> RequestAsync()
    {
        lock (_lock)
        {
            if (_next is null && _running.IsCompleted) return Begin();
            return _next ??= RunAfterAsync(_running);
        }
    }

    private async Task<TAnswer> RunAfterAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        Task<TAnswer> mine;
        lock (_lock) (_next, mine) = (null, Begin());
        return await mine.ConfigureAwait(false);
    }

    private Task<TAnswer> Begin()
    {
        Task<TAnswer> begun = Task.Run(send);
        _running = begun;
        return begun;
    }
}
