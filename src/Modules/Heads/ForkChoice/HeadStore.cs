using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Transactions;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>
/// The blocks of one chain, for a <see cref="HeadReconciler"/>. Subclasses route rank changes to the owner of the anchors.
/// </summary>
internal abstract class HeadStore(IBlockStore store, ChainSpec chain) : IHeadStore
{
    /// <summary>Maximum number of blocks per commit.</summary>
    private const int PageLength = 65_536;

    /// <summary>Maximum number of headers per read: half a megabyte.</summary>
    private const int HeadersMax = 1_024;

    /// <summary>The predeploy that a transaction's access list must name to execute a message from another chain.</summary>
    private static readonly Address CrossL2Inbox = new(Convert.FromHexString("4200000000000000000000000000000000000022"));

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after) =>
        store.ReadChangesAsync(after, CancellationToken.None);

    public ValueTask<IReadOnlyList<BlockRun>> ReadRunsAsync(ulong first, TrustRank rankMin = TrustRank.Signed) =>
        store.GetRunsAsync(new BlockRange(first, long.MaxValue), rankMin, CancellationToken.None);

    public async ValueTask<BlockId?> FindBelowAsync(BlockId block, ulong lowest, TrustRank rankMin)
    {
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
            new BlockRange(lowest, block.Number), rankMin, CancellationToken.None).ConfigureAwait(false);
        return runs is [.., var run] && new BlockId(run.Range.Last, run.LastHash) == block
            ? new BlockId(run.Range.First - 1, run.FirstParentHash) : null;
    }

    public async ValueTask<KnownBlock?> FindAsync(BlockId block) =>
        await store.GetAsync(block.Hash, CancellationToken.None).ConfigureAwait(false) is { } stored ? Read(stored) : null;

    public async ValueTask<IReadOnlyList<(BlockId Block, Hash32 Parent)>> ReadNonCanonicalAsync(BlockId block, ulong lowest)
    {
        IReadOnlyList<BlockRun> read = await store.GetRunsAsync(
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
        // Bottom-up, so that after a crash the committed part is contiguous and the next pass completes it.
        foreach (BlockId[] page in blocks.Chunk(PageLength))
        {
            if (await store.SetCanonicalAsync(page, TrustRank.Signed, CancellationToken.None).ConfigureAwait(false)) continue;
            ulong first = page[0].Number - Math.Min(1, page[0].Number);
            IReadOnlyList<BlockRun> higher = await store.GetRunsAsync(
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
            {
                return new KnownBlock(block, ContentOf(payload.Transactions));
            }
        }
        finally
        {
            if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        }

        return new KnownBlock(new L2BlockRef(stored.Id, stored.ParentHash, stored.Timestamp, null, 0), BlockContent.Transactions);
    }

    private static BlockContent ContentOf(TransactionList transactions)
    {
        BlockContent content = BlockContent.Deposits;
        for (int i = 0; i < transactions.Count && content != BlockContent.ExecutingMessage; i++)
        {
            if (transactions[i] is [L1Attributes.DepositType, ..]) continue;
            content = HasExecutingMessage(transactions[i]) ? BlockContent.ExecutingMessage : BlockContent.Transactions;
        }

        return content;
    }

    internal static bool HasExecutingMessage(ReadOnlySpan<byte> encoded)
    {
        if (!TransactionView.TryRead(encoded, out TransactionView transaction)) return false;
        for (AccessListReader entries = transaction.AccessList; entries.TryReadEntry(out Address address);)
        {
            if (address == CrossL2Inbox) return true;
        }

        return false;
    }
}
