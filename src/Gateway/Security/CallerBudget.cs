namespace OpSync.Gateway.Security;

/// <summary>What callers share: bytes that are held for them, or places for their work. One that is slow holds its own part only.
/// Callers take turns: however much one of them waits for, another's next wish is met once there is room for it.</summary>
/// <remarks>Thread-safe. Who waits is a request under way, so that waiters are bounded by the connections there may be.</remarks>
/// <param name="limits">All there is, and the part of one caller: where that is less, some is kept for the others. They may
/// change: whoever waits then is looked at when the next one gives something back.</param>
internal sealed class CallerBudget(Func<(long Total, long PerCaller)> limits)
{

    private readonly Lock _lock = new();
    private readonly Dictionary<Caller, Part> _parts = [];   // of those who hold something, or wait
    private readonly List<Waiter> _waiters = [];
    private long _used;
    private long _turns;

    /// <param name="total">All there is.</param>
    /// <param name="perCaller">The part of one caller.</param>
    public CallerBudget(long total, long perCaller)
        : this(() => (total, perCaller))
    {
    }

    public long Used => Interlocked.Read(ref _used);

    /// <summary>The most that was held at a time so far.</summary>
    public long Most { get; private set; }

    public long HeldBy(Caller caller)
    {
        lock (_lock) return _parts.GetValueOrDefault(caller)?.Held ?? 0;
    }

    /// <summary>Takes room if there is some now.</summary>
    /// <returns>Whether it did; then it is for <see cref="Return"/> to give back.</returns>
    public bool TryTake(Caller caller, long amount)
    {
        if (amount == 0) return true;
        lock (_lock)
        {
            Part part = PartOf(caller);
            if (Fits(part, amount))
            {
                Take(part, amount);
                return true;
            }

            Forget(part);
            return false;
        }
    }

    /// <summary>Waits for room. More than a caller may hold is cut down to that.</summary>
    public async ValueTask<Lease> TakeAsync(Caller caller, long amount, CancellationToken cancellationToken) =>
        (await TakeAsync(caller, amount, Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken))!;

    /// <summary>Waits for room for some time.</summary>
    /// <returns>The room, to be disposed of; null where there was none in time.</returns>
    public async ValueTask<Lease?> TakeAsync(
        Caller caller, long amount, TimeSpan patience, TimeProvider time, CancellationToken cancellationToken)
    {
        Lease lease = new(this, caller, Math.Min(amount, limits().PerCaller));
        if (lease.Amount == 0) return lease;
        Waiter waiter;
        lock (_lock)
        {
            Part part = PartOf(caller);
            if (Fits(part, lease.Amount))
            {
                Take(part, lease.Amount);
                return lease;
            }

            waiter = new Waiter(part, lease.Amount);
            _waiters.Add(waiter);
        }

        try
        {
            await waiter.Task.WaitAsync(patience, time, cancellationToken);
            return lease;
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            bool isGranted;
            lock (_lock)
            {
                isGranted = !_waiters.Remove(waiter);
                Forget(waiter.Part);
            }

            if (e is TimeoutException) return isGranted ? lease : null;
            if (isGranted) lease.Dispose();
            throw;
        }
    }

    public void Return(Caller caller, long amount)
    {
        if (amount == 0) return;
        lock (_lock)
        {
            Part part = _parts[caller];
            _used -= amount;
            part.Held -= amount;
            while (_waiters.Count > 0 && _waiters.Where(w => Fits(w.Part, w.Amount)).MinBy(static w => w.Part.Turn) is { } next)
            {
                _waiters.Remove(next);
                Take(next.Part, next.Amount);
                next.SetResult();
            }

            Forget(part);
        }
    }

    private Part PartOf(Caller caller)
    {
        if (!_parts.TryGetValue(caller, out Part? part)) _parts[caller] = part = new Part(caller) { Turn = ++_turns };
        return part;
    }

    /// <remarks>Nobody gets the last part but for little: a few callers who give nothing back leave it to the others.</remarks>
    private bool Fits(Part part, long amount)
    {
        (long total, long perCaller) = limits();
        long little = total / 64 * 2, kept = Math.Min(total / 64 * 8, total - perCaller);
        return part.Held + amount <= perCaller && _used + amount <= total - (part.Held + amount <= little ? 0 : kept);
    }

    private void Take(Part part, long amount)
    {
        _used += amount;
        part.Held += amount;
        part.Turn = ++_turns;
        Most = Math.Max(Most, _used);
    }

    private void Forget(Part part)
    {
        if (part.Held == 0 && !_waiters.Exists(w => w.Part == part)) _parts.Remove(part.Caller);
    }

    /// <summary>Room that is held until disposal.</summary>
    internal sealed class Lease(CallerBudget budget, Caller caller, long amount) : IDisposable
    {
        private int _isOver;

        public long Amount => amount;

        /// <summary>Gives the room back, once.</summary>
        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isOver, 1) == 0) budget.Return(caller, amount);
        }
    }

    private sealed class Part(Caller caller)
    {
        public Caller Caller => caller;

        public long Held { get; set; }

        /// <summary>When the caller last came or got something: of those who wait, the lowest is next.</summary>
        public long Turn { get; set; }
    }

    private sealed class Waiter(Part part, long amount) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Part Part => part;

        public long Amount => amount;
    }
}
