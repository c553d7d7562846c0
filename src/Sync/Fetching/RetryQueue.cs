using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>
/// Schedules retries with exponential backoff for heights that no peer served or that failed because of a local fault.
/// </summary>
internal sealed class RetryQueue(RequestOptions options, HeightOrder order, RequestWindow window, PeerTable peers)
{
    /// <summary>
    /// Approximate number of heights that are probed per maximum backoff period, among those that all peers lack. They serve as a
    /// sample, because missing blocks usually become available together.
    /// </summary>
    private const int ProbesMax = 16;

    /// <summary>
    /// Divides <see cref="RequestOptions.NobodyHasRetry"/> to give the backoff for a height that a peer may have but failed to
    /// serve.
    /// </summary>
    private const int FailedRetryParts = 4;

    private TimeSpan _due = TimeSpan.MaxValue;
    private TimeSpan _retryAllUntil = TimeSpan.MinValue;   // until then, heights that all peers lacked may be available
    private int _probeCounter;

    /// <summary>When the next retry is due.</summary>
    public TimeSpan NextDue => window.Parked.Count > 0 ? _due : TimeSpan.MaxValue;

    /// <summary>Parks a height that no usable peer served.</summary>
    public void Park(long offset, TimeSpan now)
    {
        ref HeightRequests height = ref window[offset];

        // A peer that failed or is in cooldown may still have the block. Use the full backoff only if all peers lack it.
        int parts = AnyMayHold(offset) ? FailedRetryParts : 1;
        height.IsLocallyBlocked = false;
        height.RetryAt = After(now, RetryBackoff.BeforeRound(options.NobodyHasRetry, height.Rounds) / parts);
        if (height.RetryAt < _due) _due = height.RetryAt;
        window.SetParked(offset, true);
    }

    /// <summary>
    /// Handles a local fault for this height. The first time, the global backoff is enough. After that, the height is parked with
    /// exponential backoff.
    /// </summary>
    public void ParkAfterLocalFault(long offset, TimeSpan now)
    {
        ref HeightRequests height = ref window[offset];
        int before = height.LocalFaults;
        if (before < byte.MaxValue) height.LocalFaults++;
        if (before == 0 || !height.IsNeeded) return;
        height.RetryAt = After(now, RetryBackoff.AfterLocalFault(before));
        height.IsLocallyBlocked = true;
        if (height.RetryAt < _due) _due = height.RetryAt;
        window.SetParked(offset, true);
    }

    /// <summary>
    /// Handles a block that arrived in a retry round, which suggests that other missing heights are available too.
    /// </summary>
    public void OnServed(long offset, TimeSpan now)
    {
        if (window[offset].Rounds > 0) _retryAllUntil = After(now, LongestWait);
    }

    /// <summary>Begins the next round of each height whose wait is over.</summary>
    public void BeginDue(TimeSpan now)
    {
        if (now < _due) return;
        _due = TimeSpan.MaxValue;
        for (long offset = window.Base - 1; (offset = window.Parked.Next(offset + 1, window.Next)) >= 0;)
        {
            ref TimeSpan retryAt = ref window[offset].RetryAt;
            if (retryAt <= now && ShouldRetry(offset, now))
            {
                Begin(offset);
                continue;
            }

            if (retryAt <= now) retryAt = After(now, LongestWait);
            if (retryAt < _due) _due = retryAt;
        }

        // Heights become due one by one. Batch them, because scanning the window for each would take quadratic time.
        TimeSpan soonest = After(now, options.NobodyHasRetry / 8);
        if (_due < soonest) _due = soonest;
    }

    private TimeSpan LongestWait => RetryBackoff.BeforeRound(options.NobodyHasRetry, RetryBackoff.DoublingsMax);

    private bool AnyMayHold(long offset) => peers.AnyMayHold(order.At(offset), window.Lacking(offset));

    /// <summary>Returns false for a height that all peers lack if it is not among the sampled probes.</summary>
    private bool ShouldRetry(long offset, TimeSpan now) =>
        now < _retryAllUntil || offset == window.Cursor || window[offset].IsLocallyBlocked || AnyMayHold(offset)
            || ++_probeCounter % (1 + (window.Parked.Count / ProbesMax)) == 0;

    /// <summary>
    /// Starts another round for a height. Peers that reported the block as not found are skipped while others exist, because
    /// retrying them would only consume their rate limit. After the last doubling they are retried too, because peers backfill
    /// their gaps.
    /// </summary>
    private void Begin(long offset)
    {
        ref HeightRequests height = ref window[offset];
        if (height.IsLocallyBlocked)
        {
            height.IsLocallyBlocked = false;
            window.SetParked(offset, false);
            return;
        }

        Span<ulong> lacking = window.Lacking(offset);
        if (height.Rounds == RetryBackoff.DoublingsMax || !peers.AnyPresent(lacking)) lacking.Clear();
        lacking.CopyTo(window.Tried(offset));
        if (height.Rounds < RetryBackoff.DoublingsMax) height.Rounds++;
        window.SetParked(offset, false);
    }
}
