using OpSync.Grains.Documents;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Writes a node's document in the background, so that the node advances while the store fails or hangs.</summary>
/// <remarks>
/// A write also proves that no other silo has taken over the node. After a freeze, only a write that began afterward proves that:
/// the response to an earlier one may have waited in the socket while the node was moved and paused.
/// </remarks>
/// <param name="tryWrite">Writes the current document, and returns false if that failed.</param>
/// <param name="isStoreDown">True if the store is known to be down, so that waiting for the first write is useless.</param>
internal sealed class NodeProgressWriter(FencingEpoch epoch, Func<Task<bool>> tryWrite, Func<bool> isStoreDown, TimeProvider time)
{
    /// <summary>Maximum wait for the first write. A store that takes longer is treated as unavailable.</summary>
    private static readonly TimeSpan FencingTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The same after a freeze. Without the store, a silo needs this long to learn of its eviction.</summary>
    private static readonly TimeSpan FrozenFencingTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan FencingCheckInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Minimum age of the last write before another one verifies ownership. That is every second tick.</summary>
    private static readonly TimeSpan VerificationInterval = TimeSpan.FromSeconds(3);

    private Task _writing = Task.CompletedTask;
    private long _startedAt;
    private long? _ranAt;
    private long? _thawedAt;   // null once a later write has succeeded
    private bool _needsWriteAfterFreeze;
    private bool _hasChanges;
    private bool _hasFailed;

    /// <summary>Set while a command replaces the document.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>True if the process may just have been frozen, and no write has succeeded since.</summary>
    public bool WasFrozen => _thawedAt is { } at && time.GetElapsedTime(at) < FrozenFencingTimeout;

    /// <summary>The first write sets the epoch before it updates a reminder, on a silo that may have lost the store.</summary>
    private bool AwaitsFirstWrite => epoch.Value == 0 && !_hasFailed && !_writing.IsCompleted && !isStoreDown()
        && time.GetElapsedTime(_startedAt) < FencingTimeout;

    /// <summary>Starts a write, or leaves it to the next tick if one is in flight.</summary>
    public void RequestWrite()
    {
        _hasChanges = true;
        if (_writing.IsCompleted && !IsSuspended && !epoch.IsLost) _writing = WriteAsync();
    }

    /// <summary>Records that the process is running, and retries a failed or deferred write.</summary>
    public void OnTick()
    {
        DetectFreeze();
        if (_hasChanges || _needsWriteAfterFreeze) RequestWrite();
    }

    /// <summary>
    /// Writes unless that was done recently. The write fails if a duplicate activation has written, which ends this one. The node
    /// does not wait for it.
    /// </summary>
    public void VerifyOwnership()
    {
        if (_writing.IsCompleted && time.GetElapsedTime(_startedAt) >= VerificationInterval) RequestWrite();
    }

    /// <summary>
    /// Returns false if another activation has replaced this one. Waits for a write only after activation or a freeze, and only
    /// briefly: the cluster cannot replace a silo without the store.
    /// </summary>
    public async ValueTask<bool> ConfirmOwnershipAsync(CancellationToken stop)
    {
        if (epoch.Value == 0 && !_hasFailed && _writing.IsCompleted) RequestWrite();
        while (true)
        {
            DetectFreeze();
            if (_needsWriteAfterFreeze) RequestWrite();
            if (epoch.IsLost) return false;
            if (!AwaitsFirstWrite && !WasFrozen) return true;

            stop.ThrowIfCancellationRequested();
            if (_writing.IsCompleted) await Task.Delay(FencingCheckInterval, time, stop);
            else await _writing.WaitAtMostAsync(FencingCheckInterval, time, stop);
        }
    }

    private void DetectFreeze()
    {
        long now = time.GetTimestamp();
        if (_ranAt is { } last && time.GetElapsedTime(last, now) >= FencingEpoch.FrozenAfter)
        {
            _thawedAt = now;
            _needsWriteAfterFreeze = true;
        }

        _ranAt = now;
    }

    private async Task WriteAsync()
    {
        DetectFreeze();
        _startedAt = time.GetTimestamp();
        _hasChanges = false;
        _needsWriteAfterFreeze = false;
        _hasFailed = !await tryWrite();
        _hasChanges |= _hasFailed;

        DetectFreeze();
        if (!_hasFailed && !_needsWriteAfterFreeze) _thawedAt = null;
    }
}
