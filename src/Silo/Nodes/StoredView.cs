using OpSync.Codec.Primitives;
using OpSync.Silo.Chains;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>The view of the stored chain that node drivers read.</summary>
internal sealed class StoredView(ServedChain chain, RecentPayloadCache payloads, CancellationToken cancellationToken) : INodeStore
{
    /// <summary>Maximum bytes of stored blocks held in memory per node.</summary>
    private const long PageBytesMax = 4 << 20;

    public BlockId Genesis => chain.Spec.Genesis;

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) => chain.Store.GetCanonicalAsync(number, cancellationToken);

    public async ValueTask<ulong> FindRunEndAsync(ulong number)
    {
        IReadOnlyList<BlockRun> runs = await chain.Store
            .GetIslandsAsync(new BlockRange(number, long.MaxValue), TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        return runs is [var run, ..] && run.Range.First == number ? run.Range.Last : number;
    }

    public ValueTask<StoredBlock?> GetAsync(BlockId block) => chain.Store.GetAsync(block.Hash, cancellationToken);

    public Task<IReadOnlyList<StoredBlock>> ReadAsync(BlockRange range) =>
        payloads.ReadAsync(chain, range, PageBytesMax, cancellationToken);
}
