using OpSync.Codec.Primitives;
using OpSync.Silo.Chains;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>The view of the stored chain that node drivers read.</summary>
internal sealed class StoredView(
    ServedChain chain, CanonicalReader canonical, RecentPayloadCache payloads, CancellationToken cancellationToken) : INodeStore
{
    /// <summary>Maximum bytes of stored blocks held in memory per node.</summary>
    private const long PageBytesMax = 4 << 20;

    /// <summary>Longer ranges belong to a node that catches up, and would evict the blocks at the tip from the cache.</summary>
    private const int CachedRangeMax = 4;

    public BlockId Genesis => chain.Spec.Genesis;

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) => canonical.FindAsync(chain.Store, number, cancellationToken);

    public async ValueTask<ulong> FindRunEndAsync(ulong number)
    {
        IReadOnlyList<BlockRun> runs = await chain.Store
            .GetIslandsAsync(new BlockRange(number, long.MaxValue), TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        return runs is [var run, ..] && run.Range.First == number ? run.Range.Last : number;
    }

    public ValueTask<StoredBlock?> GetAsync(BlockId block) => chain.Store.GetAsync(block.Hash, cancellationToken);

    /// <remarks>The store determines which blocks are canonical. Their payloads come from the cache if possible.</remarks>
    public async Task<IReadOnlyList<StoredBlock>> ReadAsync(BlockRange range)
    {
        int count = (int)(range.Last - range.First) + 1;
        if (await FindAsync(range.Last).ConfigureAwait(false) is { Rank: >= TrustRank.Signed } last
            && payloads.FindBranch(last.Hash, count) is { } cached)
        {
            return cached;
        }

        IReadOnlyList<StoredBlock> blocks = await chain.Store.ReadAsync(
            range, TrustRank.Signed, count, PageBytesMax, cancellationToken).ConfigureAwait(false);
        foreach (StoredBlock block in count <= CachedRangeMax ? blocks : []) payloads.Add(chain.Spec, block);
        return blocks;
    }
}
