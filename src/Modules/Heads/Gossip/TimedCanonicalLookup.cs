using OpSync.Contracts;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Reads the canonical index with a timeout, so that a store that hangs delays gossip validation only once.</summary>
internal sealed class TimedCanonicalLookup(IBlockStore store, TimeProvider time)
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromMilliseconds(500);

    private volatile Task _overdue = Task.CompletedTask;

    /// <summary>Returns the entry at a height; null if there is none, or if the store is unavailable.</summary>
    public async ValueTask<CanonicalEntry?> FindAsync(ulong number)
    {
        if (!_overdue.IsCompleted) return null;

        Task<CanonicalEntry?> lookup = ReadAsync(number);
        try
        {
            return await lookup.WaitAsync(LookupTimeout, time).ConfigureAwait(false);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            lookup.Ignore();
            _overdue = lookup;
            return null;
        }
    }

    private async Task<CanonicalEntry?> ReadAsync(ulong number) =>
        await store.GetCanonicalAsync(number, CancellationToken.None).ConfigureAwait(false);
}
