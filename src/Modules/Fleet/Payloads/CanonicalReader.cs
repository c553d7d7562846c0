using System.Collections.Concurrent;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>
/// Reads the canonical index for all nodes of the silo. At the tip, every node reads the same heights at the same time, so
/// concurrent reads are coalesced. Nothing is cached: a result is never older than the call.
/// </summary>
internal sealed class CanonicalReader
{
    private readonly CoalescedReads<ulong, CanonicalEntry?> _entries = new(
        static (store, number) => store.GetCanonicalAsync(number, CancellationToken.None));

    private readonly CoalescedReads<Heights, IReadOnlyList<CanonicalEntry>> _entrySets = new(
        static (store, heights) => store.GetCanonicalEntriesAsync(heights.Numbers, CancellationToken.None));

    private readonly CoalescedReads<BlockRange, IReadOnlyList<BlockLink>> _links = new(
        static (store, range) => store.ReadLinksAsync(range, TrustRank.Signed, CancellationToken.None));

    private readonly CoalescedReads<ulong, IReadOnlyList<BlockRun>> _runs = new(
        static (store, first) => store.GetRunsAsync(new BlockRange(first, long.MaxValue), TrustRank.Signed, default));

    public ValueTask<IReadOnlyList<BlockRun>> ReadRunsAsync(
        IBlockStore store, ulong first, CancellationToken cancellationToken) =>
        _runs.ReadAsync(store, first, cancellationToken);

    public ValueTask<CanonicalEntry?> FindAsync(IBlockStore store, ulong number, CancellationToken cancellationToken) =>
        _entries.ReadAsync(store, number, cancellationToken);

    public ValueTask<IReadOnlyList<CanonicalEntry>> FindEntriesAsync(
        IBlockStore store, IReadOnlyList<ulong> numbers, CancellationToken cancellationToken) =>
        _entrySets.ReadAsync(store, new Heights(numbers), cancellationToken);

    public ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(
        IBlockStore store, BlockRange range, CancellationToken cancellationToken) =>
        _links.ReadAsync(store, range, cancellationToken);

    private readonly record struct Heights(IReadOnlyList<ulong> Numbers)
    {
        public bool Equals(Heights other) => Numbers.SequenceEqual(other.Numbers);

        public override int GetHashCode() => Numbers.Aggregate(0, static (hash, number) => HashCode.Combine(hash, number));
    }

    private sealed class CoalescedReads<TKey, TResult>(Func<IBlockStore, TKey, ValueTask<TResult>> query)
    {
        private readonly ConcurrentDictionary<(IBlockStore Store, TKey Key), RequestCoalescer<TResult>> _reads = new();

        public async ValueTask<TResult> ReadAsync(IBlockStore store, TKey key, CancellationToken cancellationToken)
        {
            RequestCoalescer<TResult> read = _reads.GetOrAdd(
                (store, key), static (at, run) => new(() => run(at.Store, at.Key).AsTask()), query);
            try
            {
                return await read.RequestAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                _reads.TryRemove(KeyValuePair.Create((store, key), read));
            }
        }
    }
}
