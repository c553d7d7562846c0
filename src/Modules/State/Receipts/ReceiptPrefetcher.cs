using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Receipts;

/// <summary>
/// Prefetches the receipts of new blocks by reading them, which fetches and stores them. Scans from the latest block down to the
/// last one it has seen, so that gaps and reorgs cannot hide a block.
/// </summary>
/// <param name="read">Reads receipts through the regular read path.</param>
internal sealed class ReceiptPrefetcher(IBlockStore store, Func<ReceiptsBlockRef[], Task<ReceiptsPage>> read)
{
    /// <summary>Maximum number of blocks to scan back and to record as seen. Older receipts are fetched on demand.</summary>
    public const int BehindMax = 1_024;

    /// <summary>Number of blocks whose receipts are requested together.</summary>
    private const int BatchSize = 32;

    /// <summary>Maximum number of attempts per block, with exponential backoff. The last attempt is after half an hour.</summary>
    private const int TriesMax = 12;

    private readonly Dictionary<Hash32, ulong> _seen = [];
    private readonly List<PendingBlock> _pending = [];   // ascending, except for retries
    private long _round;

    /// <summary>Fetches the missing receipts up to a block.</summary>
    /// <returns>False if some are still unavailable.</returns>
    public async Task<bool> PrefetchAsync(BlockId head)
    {
        _round++;
        foreach (ReceiptsBlockRef block in await FindNewAsync(head)) _pending.Add(new PendingBlock(block, 0, _round));
        if (_pending.Count > BehindMax) _pending.RemoveRange(0, _pending.Count - BehindMax);
        foreach (PendingBlock[] batch in _pending.Where(w => w.Round <= _round).ToArray().Chunk(BatchSize))
        {
            // A block whose receipts are unavailable does not hold up the others.
            ReceiptsPage page = await read([.. batch.Select(static w => w.Block)]);
            for (int i = 0; i < batch.Length; i++)
            {
                _pending.Remove(batch[i]);
                int tries = batch[i].Tries + 1;
                if (page.Lists[i] is null && tries < TriesMax)
                    _pending.Add(new PendingBlock(batch[i].Block, tries, _round + (1L << (tries - 1))));
            }
        }

        return _pending.Count == 0;
    }

    /// <summary>Returns the blocks above the last one seen, in ascending order.</summary>
    private async Task<IEnumerable<ReceiptsBlockRef>> FindNewAsync(BlockId head)
    {
        List<BlockId> seen = [];
        Stack<ReceiptsBlockRef> found = [];
        ulong next = head.Number;
        for (bool isNew = true; isNew && seen.Count < BehindMax;)
        {
            IReadOnlyList<StoredHeader> headers = await store.ReadHeadersAsync(
                next, TrustRank.Signed, BatchSize, CancellationToken.None);
            foreach (StoredHeader header in headers)
            {
                if (!(isNew = !_seen.ContainsKey(header.Id.Hash))) break;
                seen.Add(header.Id);
                if (HeaderLogs.TryRead(header.Rlp, out HeaderLogs logs) && logs.Root != OrderedTrie.EmptyRoot)
                    found.Push(new ReceiptsBlockRef(header.Id, logs.Root));
            }

            if (headers.Count < BatchSize || headers[^1].Id.Number == 0) break;
            next = headers[^1].Id.Number - 1;
        }

        foreach (BlockId id in seen) _seen[id.Hash] = id.Number;
        if (_seen.Count > 2 * BehindMax)
        {
            foreach ((Hash32 old, _) in _seen.OrderBy(static s => s.Value).Take(_seen.Count - BehindMax).ToArray())
                _seen.Remove(old);
        }

        return found;
    }

    /// <param name="Round">Number of the <see cref="PrefetchAsync"/> call in which the block is next requested.</param>
    private readonly record struct PendingBlock(ReceiptsBlockRef Block, int Tries, long Round);
}
