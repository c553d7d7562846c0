using OpSync.Codec.Primitives;
using OpSync.Silo.Chains;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>The view of the stored chain that node drivers read.</summary>
internal sealed class StoredView(
    ServedChain chain, CanonicalReader canonical, RecentPayloadCache payloads, StoreReadGuard guard, StoreAccess access,
    CancellationToken cancellationToken) : INodeStore
{
    /// <summary>Maximum bytes of stored blocks held in memory per node.</summary>
    private const long PageBytesMax = 4 << 20;

    /// <summary>Longer ranges belong to a node that catches up, and would evict the blocks at the tip from the cache.</summary>
    private const int CachedRangeMax = 4;

    /// <summary>Below <see cref="PendingCallStatus.ResponseGracePeriod"/>, after which the status blames the node.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(30);

    public BlockId Genesis => chain.Spec.Genesis;

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) =>
        GuardAsync(token => canonical.FindAsync(chain.Store, number, token), LookupTimeout);

    public async ValueTask<ulong> FindRunEndAsync(ulong number)
    {
        BlockRange above = new(number, long.MaxValue);
        IReadOnlyList<BlockRun> runs = await GuardAsync(
            token => chain.Store.GetIslandsAsync(above, TrustRank.Signed, token), LookupTimeout).ConfigureAwait(false);
        return runs is [var run, ..] && run.Range.First == number ? run.Range.Last : number;
    }

    public ValueTask<StoredBlock?> GetAsync(BlockId block) =>
        GuardAsync(token => chain.Store.GetAsync(block.Hash, token), LookupTimeout);

    /// <remarks>The store determines which blocks are canonical. Their payloads come from the cache if possible.</remarks>
    public async Task<IReadOnlyList<StoredBlock>> ReadAsync(BlockRange range)
    {
        int count = (int)(range.Last - range.First) + 1;
        if (await FindAsync(range.Last).ConfigureAwait(false) is { Rank: >= TrustRank.Signed } last
            && payloads.FindBranch(last.Hash, count) is { } cached)
        {
            return cached;
        }

        IReadOnlyList<StoredBlock> blocks = await GuardAsync(
            token => chain.Store.ReadAsync(range, TrustRank.Signed, count, PageBytesMax, token), PageTimeout)
            .ConfigureAwait(false);
        foreach (StoredBlock block in count <= CachedRangeMax ? blocks : []) payloads.Add(chain.Spec, block);
        return blocks;
    }

    /// <summary>Returns the highest stored block, or null.</summary>
    public ValueTask<BlockId?> FindHighestAsync() =>
        GuardAsync(token => chain.Store.GetHeadAsync(TrustRank.Signed, token), LookupTimeout);

    private ValueTask<T> GuardAsync<T>(Func<CancellationToken, ValueTask<T>> read, TimeSpan timeout) =>
        new(guard.ReadAsync(read, access == StoreAccess.Normal ? timeout : StoreReadGuard.BriefTimeout, cancellationToken));
}
