namespace OpSync.SiloKit;

/// <summary>
/// Lets a fixed number of responses through, across all peers that share it, and withholds the rest until it is opened further. A
/// test can then act in the middle of a range regardless of timing.
/// </summary>
internal sealed class ResponseGate(int open)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _left = open;

    /// <summary>Lets more responses through.</summary>
    public void Open(int more)
    {
        lock (_gate)
        {
            _left += more;
            _opened.TrySetResult();
            _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Completes when one more response may be sent.</summary>
    public async Task PassAsync(CancellationToken token)
    {
        while (true)
        {
            Task opened;
            lock (_gate)
            {
                if (_left-- > 0) return;
                _left++;
                opened = _opened.Task;
            }

            await opened.WaitAsync(token);
        }
    }
}
