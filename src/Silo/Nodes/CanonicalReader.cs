using System.Collections.Concurrent;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>
/// Reads canonical entries for all nodes of the silo. At the tip, every node reads the same heights at the same time, so
/// concurrent reads are coalesced. Nothing is cached: a result is never older than the call.
/// </summary>
internal sealed class CanonicalReader
{
    private readonly ConcurrentDictionary<(IBlockStore Store, ulong Number), RequestCoalescer<CanonicalEntry?>> _reads = new();

    public async ValueTask<CanonicalEntry?> FindAsync(IBlockStore store, ulong number, CancellationToken cancellationToken)
    {
        RequestCoalescer<CanonicalEntry?> read = _reads.GetOrAdd(
            (store, number), static key => new(() => key.Store.GetCanonicalAsync(key.Number, CancellationToken.None).AsTask()));
        try
        {
            return await read.RequestAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _reads.TryRemove(KeyValuePair.Create((store, number), read));
        }
    }
}
