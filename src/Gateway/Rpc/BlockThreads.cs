using System.Collections.Concurrent;

namespace OpSync.Gateway.Rpc;

/// <summary>Threads for work that keeps a core busy: on the pool's own few threads each step of every other request would wait for it,
/// here the system shares the cores out.</summary>
/// <remarks>Thread-safe. Threads start with the first piece of work and end with this.</remarks>
/// <param name="count">Threads that there are to be now, 1 or more.</param>
internal sealed class BlockThreads(Func<int> count) : TaskScheduler, IDisposable
{
    /// <summary>Pieces of work that run or wait for a thread: twice as many as there can be threads.</summary>
    private const int WorkMax = 2_048;

    // Whoever finds no room waits for it without a thread: to put work in never blocks.
    private readonly SemaphoreSlim _slots = new(WorkMax);
    private readonly BlockingCollection<Task> _work = new(WorkMax);
    private readonly Lock _lock = new();
    private int _started;

    public override int MaximumConcurrencyLevel => count();

    public async Task<T> RunAsync<T>(Func<T> work)
    {
        await _slots.WaitAsync();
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
