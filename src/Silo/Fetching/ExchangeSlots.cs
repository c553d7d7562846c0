namespace OpSync.Silo.Fetching;

/// <summary>Limits the concurrent exchanges for blocks with one peer. Its limit on in-flight blocks bounds the waiters.</summary>
/// <param name="shared">Number of slots for all exchanges.</param>
/// <param name="forFleet">Number of additional slots, so that the fleet's gaps never wait behind callers' requests.</param>
internal sealed class ExchangeSlots(int shared, int forFleet)
{
    private SemaphoreSlim Shared { get; } = new(shared);

    private SemaphoreSlim ForFleet { get; } = new(forFleet);

    /// <summary>Waits for a slot for the exchange that begins with a request.</summary>
    /// <returns>The semaphore to release afterward; null if the exchange needs no slot.</returns>
    public async ValueTask<SemaphoreSlim?> TakeAsync(BlockRequest first, CancellationToken cancellationToken)
    {
        // The cursor's block does not queue, because the exchanges before it may wait for memory that only it can free.
        if (first.Urgent) return null;
        if (await Shared.WaitAsync(0, cancellationToken).ConfigureAwait(false)) return Shared;
        SemaphoreSlim slots = RangePriority.IsFleet(first.Priority) ? ForFleet : Shared;
        await slots.WaitAsync(cancellationToken).ConfigureAwait(false);
        return slots;
    }
}
