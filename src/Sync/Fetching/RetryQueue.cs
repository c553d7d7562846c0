using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Heights that nobody gave, or that we failed to take in, wait here before they are asked for again. Each time, the
/// wait is longer.</summary>
internal sealed class RetryQueue(RequestOptions options, HeightOrder order, RequestWindow window, PeerTable peers)
{
    /// <summary>Of heights that everybody lacks, about so many are asked for in the time of the longest wait. They stand for the
    /// others: what is not there yet mostly comes together.</summary>
    private const int ProbesMax = 16;

    /// <summary>This part of <see cref="RequestOptions.NobodyHasRetry"/> is the pause for a height that somebody failed to
    /// give.</summary>
    private const int FailedRetryParts = 4;

    private TimeSpan _due = TimeSpan.MaxValue;
    private TimeSpan _retryAllUntil = TimeSpan.MinValue;   // until then, what everybody lacked may be there
    private int _probeCounter;

    /// <summary>When the next height is to be asked for again.</summary>
    public TimeSpan NextDue => window.Parked.Count > 0 ? _due : TimeSpan.MaxValue;

    /// <summary>Every usable peer failed to give this height: it waits.</summary>
    public void Park(long offset, TimeSpan now)
    {
        ref HeightRequests height = ref window[offset];

        // A peer that failed or rests may well have it. Only if all lack it is there no hurry.
        int parts = AnyMayHold(offset) ? FailedRetryParts : 1;
        height.IsLocallyBlocked = false;
        height.RetryAt = After(now, RetryBackoff.BeforeRound(options.NobodyHasRetry, height.Rounds) / parts);
        if (height.RetryAt < _due) _due = height.RetryAt;
        window.SetParked(offset, true);
    }

    /// <summary>A request for this height failed through a fault of ours. The first time, the pause for all heights is
    /// enough. Then the height waits, each time longer.</summary>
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

    /// <summary>A peer gave a height that everybody had lacked, so others may have come, too.</summary>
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

        // Heights fall due one by one. To look through the window for each of them would cost its square.
        TimeSpan soonest = After(now, options.NobodyHasRetry / 8);
        if (_due < soonest) _due = soonest;
    }

    private TimeSpan LongestWait => RetryBackoff.BeforeRound(options.NobodyHasRetry, RetryBackoff.DoublingsMax);

    private bool AnyMayHold(long offset) => peers.AnyMayHold(order.At(offset), window.Lacking(offset));

    /// <summary>False for a height that everybody lacks while others like it are asked for.</summary>
    private bool ShouldRetry(long offset, TimeSpan now) =>
        now < _retryAllUntil || offset == window.Cursor || window[offset].IsLocallyBlocked || AnyMayHold(offset)
            || ++_probeCounter % (1 + (window.Parked.Count / ProbesMax)) == 0;

    /// <summary>All are asked for a height once more. Peers that said they lack the block are left out while there are others: to
    /// ask them again would only use up their rate. After the last doubling they are asked too, since peers fill their
    /// gaps.</summary>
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
