using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>
/// The blocks of one chain as a <see cref="HeadReconciler"/> sees them. Ranks are given and taken by whoever keeps the anchors
/// of the chain, too.
/// </summary>
public abstract class HeadStore(IBlockStore store, ChainSpec chain) : IHeadStore
{
    /// <summary>Blocks of one commit. Nearly always there are far fewer.</summary>
    private const int PageLength = 65_536;

    /// <summary>Headers that are read at a time: half a megabyte.</summary>
    private const int HeadersMax = 1_024;

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after) =>
        store.ReadChangesAsync(after, CancellationToken.None);

    public ValueTask<IReadOnlyList<BlockRun>> ReadRunsAsync(ulong first, TrustRank rankMin = TrustRank.Signed) =>
        store.GetIslandsAsync(new BlockRange(first, long.MaxValue), rankMin, CancellationToken.None);

    public async ValueTask<BlockId?> FindBelowAsync(BlockId block, ulong lowest, TrustRank rankMin)
    {
        IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(
            new BlockRange(lowest, block.Number), rankMin, CancellationToken.None).ConfigureAwait(false);
        return runs is [.., var run] && new BlockId(run.Range.Last, run.LastHash) == block
            ? new BlockId(run.Range.First - 1, run.FirstParentHash) : null;
    }

    public async ValueTask<KnownBlock?> FindAsync(BlockId block) =>
        await store.GetAsync(block.Hash, CancellationToken.None).ConfigureAwait(false) is { } stored ? Read(stored) : null;

    public async ValueTask<IReadOnlyList<(BlockId Block, Hash32 Parent)>> ReadNonCanonicalAsync(BlockId block, ulong lowest)
    {
        IReadOnlyList<BlockRun> read = await store.GetIslandsAsync(
            new BlockRange(lowest, block.Number), TrustRank.Signed, CancellationToken.None).ConfigureAwait(false);
        ulong first = read is [.., var run] ? Math.Min(run.Range.Last + 1, block.Number) : lowest;
        int count = (int)Math.Min(HeadersMax, block.Number - first + 1);
        List<(BlockId Block, Hash32 Parent)> page = [];
        foreach (StoredHeader header in await store.ReadHeadersAsync(
            block.Number, TrustRank.None, count, CancellationToken.None).ConfigureAwait(false))
        {
            if (header.Id.Hash != (page is [.., var above] ? above.Parent : block.Hash)) break;
            page.Add((header.Id, header.ParentHash));
        }

        if (page.Count > 0) return page;
        return await store.GetAsync(block.Hash, CancellationToken.None).ConfigureAwait(false) is { } stored
            ? [(block, stored.ParentHash)] : [];
    }

    public virtual async ValueTask<CanonicalEntry?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks)
    {
        // From the bottom up: after a crash in between, what is done hangs together, and the next look does the rest.
        foreach (BlockId[] page in blocks.Chunk(PageLength))
        {
            if (await store.SetCanonicalAsync(page, TrustRank.Signed, CancellationToken.None).ConfigureAwait(false)) continue;
            ulong first = page[0].Number - Math.Min(1, page[0].Number);
            IReadOnlyList<BlockRun> higher = await store.GetIslandsAsync(
                new BlockRange(first, page[^1].Number + 1), TrustRank.Configured, CancellationToken.None).ConfigureAwait(false);
            return higher is [var run, ..]
                ? await store.GetCanonicalAsync(run.Range.First, CancellationToken.None).ConfigureAwait(false) ?? default
                : default(CanonicalEntry);
        }

        return null;
    }

    public abstract ValueTask LowerAsync(BlockRange heights, TrustRank rankMax);

    public abstract ValueTask RaiseAsync(Anchor anchor);

    private KnownBlock Read(StoredBlock stored)
    {
        byte[] ssz = [];
        try
        {
            PayloadVersion version = chain.VersionAt(stored.Timestamp);
            if (PayloadResponse.TryUnpack(stored.Wire.Span, version, out ExecutionPayloadView payload, out ssz)
                && L2BlockRef.TryRead(payload, chain, out L2BlockRef block))
                return new KnownBlock(block, HasOnlyDeposits(payload.Transactions));
        }
        finally
        {
            if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        }

        return new KnownBlock(new L2BlockRef(stored.Id, stored.ParentHash, stored.Timestamp, null, 0), HasOnlyDeposits: false);
    }

    private static bool HasOnlyDeposits(TransactionList transactions)
    {
        for (int i = 0; i < transactions.Count; i++)
        {
            if (transactions[i] is not [L1Attributes.DepositType, ..]) return false;
        }

        return true;
    }
}
