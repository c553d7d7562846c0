namespace OpSync.Sync.Fetching;

/// <summary>The byte budget of one process. See <see cref="IByteBudget"/>.</summary>
/// <remarks>
/// There is one counter. Normal requests must leave <see cref="Reserve"/> bytes free; urgent requests may use everything. Urgent
/// waiters are served first, and each kind by priority and then in order of arrival. No request overtakes a waiter of the same
/// kind and priority. Continuations run outside the lock.
/// </remarks>
public sealed class ByteBudget : IByteBudget
{
    /// <summary>Bytes kept free for urgent requests: the largest message of the protocol (op-node p2p/sync.go, 10 MiB).</summary>
    public const long Reserve = 10L << 20;

    /// <summary>Maximum number of waiters. Each is an open stream, and other limits allow fewer streams than this.</summary>
    public const int WaitersMax = 65_536;

    private readonly Lock _lock = new();
    private readonly LinkedList<Waiter> _urgent = [];
    private readonly LinkedList<Waiter> _others = [];
    private long _used;

    /// <summary>Creates an unused budget.</summary>
    /// <param name="capacity">Total bytes, at least twice <see cref="Reserve"/>.</param>
    public ByteBudget(long capacity)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(capacity, 2 * Reserve);
        Capacity = capacity;
    }

    public Guid Id { get; } = Guid.NewGuid();

    public long Capacity { get; }

    public long Used => Interlocked.Read(ref _used);

    public bool TryTake(long bytes, bool urgent)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        lock (_lock) return TryTakeLocked(bytes, urgent, int.MinValue);
    }

    /// <exception cref="ArgumentOutOfRangeException">The amount can never fit in the budget.</exception>
    /// <exception cref="InvalidOperationException">
    /// There are more than <see cref="WaitersMax"/> waiters, which means that another limit is too high.
    /// </exception>
    public ValueTask TakeAsync(long bytes, bool urgent, int priority, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, Limit(urgent));
        if (cancellationToken.IsCancellationRequested) return ValueTask.FromCanceled(cancellationToken);

        Waiter waiter;
        lock (_lock)
        {
            if (TryTakeLocked(bytes, urgent, priority)) return ValueTask.CompletedTask;
            if (_urgent.Count + _others.Count >= WaitersMax)
                throw new InvalidOperationException("Too many callers are waiting for memory.");
            waiter = new Waiter(bytes, urgent, priority);
            waiter.Node = Queue(urgent ? _urgent : _others, waiter);
        }

        return WaitAsync(waiter, cancellationToken);
    }

    public void Return(long bytes, bool urgent)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        lock (_lock)
        {
            if (bytes > _used) throw new InvalidOperationException("More bytes were released than were reserved.");
            Interlocked.Add(ref _used, -bytes);
            Serve();
        }
    }

    private async ValueTask WaitAsync(Waiter waiter, CancellationToken cancellationToken)
    {
        await using (cancellationToken.UnsafeRegister(
            static (state, token) => ((Action<CancellationToken>)state!)(token), (Action<CancellationToken>)CancelWait)
            .ConfigureAwait(false))
        {
            await waiter.Done.Task.ConfigureAwait(false);
        }

        void CancelWait(CancellationToken token)
        {
            lock (_lock)
            {
                if (waiter.Node is not { List: { } list } node) return;
                list.Remove(node);
                waiter.Done.SetCanceled(token);
                Serve();
            }
        }
    }

    private long Limit(bool urgent) => urgent ? Capacity : Capacity - Reserve;

    private bool TryTakeLocked(long bytes, bool urgent, int priority)
    {
        if (!MayPass(_urgent, urgent, priority) || (!urgent && !MayPass(_others, true, priority))) return false;
        return Fits(bytes, urgent);

        static bool MayPass(LinkedList<Waiter> queue, bool sameKind, int priority) =>
            queue.First is not { } first || (sameKind && first.Value.Priority < priority);
    }

    /// <summary>
    /// Inserts a waiter behind all those of equal or higher priority. The scan is short, because priorities are few and mostly
    /// equal.
    /// </summary>
    private static LinkedListNode<Waiter> Queue(LinkedList<Waiter> queue, Waiter waiter)
    {
        LinkedListNode<Waiter>? before = queue.Last;
        while (before is not null && before.Value.Priority < waiter.Priority) before = before.Previous;
        return before is null ? queue.AddFirst(waiter) : queue.AddAfter(before, waiter);
    }

    private bool Fits(long bytes, bool urgent)
    {
        if (bytes > Limit(urgent) - _used) return false;
        Interlocked.Add(ref _used, bytes);
        return true;
    }

    /// <summary>
    /// Admits waiters while they fit. Their continuations run asynchronously, so no foreign code runs under the lock.
    /// </summary>
    private void Serve()
    {
        ServeQueue(_urgent);
        if (_urgent.Count == 0) ServeQueue(_others);
    }

    private void ServeQueue(LinkedList<Waiter> queue)
    {
        while (queue.First is { } first && Fits(first.Value.Bytes, first.Value.Urgent))
        {
            queue.RemoveFirst();
            first.Value.Done.SetResult();
        }
    }

    private sealed class Waiter(long bytes, bool urgent, int priority)
    {
        public int Priority => priority;

        public long Bytes => bytes;

        public bool Urgent => urgent;

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public LinkedListNode<Waiter>? Node { get; set; }
    }
}
