namespace OpSync.Storage.Sqlite;

/// <summary>
/// Dedicated threads for calls that block on disk I/O. Each has one state object, and all share one bounded queue.
/// </summary>
/// <remarks>
/// A disk sync can take a second, which on the shared thread pool would starve network I/O. Work starts in arrival order.
/// Disposal completes queued work, then disposes the states. Idle threads sleep immediately, because spinning would take the core
/// from the threads that produce work.
/// </remarks>
internal sealed class WorkerThreads<TState> : IAsyncDisposable where TState : class, IDisposable
{
    private readonly Queue<Job> _queue = [];   // also the lock for itself and _isClosed
    private readonly SemaphoreSlim _slots;   // bounds the queue: each job must acquire a slot first
    private readonly int _batchMax;
    private readonly Action<TState, Action>? _around;
    private readonly Task[] _ended;
    private bool _isClosed;

    /// <summary>Starts one thread per state.</summary>
    /// <param name="name">Name of the threads.</param>
    /// <param name="states">Ownership is transferred.</param>
    /// <param name="batchMax">Maximum number of queued jobs run as one batch.</param>
    /// <param name="around">Wraps a batch, for example in a transaction. If it throws, all jobs of the batch fail.</param>
    public WorkerThreads(
        string name, IReadOnlyList<TState> states, int queueMax, int batchMax = 1, Action<TState, Action>? around = null)
    {
        _slots = new SemaphoreSlim(queueMax, queueMax);
        _batchMax = batchMax;
        _around = around;
        _ended = new Task[states.Count];
        for (int i = 0; i < states.Count; i++)
        {
            TState state = states[i];
            TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _ended[i] = ended.Task;
            new Thread(() => Loop(state, ended)) { IsBackground = true, Name = name }.Start();
        }
    }

    /// <summary>Queues work. If the queue is full, waits asynchronously.</summary>
    /// <param name="work">Runs on one of the threads. Its exceptions fault the returned task.</param>
    /// <param name="cancellationToken">Honored until the work starts.</param>
    public ValueTask<T> RunAsync<T>(Func<TState, T> work, CancellationToken cancellationToken) =>
        RunAsync(work, isAlone: false, cancellationToken);

    /// <param name="isAlone">True to run the work in a batch of its own, where other work cannot make it fail.</param>
    public async ValueTask<T> RunAsync<T>(Func<TState, T> work, bool isAlone, CancellationToken cancellationToken)
    {
        await _slots.WaitAsync(cancellationToken).ConfigureAwait(false);
        Job<T> job = new(work, cancellationToken) { IsAlone = isAlone };
        if (!TryAdd(job))
        {
            _slots.Release();
            throw new ObjectDisposedException(GetType().FullName);
        }

        return await job.Completion.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        lock (_queue)
        {
            _isClosed = true;
            Monitor.PulseAll(_queue);
        }

        await Task.WhenAll(_ended).ConfigureAwait(false);
    }

    private void Loop(TState state, TaskCompletionSource ended)
    {
        try
        {
            List<Job> batch = new(_batchMax);
            while (Take(batch))
            {
                _slots.Release(batch.Count);
                RunBatch(state, batch);
                batch.Clear();
            }
            state.Dispose();
            ended.SetResult();
        }
        catch (Exception e)   // top of the thread: rethrown on disposal
        {
            ended.SetException(e);
        }
    }

    private bool TryAdd(Job job)
    {
        lock (_queue)
        {
            if (_isClosed) return false;
            _queue.Enqueue(job);
            Monitor.Pulse(_queue);
            return true;
        }
    }

    /// <summary>Waits for work. False once there is none left and none to come.</summary>
    private bool Take(List<Job> batch)
    {
        lock (_queue)
        {
            while (_queue.Count == 0)
            {
                if (_isClosed) return false;
                Monitor.Wait(_queue);
            }

            batch.Add(_queue.Dequeue());
            int countMax = batch[0].IsAlone ? 1 : _batchMax;
            while (batch.Count < countMax && _queue.TryPeek(out Job? next) && !next.IsAlone) batch.Add(_queue.Dequeue());
            return true;
        }
    }

    private void RunBatch(TState state, List<Job> batch)
    {
        try
        {
            if (_around is null)
            {
                foreach (Job job in batch) job.Run(state);
            }
            else
            {
                _around(state, () =>
                {
                    foreach (Job job in batch) job.Run(state);
                });
            }
        }
        catch (Exception e)   // the batch is one unit of work: all its callers get the failure
        {
            foreach (Job job in batch) job.Fail(e);
            return;
        }
        foreach (Job job in batch) job.Publish();
    }

    private abstract class Job
    {
        public bool IsAlone { get; init; }

        /// <summary>Runs the work. The caller gets the result at <see cref="Publish"/>.</summary>
        public abstract void Run(TState state);

        public abstract void Publish();

        public abstract void Fail(Exception reason);
    }

    private sealed class Job<T>(Func<TState, T> work, CancellationToken cancellationToken) : Job
    {
        private readonly TaskCompletionSource<T> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private T _result = default!;   // set by Run, read by Publish
        private bool _cancelled;

        public Task<T> Completion => _completion.Task;

        public override void Run(TState state)
        {
            _cancelled = cancellationToken.IsCancellationRequested;
            if (!_cancelled) _result = work(state);
        }

        public override void Publish()
        {
            if (_cancelled) _completion.SetCanceled(cancellationToken);
            else _completion.SetResult(_result);
        }

        public override void Fail(Exception reason)
        {
            if (reason is OperationCanceledException cancelled) _completion.SetCanceled(cancelled.CancellationToken);
            else _completion.SetException(reason);
        }
    }
}
