using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Receipts;

/// <summary>Reads the receipts of new blocks, which has them fetched and kept: from the newest block down to the last one that it
/// has, so that neither a gap nor a reorganisation hides any.</summary>
/// <param name="read">Reads receipts as any reader does.</param>
internal sealed class ReceiptPrefetcher(IBlockStore store, Func<ReceiptsBlockRef[], Task<ReceiptsPage>> read)
{
    /// <summary>Blocks that it goes back at most, and remembers to have. Older ones are fetched when somebody wants
    /// them.</summary>
    public const int BehindMax = 1_024;

    /// <summary>Blocks whose receipts are asked for at once.</summary>
    private const int BatchSize = 32;

    /// <summary>Times that a block is asked for, with pauses that double. The last one comes after half an hour.</summary>
    private const int TriesMax = 12;

    private readonly Dictionary<Hash32, ulong> _seen = [];
    private readonly List<Wish> _pending = [];   // ascending, but for those that were not met at once
    private long _round;

    /// <summary>Has the receipts fetched that are missing up to a block.</summary>
    /// <returns>False if some could not be had yet.</returns>
    public async Task<bool> PrefetchAsync(BlockId head)
    {
        _round++;
        foreach (ReceiptsBlockRef block in await FindNewAsync(head)) _pending.Add(new Wish(block, 0, _round));
        if (_pending.Count > BehindMax) _pending.RemoveRange(0, _pending.Count - BehindMax);
        foreach (Wish[] batch in _pending.Where(w => w.Round <= _round).ToArray().Chunk(BatchSize))
        {
            // One that nobody has keeps no other from being fetched.
            ReceiptsPage page = await read([.. batch.Select(static w => w.Block)]);
            for (int i = 0; i < batch.Length; i++)
            {
                _pending.Remove(batch[i]);
                int tries = batch[i].Tries + 1;
                if (page.Lists[i] is null && tries < TriesMax)
                    _pending.Add(new Wish(batch[i].Block, tries, _round + (1L << (tries - 1))));
            }
        }

        return _pending.Count == 0;
    }

    /// <summary>The blocks above the last one that it has seen, ascending.</summary>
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

    /// <param name="Round">The call of <see cref="PrefetchAsync"/> with which it is asked for next.</param>
    private readonly record struct Wish(ReceiptsBlockRef Block, int Tries, long Round);
}
