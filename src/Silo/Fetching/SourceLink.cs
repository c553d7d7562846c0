using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The link to one peer or endpoint that blocks are asked of: counts its requests, can cancel those of a range, and
/// tells the peer's grain how it stands.</summary>
internal abstract class SourceLink : IFetchSource
{
    /// <summary>Most ranges whose requests can be cancelled together. One more takes the place of the range that asked longest
    /// ago, whose requests then end. Usually that range is long over, and nobody said so.</summary>
    public const int RangesMax = 256;

    /// <summary>Pause after a failure that nobody thought of.</summary>
    private static readonly TimeSpan s_afterFault = TimeSpan.FromSeconds(10);

    private readonly LinkContext _context;
    private readonly CancellationTokenSource _stop;
    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, string RangeId), AskingRange> _ranges = [];
    private TaskCompletionSource _wake = NewSignal();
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
        (Key, _context) = (key, context);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
        Stopped = _stop.Token;
    }

    private sealed record AskingRange(long Generation, CancellationTokenSource Source)
    {
        public long LastUsed { get; set; }
    }

    /// <summary>Requests that have no outcome yet.</summary>
    public int Open => Volatile.Read(ref _open);

    public PeerKey Key { get; }

    public virtual bool RespondsInOneBatch => false;

    /// <summary>Epoch of the grain's activation that commands this link.</summary>
    public long Epoch
    {
        get => Interlocked.Read(ref _epoch);
        set => Interlocked.Exchange(ref _epoch, value);
    }

    /// <summary>Ends when the link does. Still usable afterwards.</summary>
    protected CancellationToken Stopped { get; }

    protected PeerLinkOptions Options => _context.Options;

    protected TimeProvider Time => _context.Time;

    protected ILogger Logger => _context.Log;

    /// <summary>How the link stands, for the peer's grain.</summary>
    protected abstract LinkState State { get; }

    /// <summary>Sets the addresses, new ones first. From now on the peer is kept connected.</summary>
    public abstract void Connect(IReadOnlyList<string> addresses);

    /// <summary>Most consecutive blocks of a chain in one request; 1 if the peer gives one at a time.</summary>
    public abstract int SpanBlocksMax(ulong chainId);

    /// <summary>Most bytes expected of one request.</summary>
    public virtual int SpanBytesMax => Options.SpanBytesMax;

    public abstract Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken);

    public abstract IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation, CancellationToken cancellationToken);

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

    /// <summary>The token that ends the requests of a range.</summary>
    public CancellationToken TokenOf(RangeKey range)
    {
        CancellationTokenSource? previous;
        CancellationToken token;
        lock (_lock)
        {
            if (Stopped.IsCancellationRequested) return Stopped;
            AskingRange? known = _ranges.GetValueOrDefault((range.ChainId, range.RangeId));

            // An old activation of the range woke up after a freeze. Its requests end, and those of its successor go on.
            if (known?.Generation > range.Generation) return new CancellationToken(canceled: true);
            previous = known is null && _ranges.Count >= RangesMax ? TakeOldest() : null;
            if (known?.Generation != range.Generation)
            {
                previous ??= known?.Source;
                known = new AskingRange(range.Generation, CancellationTokenSource.CreateLinkedTokenSource(Stopped));
                _ranges[(range.ChainId, range.RangeId)] = known;
            }

            known.LastUsed = ++_useCounter;
            token = known.Source.Token;
        }

        End(previous);
        return token;
    }

    /// <summary>Ends the requests of a range, those of this generation and of all earlier ones.</summary>
    public void Cancel(RangeKey range)
    {
        AskingRange? known;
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

    /// <summary>Tells the grain the present state. Changes during a call are told together, in the next one.</summary>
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

    /// <summary>Something has changed: looks at once how the link stands.</summary>
    public void Wake() => Interlocked.Exchange(ref _wake, NewSignal()).TrySetResult();

    /// <summary>Keeps the link up from now on. The next time, it only tells the grain the present state.</summary>
    protected void Maintain()
    {
        if (Interlocked.Exchange(ref _begun, 1) == 0)
            DetachedWork.Run(() => Loop.RunPeriodicAsync(s_afterFault, Time, _ => MaintainAsync(), LogFailure, Stopped));
        else NotifyChanged();
    }

    /// <summary>Finds out whether the source can be asked, and connects to it if need be.</summary>
    /// <returns>Null if it can. Otherwise the least pause before the next try.</returns>
    protected abstract Task<TimeSpan?> ReachAsync();

    /// <summary>The longest pause between two tries, unless <see cref="ReachAsync"/> asks for more.</summary>
    protected virtual TimeSpan RetryMax => Options.RedialMax;

    /// <summary>True if a source that was lost soon after it was reached gets a pause too. One that accepts connections and drops
    /// them at once must not be dialled in a loop without pauses.</summary>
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
            // Take the signal before looking at anything: then any later change ends the wait below.
            Task wake = Volatile.Read(ref _wake).Task;
            TimeSpan? minDelay = await ReachAsync().ConfigureAwait(false);
            NotifyChanged();
            if (minDelay is null)
            {
                long since = Time.GetTimestamp();
                await wake.WaitAsync(Stopped).ConfigureAwait(false);
                wake = Volatile.Read(ref _wake).Task;
                if (!BacksOffAfterDisconnect || Time.GetElapsedTime(since) >= backoff)
                {
                    backoff = Options.RedialFirst;
                    continue;
                }
            }

            double part = jitter.NextDouble();
            TimeSpan wait = minDelay > backoff ? minDelay.Value * (1 + (part / 4)) : backoff * (0.75 + (part / 2));
            if (await WokenAsync(wake, wait).ConfigureAwait(false)) backoff = Options.RedialFirst;
            else backoff = backoff * 2 > RetryMax ? RetryMax : backoff * 2;
        }
    }

    private void LogFailure(Exception e) => Log.Failed(Logger, $"The link to {Key.Value}", e);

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
                long epoch = await _context.Grains.GetPeer(Key.Value).LinkChanged(State, Epoch).ConfigureAwait(false);
                if (epoch > Epoch)
                {
                    // The peer's grain is on another silo now, which asks the peer from there. So this link ends.
                    _context.Epochs.Observe(Key, epoch);
                    _context.Superseded(this);
                }
            }
            catch (Exception e)
            {
                Log.DeliveryFailed(Logger, nameof(LinkState), 1, e);
                lock (_lock) _stale = !Stopped.IsCancellationRequested;
                await Task.Delay(Options.RedialFirst, Time).ConfigureAwait(false);
            }
        }
    }

    private CancellationTokenSource TakeOldest()
    {
        KeyValuePair<(ulong ChainId, string RangeId), AskingRange> oldest = _ranges.MinBy(static r => r.Value.LastUsed);
        _ranges.Remove(oldest.Key);
        return oldest.Value.Source;
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends the requests of a range. Call it outside the lock: the token's callbacks run inside this call.</summary>
    private static void End(CancellationTokenSource? source)
    {
        source?.Cancel();
        source?.Dispose();
    }
}
