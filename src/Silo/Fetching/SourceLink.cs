using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>
/// The link to one peer or RPC endpoint that serves blocks. Counts in-flight requests, cancels them per range, and reports its
/// status to the peer grain.
/// </summary>
internal abstract class SourceLink : IFetchSource
{
    /// <summary>
    /// Maximum number of ranges tracked for cancellation. The least recently used range is evicted and its requests are canceled.
    /// That range has usually finished long ago without notifying the link.
    /// </summary>
    public const int RangesMax = 256;

    /// <summary>Delay after an unexpected exception.</summary>
    internal static readonly TimeSpan AfterFault = TimeSpan.FromSeconds(10);

    private readonly LinkContext _context;
    private readonly CancellationTokenSource _stop;
    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, string RangeId), ActiveRange> _ranges = [];
    private readonly AsyncSignal _wake = new();
    private int _begun;
    private long _useCounter;
    private int _stops;
    private bool _isReporting;
    private bool _stale;
    private long _epoch;
    private int _open;
    private int _late;

    protected SourceLink(PeerKey key, LinkContext context)
    {
        Key = key;
        _context = context;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
        Stopped = _stop.Token;
        Failures = new SourceFailureMonitor(context.Time, OnFailuresChanged);
    }

    private sealed record ActiveRange(long Generation, CancellationTokenSource Source)
    {
        public long LastUsed { get; set; }
    }

    /// <summary>Requests that have no outcome yet.</summary>
    public int Open => Volatile.Read(ref _open);

    public PeerKey Key { get; }

    public SourceFailureMonitor Failures { get; }

    public bool HasConnection => State.Connected;

    public virtual bool RespondsInOneBatch => false;

    public virtual ExchangeSlots? ExchangeSlots => null;

    /// <summary>Records the batches that are sent; null unless the source takes JSON-RPC calls.</summary>
    public virtual CallMeter? Meter => null;

    /// <summary>Epoch of the grain's activation that commands this link.</summary>
    public long Epoch
    {
        get => Interlocked.Read(ref _epoch);
        set => Interlocked.Exchange(ref _epoch, value);
    }

    /// <summary>Canceled when the link stops. Remains usable afterward.</summary>
    protected CancellationToken Stopped { get; }

    protected PeerLinkOptions Options => _context.Options;

    protected TimeProvider Time => _context.Time;

    protected ILogger Logger => _context.Log;

    /// <summary>The link status reported to the peer grain.</summary>
    protected abstract LinkState State { get; }

    /// <summary>Sets the addresses, new ones first. From now on the peer is kept connected.</summary>
    public abstract void Connect(IReadOnlyList<string> addresses);

    /// <summary>Maximum number of consecutive blocks per request; 1 if the peer does not support spans.</summary>
    public abstract int SpanBlocksMax(ulong chainId);

    /// <summary>Maximum expected response size of one request.</summary>
    public virtual int SpanBytesMax => Options.SpanBytesMax;

    public abstract Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken);

    public abstract IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation, CancellationToken cancellationToken);

    public virtual void RecordFirstByte(TimeSpan after)
    {
    }

    /// <summary>Ends the link and cancels every request. Idempotent.</summary>
    public void Stop()
    {
        if (Interlocked.Exchange(ref _stops, 1) != 0) return;
        _stop.Cancel();
        _stop.Dispose();
        CancellationTokenSource[] sources;
        lock (_lock)
        {
            sources = [.. _ranges.Values.Select(r => r.Source)];
            _ranges.Clear();
        }

        foreach (CancellationTokenSource source in sources) source.Dispose();
        OnStopped();
    }

    public void Count(int change) => Interlocked.Add(ref _open, change);

    /// <summary>Returns the token that cancels a range's requests.</summary>
    public CancellationToken TokenOf(RangeKey range)
    {
        CancellationTokenSource? previous;
        CancellationToken token;
        lock (_lock)
        {
            if (Stopped.IsCancellationRequested) return Stopped;
            ActiveRange? known = _ranges.GetValueOrDefault((range.ChainId, range.RangeId));

            // A stale activation of the range resumed after a freeze. Cancel its requests, but not those of its successor.
            if (known?.Generation > range.Generation) return new CancellationToken(canceled: true);
            previous = known is null && _ranges.Count >= RangesMax ? TakeOldest() : null;
            if (known?.Generation != range.Generation)
            {
                previous ??= known?.Source;
                known = new ActiveRange(range.Generation, CancellationTokenSource.CreateLinkedTokenSource(Stopped));
                _ranges[(range.ChainId, range.RangeId)] = known;
            }

            known.LastUsed = ++_useCounter;
            token = known.Source.Token;
        }

        End(previous);
        return token;
    }

    /// <summary>Cancels a range's requests of this and all earlier generations.</summary>
    public void Cancel(RangeKey range)
    {
        ActiveRange? known;
        lock (_lock)
        {
            known = _ranges.GetValueOrDefault((range.ChainId, range.RangeId));
            if (known is null || known.Generation > range.Generation) return;
            _ranges.Remove((range.ChainId, range.RangeId));
        }

        End(known.Source);
    }

    public bool TryBeginLate()
    {
        if (Interlocked.Increment(ref _late) <= Options.LateMax) return true;
        EndLate();
        return false;
    }

    public void EndLate() => Interlocked.Decrement(ref _late);

    /// <summary>Reports the current status to the grain. Changes made during a call are coalesced into the next call.</summary>
    public void NotifyChanged()
    {
        lock (_lock)
        {
            _stale = true;
            if (_isReporting) return;
            _isReporting = true;
        }

        DetachedWork.Run(ReportStateAsync);
    }

    /// <summary>Triggers an immediate check of the link.</summary>
    public void Wake() => _wake.Pulse();

    /// <summary>Starts maintaining the connection. Later calls only report the current status to the grain.</summary>
    protected void Maintain()
    {
        if (Interlocked.Exchange(ref _begun, 1) == 0)
            DetachedWork.Run(() => Loop.RunPeriodicAsync(AfterFault, Time, _ => MaintainAsync(), LogFailure, Stopped));
        else NotifyChanged();
    }

    /// <summary>Checks whether the source is available, and connects if necessary.</summary>
    /// <returns>Null if it is available; otherwise the minimum delay before the next attempt.</returns>
    protected abstract Task<TimeSpan?> ReachAsync();

    /// <summary>Maximum backoff between attempts, unless <see cref="ReachAsync"/> returns a longer delay.</summary>
    protected virtual TimeSpan RetryMax => Options.RedialMax;

    /// <summary>
    /// True to also back off when a connection is lost soon after it was established. This prevents a tight redial loop against a
    /// source that accepts connections and immediately drops them.
    /// </summary>
    protected virtual bool BacksOffAfterDisconnect => false;

    /// <summary>Called once, when the link has ended.</summary>
    protected virtual void OnStopped()
    {
    }

    private async Task MaintainAsync()
    {
        TimeSpan backoff = Options.RedialFirst;
        Random jitter = new(Key.Value.GetHashCode(StringComparison.Ordinal));
        while (true)
        {
            // Capture the signal before checking the link, so that any later change ends the wait below.
            Task wake = _wake.Next;
            TimeSpan? minDelay = await ReachAsync().ConfigureAwait(false);
            NotifyChanged();
            if (minDelay is null)
            {
                long since = Time.GetTimestamp();
                await wake.WaitAsync(Stopped).ConfigureAwait(false);
                wake = _wake.Next;
                if (!BacksOffAfterDisconnect || Time.GetElapsedTime(since) >= backoff)
                {
                    backoff = Options.RedialFirst;
                    continue;
                }
            }

            double part = jitter.NextDouble();
            TimeSpan wait = minDelay > backoff ? minDelay.Value * (1 + (part / 4)) : backoff * (0.75 + (part / 2));
            if (await WokenAsync(wake, wait).ConfigureAwait(false)) backoff = Options.RedialFirst;
            else backoff = new Backoff(Options.RedialFirst, RetryMax).Next(backoff);
        }
    }

    private void OnFailuresChanged()
    {
        if (!Stopped.IsCancellationRequested) NotifyChanged();
    }

    private void LogFailure(Exception e) => SharedLog.Failed(Logger, $"The link to {Key.Value}", e);

    /// <summary>Waits for a signal. False if none came in the given time.</summary>
    private async Task<bool> WokenAsync(Task wake, TimeSpan wait)
    {
        try
        {
            await wake.WaitAsync(wait, Time, Stopped).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private async Task ReportStateAsync()
    {
        while (true)
        {
            lock (_lock)
            {
                if (!_stale)
                {
                    _isReporting = false;
                    return;
                }

                _stale = false;
            }

            try
            {
                LinkState state = State with { Failures = Failures.Current };
                long epoch = await _context.Grains.GetPeer(Key.Value).LinkChanged(state, Epoch).ConfigureAwait(false);
                if (epoch > Epoch)
                {
                    // The peer grain has moved to another silo, which connects to the peer itself, so this link stops.
                    _context.Epochs.Observe(Key, epoch);
                    _context.Superseded(this);
                }
            }
            catch (Exception e)
            {
                SharedLog.DeliveryFailed(Logger, nameof(LinkState), 1, e);
                lock (_lock) _stale = !Stopped.IsCancellationRequested;
                await Task.Delay(Options.RedialFirst, Time).ConfigureAwait(false);
            }
        }
    }

    private CancellationTokenSource TakeOldest()
    {
        KeyValuePair<(ulong ChainId, string RangeId), ActiveRange> oldest = _ranges.MinBy(static r => r.Value.LastUsed);
        _ranges.Remove(oldest.Key);
        return oldest.Value.Source;
    }

    /// <summary>Cancels a range's requests. Call this outside the lock, because token callbacks run synchronously.</summary>
    private static void End(CancellationTokenSource? source)
    {
        source?.Cancel();
        source?.Dispose();
    }
}
