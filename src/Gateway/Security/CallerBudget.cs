namespace OpSync.Gateway.Security;

/// <summary>
/// A budget of bytes or concurrency slots shared among callers. A slow caller holds at most its own share. Waiting callers are
/// served round-robin, so one caller's backlog does not delay another's next request.
/// </summary>
/// <remarks>Thread-safe. Each waiter is an in-flight request, so the connection limit bounds their number.</remarks>
/// <param name="limits">
/// Returns the total and the per-caller limit. If the latter is smaller, a reserve is kept for other callers. The limits may
/// change; waiters are reevaluated at the next release.
/// </param>
internal sealed class CallerBudget(Func<(long Total, long PerCaller)> limits)
{

    private readonly Lock _lock = new();
    private readonly Dictionary<Caller, Share> _shares = [];   // only callers that hold or are waiting
    private readonly List<Waiter> _waiters = [];
    private long _used;
    private long _lastTicket;

    /// <param name="total">The total budget.</param>
    /// <param name="perCaller">The limit per caller.</param>
    public CallerBudget(long total, long perCaller)
        : this(() => (total, perCaller))
    {
    }

    public long Used => Interlocked.Read(ref _used);

    /// <summary>Peak usage so far.</summary>
    public long Peak { get; private set; }

    public long HeldBy(Caller caller)
    {
        lock (_lock) return _shares.GetValueOrDefault(caller)?.Held ?? 0;
    }

    /// <summary>Returns how much more a caller may hold while half of the total stays free. It may be negative.</summary>
    public long SpareOf(Caller caller)
    {
        (long total, long perCaller) = limits();
        return Math.Min(perCaller - HeldBy(caller), (total / 2) - Used);
    }

    /// <summary>Returns true if a release by this caller could help a waiter: its own, or one that is within its limit.</summary>
    public bool IsAwaited(Caller caller)
    {
        long perCaller = limits().PerCaller;
        lock (_lock) return _waiters.Exists(w => w.Share.Caller == caller || w.Share.Held + w.Amount <= perCaller);
    }

    /// <summary>Reserves an amount if it is available immediately.</summary>
    /// <returns>True on success. The caller must then call <see cref="Return"/>.</returns>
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

    /// <summary>Waits to reserve an amount, capped at the per-caller limit.</summary>
    public async ValueTask<Lease> TakeAsync(Caller caller, long amount, CancellationToken cancellationToken) =>
        (await TakeAsync(caller, amount, Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken))!;

    /// <summary>Waits to reserve an amount, with a timeout.</summary>
    /// <returns>A lease to dispose, or null on timeout.</returns>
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
            while (_waiters.Count > 0
                && _waiters.Where(w => Fits(w.Share, w.Amount)).MinBy(static w => w.Share.Ticket) is { } next)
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
        if (!_shares.TryGetValue(caller, out Share? share))
            _shares[caller] = share = new Share(caller) { Ticket = ++_lastTicket };
        return share;
    }

    /// <remarks>
    /// The last part of the budget is reserved for callers that hold little, so that a few callers that never release cannot
    /// starve the others.
    /// </remarks>
    private bool Fits(Share share, long amount)
    {
        (long total, long perCaller) = limits();
        long smallLimit = total / 64 * 2;
        long reserve = Math.Min(total / 64 * 8, total - perCaller);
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

    /// <summary>A reservation that is held until disposal.</summary>
    internal sealed class Lease(CallerBudget budget, Caller caller, long amount) : IDisposable
    {
        private int _isOver;

        public long Amount => amount;

        /// <summary>Releases the reservation. Idempotent.</summary>
        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isOver, 1) == 0) budget.Return(caller, amount);
        }
    }

    private sealed class Share(Caller caller)
    {
        public Caller Caller => caller;

        public long Held { get; set; }

        /// <summary>Sequence number of the caller's arrival or last grant. The waiter with the lowest is served next.</summary>
        public long Ticket { get; set; }
    }

    private sealed class Waiter(Share share, long amount)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Share Share => share;

        public long Amount => amount;
    }
}
