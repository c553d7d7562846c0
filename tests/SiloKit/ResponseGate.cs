namespace OpSync.SiloKit;

/// <summary>Withholds the responses below a height, so that a test can act in the middle of a range.</summary>
/// <remarks>
/// A range stores blocks from the top down. A limit on the number of responses would not guarantee any progress, because a fast
/// peer could use it up while the top block is still requested from a slow one.
/// </remarks>
/// <param name="lowest">The lowest height that is served initially.</param>
internal sealed class ResponseGate(ulong lowest)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _lowest = lowest;

    /// <summary>Serves this many more heights.</summary>
    public void Open(ulong more)
    {
        lock (_gate)
        {
            _lowest -= Math.Min(more, _lowest);
            _opened.TrySetResult();
            _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Completes when the block at a height may be sent.</summary>
    public async Task PassAsync(ulong number, CancellationToken token)
    {
        while (true)
        {
            Task opened;
            lock (_gate)
            {
                if (number >= _lowest) return;
                opened = _opened.Task;
            }

            await opened.WaitAsync(token);
        }
    }
}
