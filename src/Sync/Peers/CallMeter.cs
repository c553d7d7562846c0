namespace OpSync.Sync.Peers;

/// <summary>One HTTP request or WebSocket message that was sent to an RPC endpoint.</summary>
/// <param name="Refused">Number of calls that the endpoint's rate limit rejected.</param>
/// <param name="RetryAfter">The retry delay that the endpoint requested, or zero.</param>
public readonly record struct SentBatch(int Calls, TimeSpan Elapsed, int Refused = 0, TimeSpan RetryAfter = default)
{
    /// <summary>True if the request was canceled, or failed for a reason other than the rate limit.</summary>
    public bool HasFailed { get; init; }
}

/// <summary>
/// Connects an RPC endpoint's link to its grain. The link records the batches that it sends and the size that the endpoint
/// accepts. The grain takes the records, and sets the rate limit that it has derived from them. Thread-safe.
/// </summary>
/// <param name="limit">The configured rate limit, or null.</param>
public sealed class CallMeter(double? limit)
{
    /// <summary>Maximum number of calls of the first batch.</summary>
    public const int BatchFirst = 32;

    /// <summary>Maximum number of calls of any batch.</summary>
    private const int BatchLargest = 256;

    /// <summary>After a batch was rejected for its size, a larger one is tried once per this many accepted batches.</summary>
    private const int AcceptedBeforeGrowth = 100;

    /// <summary>Maximum number of records. It is reached only by a client that has no grain.</summary>
    private const int RecordsMax = 2_048;

    private readonly Lock _lock = new();
    private readonly Queue<SentBatch> _records = new();
    private double? _limit = limit;
    private int _batchMax = BatchFirst;
    private int _accepted;
    private bool _wasTooLarge;
    private TimeSpan _extraCallsEnd;

    /// <summary>The configured or learned limit in calls per second; null if there is none.</summary>
    public double? Limit
    {
        get
        {
            lock (_lock) return _limit;
        }

        set
        {
            lock (_lock) _limit = value;
        }
    }

    /// <summary>The current estimate of the largest batch that the endpoint accepts.</summary>
    public int BatchMax
    {
        get
        {
            lock (_lock) return _limit is { } rate ? Math.Min(_batchMax, QuotaEstimator.BurstOf(rate)) : _batchMax;
        }
    }

    public void Record(in SentBatch batch)
    {
        lock (_lock)
        {
            if (_records.Count == RecordsMax) _records.Dequeue();
            _records.Enqueue(batch);
            if (batch.HasFailed || batch.Refused > 0) return;

            // A rejection may have been transient, so occasionally try a larger batch.
            _accepted++;
            bool mayGrow = _wasTooLarge ? _accepted % AcceptedBeforeGrowth == 0 : batch.Calls >= _batchMax;
            if (mayGrow) _batchMax = Math.Min(BatchLargest, 2 * _batchMax);
        }
    }

    /// <summary>Handles a batch that was rejected because it had too many calls or its response would be too large.</summary>
    public void OnTooLarge(int calls)
    {
        lock (_lock)
        {
            _wasTooLarge = true;
            if (calls > 1 && calls <= _batchMax) _batchMax = calls / 2;
        }
    }

    /// <summary>Removes and returns the records, oldest first.</summary>
    public SentBatch[] Take()
    {
        lock (_lock)
        {
            SentBatch[] records = [.. _records];
            _records.Clear();
            return records;
        }
    }

    /// <summary>
    /// Returns the delay before a further batch of a request that needs many more calls than the grain has admitted. The grain
    /// charges them afterward, so they get only half of the rate, and the tip and the fleet can use the rest.
    /// </summary>
    /// <param name="delayMax">If the delay is longer, nothing is scheduled, and the batch must not be sent.</param>
    public TimeSpan ScheduleExtra(int calls, TimeSpan delayMax, TimeSpan now)
    {
        lock (_lock)
        {
            if (_limit is not { } rate) return TimeSpan.Zero;
            TimeSpan delay = _extraCallsEnd > now ? _extraCallsEnd - now : TimeSpan.Zero;
            if (delay <= delayMax) _extraCallsEnd = now + delay + TimeSpan.FromSeconds(2 * calls / rate);
            return delay;
        }
    }
}
