using System.Collections.Concurrent;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Dedicated threads for CPU-bound work, scheduled by the OS. On the thread pool such work would delay all other requests.
/// </summary>
/// <remarks>Thread-safe. Threads start on demand and end on disposal.</remarks>
/// <param name="count">Returns the current target thread count, at least 1.</param>
internal sealed class BlockThreads(Func<int> count) : TaskScheduler, IDisposable
{
    /// <summary>Maximum running and queued work items: twice the maximum thread count.</summary>
    private const int WorkMax = 2_048;

    // Callers wait asynchronously for a slot, so adding to the queue never blocks.
    private readonly SemaphoreSlim _slots = new(WorkMax);
    private readonly BlockingCollection<Task> _work = new(WorkMax);
    private readonly Lock _lock = new();
    private int _started;

    public override int MaximumConcurrencyLevel => count();

    public async Task<T> RunAsync<T>(Func<T> work)
    {
        await _slots.WaitAsync(CancellationToken.None);   // the slots are held only by computations, which always end
        try
        {
            return await Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, this);
        }
        finally
        {
            _slots.Release();
        }
    }

    public void Dispose() => _work.CompleteAdding();

    protected override void QueueTask(Task task)
    {
        lock (_lock)
        {
            if (_started < count())
            {
                _started++;
                new Thread(Run) { IsBackground = true, Name = "opsync blocks" }.Start();
            }
        }

        _work.Add(task);
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => [.. _work];

    private void Run()
    {
        foreach (Task task in _work.GetConsumingEnumerable())
        {
            TryExecuteTask(task);
            lock (_lock)
            {
                if (_started <= count()) continue;
                _started--;
                return;
            }
        }
    }
}
