namespace OpSync.Gateway.Security;

/// <summary>What callers share: bytes that are held for them, or places for their work. One that is slow holds its own part only.
/// Callers take turns: however much one of them waits for, another's next wish is met once there is room for it.</summary>
/// <remarks>Thread-safe. Who waits is a request under way, so that waiters are bounded by the connections there may be.</remarks>
/// <param name="limits">All there is, and the part of one caller: where that is less, some is kept for the others. They may
/// change: whoever waits then is looked at when the next one gives something back.</param>
internal sealed class CallerBudget(Func<(long Total, long PerCaller)> limits)
{

    private readonly Lock _lock = new();
    private readonly Dictionary<Caller, Share> _shares = [];   // of those who hold something, or wait
    private readonly List<Waiter> _waiters = [];
    private long _used;
    private long _lastTicket;

    /// <param name="total">All there is.</param>
    /// <param name="perCaller">The part of one caller.</param>
    public CallerBudget(long total, long perCaller)
        : this(() => (total, perCaller))
    {
    }

    public long Used => Interlocked.Read(ref _used);

    /// <summary>The most that was held at a time so far.</summary>
    public long Peak { get; private set; }

    public long HeldBy(Caller caller)
    {
        lock (_lock) return _shares.GetValueOrDefault(caller)?.Held ?? 0;
    }

    /// <summary>Takes room if there is some now.</summary>
    /// <returns>Whether it did; then it is for <see cref="Return"/> to give back.</returns>
    public bool TryTake(Caller caller, long amount)
    {
        if (amount == 0) return true;
        lock (_lock)
        {
            Share share = ShareOf(caller);
            if (Fits(share, amount))
            {
                Take(share, amount);
                return true;
            }

            RemoveIfIdle(share);
            return false;
        }
    }

    /// <summary>Waits for room. More than a caller may hold is cut down to that.</summary>
    public async ValueTask<Lease> TakeAsync(Caller caller, long amount, CancellationToken cancellationToken) =>
        (await TakeAsync(caller, amount, Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken))!;

    /// <summary>Waits for room for some time.</summary>
    /// <returns>The room, to be disposed of; null where there was none in time.</returns>
    public async ValueTask<Lease?> TakeAsync(
        Caller caller, long amount, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        Lease lease = new(this, caller, Math.Min(amount, limits().PerCaller));
        if (lease.Amount == 0) return lease;
        Waiter waiter;
        lock (_lock)
        {
            Share share = ShareOf(caller);
            if (Fits(share, lease.Amount))
            {
                Take(share, lease.Amount);
                return lease;
            }

            waiter = new Waiter(share, lease.Amount);
            _waiters.Add(waiter);
        }

        try
        {
            await waiter.Task.WaitAsync(timeout, time, cancellationToken);
            return lease;
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            bool isGranted;
            lock (_lock)
            {
                isGranted = !_waiters.Remove(waiter);
                RemoveIfIdle(waiter.Share);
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
            Share share = _shares[caller];
            _used -= amount;
            share.Held -= amount;
            while (_waiters.Count > 0 && _waiters.Where(w => Fits(w.Share, w.Amount)).MinBy(static w => w.Share.Ticket) is { } next)
            {
                _waiters.Remove(next);
                Take(next.Share, next.Amount);
                next.SetResult();
            }

            RemoveIfIdle(share);
        }
    }

    private Share ShareOf(Caller caller)
    {
        if (!_shares.TryGetValue(caller, out Share? share)) _shares[caller] = share = new Share(caller) { Ticket = ++_lastTicket };
        return share;
    }

    /// <remarks>Nobody gets the last part but for little: a few callers who give nothing back leave it to the others.</remarks>
    private bool Fits(Share share, long amount)
    {
        (long total, long perCaller) = limits();
        long smallLimit = total / 64 * 2, reserve = Math.Min(total / 64 * 8, total - perCaller);
        return share.Held + amount <= perCaller && _used + amount <= total - (share.Held + amount <= smallLimit ? 0 : reserve);
    }

    private void Take(Share share, long amount)
    {
        _used += amount;
        share.Held += amount;
        share.Ticket = ++_lastTicket;
        Peak = Math.Max(Peak, _used);
    }

    private void RemoveIfIdle(Share share)
    {
        if (share.Held == 0 && !_waiters.Exists(w => w.Share == share)) _shares.Remove(share.Caller);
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

    private sealed class Share(Caller caller)
    {
        public Caller Caller => caller;

        public long Held { get; set; }

        /// <summary>When the caller last came or got something: of those who wait, the lowest is next.</summary>
        public long Ticket { get; set; }
    }

    private sealed class Waiter(Share share, long amount) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Share Share => share;

        public long Amount => amount;
    }
}
