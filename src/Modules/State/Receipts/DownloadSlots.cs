namespace OpSync.Modules.State.Receipts;

/// <summary>Limits the concurrent receipt downloads of one chain, and shares them between the tip and the callers.</summary>
/// <remarks>
/// <code>
/// the tip                    may take any slot, before all callers
/// a caller without a slot    leaves one slot free, for the tip
/// a caller with a slot       leaves two free, so that a new caller does not wait for a slow download
/// </code>
/// A released slot goes to the waiting caller that holds the fewest, and among those to the one that was served least recently.
/// Thread-safe. Each waiter is a pending grain call, and gives up after <see cref="WaitMax"/>.
/// </remarks>
internal sealed class DownloadSlots(TimeProvider time)
{
    /// <summary>Number of slots. Each download may hold <see cref="ReceiptProvider.PageBytes"/> plus one response.</summary>
    public const int Count = 8;

    /// <summary>Timeout for acquiring a slot.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(8);

    private readonly Lock _lock = new();
    private readonly Dictionary<SlotOwner, Share> _shares = [];   // only owners that hold or await a slot
    private int _free = Count;
    private long _grants;

    /// <summary>Waits for a slot, which the owner must <see cref="Release"/>.</summary>
    /// <returns>False on timeout.</returns>
    public async Task<bool> TryAcquireAsync(SlotOwner owner)
    {
        TaskCompletionSource<bool> waiter = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Share? share;
        lock (_lock)
        {
            if (!_shares.TryGetValue(owner, out share)) _shares[owner] = share = new Share(owner);
            share.Waiters.Add(waiter);
            Grant();
        }

        try
        {
            return await waiter.Task.WaitAsync(WaitMax, time);
        }
        catch (TimeoutException)
        {
            lock (_lock)
            {
                if (!share.Waiters.Remove(waiter)) return true;   // granted meanwhile
                RemoveIfIdle(share);
                return false;
            }
        }
    }

    public void Release(SlotOwner owner)
    {
        lock (_lock)
        {
            Share share = _shares[owner];
            share.Held--;
            _free++;
            Grant();
            RemoveIfIdle(share);
        }
    }

    private void Grant()
    {
        while (_shares.Values.Where(MayTake).MinBy(static s => (s.Owner != SlotOwner.Tip, s.Held, s.LastGrant)) is { } next)
        {
            _free--;
            next.Held++;
            next.LastGrant = ++_grants;
            next.Waiters[0].SetResult(true);
            next.Waiters.RemoveAt(0);
        }
    }

    private bool MayTake(Share share)
    {
        int reserved = share.Owner == SlotOwner.Tip ? 0 : 1 + Math.Min(share.Held, 1);
        return share.Waiters.Count > 0 && _free > reserved;
    }

    private void RemoveIfIdle(Share share)
    {
        if (share is { Held: 0, Waiters: [] }) _shares.Remove(share.Owner);
    }

    private sealed class Share(SlotOwner owner)
    {
        public SlotOwner Owner => owner;

        public List<TaskCompletionSource<bool>> Waiters { get; } = [];

        public int Held { get; set; }

        /// <summary>Sequence number of the owner's last grant; 0 if it has had none.</summary>
        public long LastGrant { get; set; }
    }
}

/// <summary>The party whose share of the <see cref="DownloadSlots"/> a download uses.</summary>
/// <param name="Caller">Name of a stream's token; null for OpSync itself and for JSON-RPC.</param>
/// <param name="IsHistory">True for old blocks, which have a separate share.</param>
internal readonly record struct SlotOwner(string? Caller, bool IsHistory)
{
    /// <summary>All downloads of new blocks, for any caller.</summary>
    public static SlotOwner Tip { get; } = new(null, IsHistory: false);

    /// <summary>All downloads of old blocks that are not for a stream. The gateway shares its reads between callers.</summary>
    public static SlotOwner Rpc { get; } = new(null, IsHistory: true);
}
