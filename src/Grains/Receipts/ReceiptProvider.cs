using System.Buffers;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Receipts;

/// <summary>Gives the receipts of stored blocks. Those of a block are fetched once: what a client gives is kept.</summary>
/// <remarks>
/// <code>
/// memory ──► store ──► somebody asks clients for them already: wait for that ──► ask clients ──► store, memory
/// </code>
/// Thread-safe; one for all chains of a silo.
/// </remarks>
public sealed class ReceiptProvider(IBlockStores stores, ReceiptCache cache, ILogger<ReceiptProvider> log) : IDisposable
{
    /// <summary>Bytes of receipts in one answer. Whoever wants more asks again.</summary>
    public const long PageBytes = 8 << 20;

    /// <summary>Searches under way for one chain: each may hold <see cref="PageBytes"/>, and a block more.</summary>
    private const int SearchesMax = 8;

    /// <summary>Clients may still be executing a block that is younger than this.</summary>
    private static readonly TimeSpan NewAge = TimeSpan.FromSeconds(30);

    /// <summary>Longest wait for a place among the searches.</summary>
    private static readonly TimeSpan SlotTimeout = TimeSpan.FromSeconds(8);

    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, (Task<ReceiptsPage> Page, int Index)> _inFlight = [];
    private readonly Dictionary<ulong, SemaphoreSlim> _slots =
        stores.ChainIds.ToDictionary(static id => id, static _ => new SemaphoreSlim(SearchesMax));
    private bool _cannotRead, _cannotStore;   // said once: the next block is a moment away

    /// <summary>Asks clients for the receipts of blocks.</summary>
    /// <param name="isNew">Whether clients may still be executing some of them.</param>
    public delegate Task<ReceiptsPage> Search(ReceiptsBlockRef[] blocks, bool isNew);

    /// <summary>Reads the receipts of blocks, up to <see cref="PageBytes"/>.</summary>
    public async Task<ReceiptsPage> ReadAsync(ulong chainId, ReceiptsBlockRef[] blocks, Search search)
    {
        byte[]?[] lists = await FindAsync(chainId, blocks);
        string problem = "";
        foreach ((int i, Task<ReceiptsPage> page, int index) in JoinOrStartSearch(chainId, blocks, lists, search))
        {
            ReceiptsPage found = await page;
            lists[i] = found.Lists[index];
            if (lists[i] is null) problem = found.Problem;
        }

        // What is there and had no room has no bytes, and is not given: it comes with the next call.
        return new ReceiptsPage([.. lists.Select(static l => l is { Length: 0 } ? null : l)], problem);
    }

    /// <summary>The canonical block that has a transaction, among those whose receipts are kept. Only where several begin
    /// alike are they read: whoever asks looks into the block by himself.</summary>
    public async Task<Hash32?> LocateAsync(ulong chainId, Hash32 transaction)
    {
        if (stores.Find(chainId) is not { Receipts: { } receiptStore } store) return null;
        List<BlockId> canonical = [];
        foreach (BlockId id in await receiptStore.FindAsync(transaction, CancellationToken.None))
        {
            CanonicalEntry? entry = await store.GetCanonicalAsync(id.Number, CancellationToken.None);
            if (entry is { Rank: >= TrustRank.Signed } canonicalEntry && canonicalEntry.Hash == id.Hash) canonical.Add(id);
        }

        if (canonical is [var only]) return only.Hash;
        foreach (BlockId id in canonical)
        {
            if ((await ReadTransactionsAsync(store, id))?.Contains(transaction) == true) return id.Hash;
        }

        return null;
    }

    public void Dispose()
    {
        foreach (SemaphoreSlim refs in _slots.Values) refs.Dispose();
    }

    /// <summary>What is here: null where nothing is, and no bytes where there was no room.</summary>
    private async Task<byte[]?[]> FindAsync(ulong chainId, ReceiptsBlockRef[] blocks)
    {
        byte[]?[] lists = [.. blocks.Select(b => cache.Find(b.Block.Hash))];
        int[] missing = [.. Enumerable.Range(0, lists.Length).Where(i => lists[i] is null)];
        if (missing.Length == 0 || stores.Find(chainId)?.Receipts is not { } receiptStore) return lists;
        try
        {
            IReadOnlyList<byte[]?> found = await receiptStore.ReadAsync(
                [.. missing.Select(i => blocks[i].Block)], PageBytes, CancellationToken.None);
            for (int i = 0; i < missing.Length; i++) lists[missing[i]] = found[i];
            _cannotRead = false;
        }
        catch (Exception e)
        {
            LogOnce(chainId, e, ref _cannotRead);   // clients may give them
        }

        return lists;
    }

    private List<(int Place, Task<ReceiptsPage> Page, int Index)> JoinOrStartSearch(
        ulong chainId, ReceiptsBlockRef[] blocks, byte[]?[] lists, Search search)
    {
        lock (_lock)
        {
            // A search may have ended since they were looked for.
            for (int i = 0; i < lists.Length; i++) lists[i] ??= cache.Find(blocks[i].Block.Hash);
            int[] missing = [.. Enumerable.Range(0, lists.Length).Where(i => lists[i] is null)];
            int[] own = [.. missing.Where(i => !_inFlight.ContainsKey(blocks[i].Block.Hash)).DistinctBy(i => blocks[i].Block.Hash)];
            if (own.Length > 0)
            {
                ReceiptsBlockRef[] refs = [.. own.Select(i => blocks[i])];
                TaskCompletionSource<ReceiptsPage> page = new(TaskCreationOptions.RunContinuationsAsynchronously);
                for (int i = 0; i < refs.Length; i++) _inFlight[refs[i].Block.Hash] = (page.Task, i);
                _ = SearchAsync(chainId, refs, search, page);
            }

            return [.. missing.Select(i => (i, _inFlight[blocks[i].Block.Hash].Page, _inFlight[blocks[i].Block.Hash].Index))];
        }
    }

    private async Task SearchAsync(
        ulong chainId, ReceiptsBlockRef[] refs, Search search, TaskCompletionSource<ReceiptsPage> result)
    {
        await Task.Yield();   // whoever begins it holds the lock
        ReceiptsPage page = new(new byte[]?[refs.Length], "more receipts are asked for than are fetched at a time");
        try
        {
            SemaphoreSlim gate = _slots[chainId];
            if (!await gate.WaitAsync(SlotTimeout)) return;
            try
            {
                page = await search(refs, await IsNewAsync(chainId, refs));
                for (int i = 0; i < refs.Length; i++)
                {
                    if (page.Lists[i] is { } list) cache.Add(refs[i].Block.Hash, list);
                }

                // Nobody waits for the store. But the place is held until then: else lists would pile up before a slow one.
                End(refs, page, result);
                await StoreAsync(chainId, refs, page.Lists);
                _cannotStore = false;
            }
            finally
            {
                gate.Release();
            }
        }
        catch (Exception e)
        {
            LogOnce(chainId, e, ref _cannotStore);
        }
        finally
        {
            if (!result.Task.IsCompleted) End(refs, page, result);
        }
    }

    private void End(ReceiptsBlockRef[] refs, ReceiptsPage page, TaskCompletionSource<ReceiptsPage> result)
    {
        lock (_lock)
        {
            foreach (ReceiptsBlockRef blockRef in refs) _inFlight.Remove(blockRef.Block.Hash);
        }

        result.SetResult(page);
    }

    private async Task<bool> IsNewAsync(ulong chainId, ReceiptsBlockRef[] refs)
    {
        if (stores.Find(chainId) is not { } store || stores.SpecOf(chainId) is not { } chain) return false;
        BlockId? head = await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None);
        return head is { } top && Array.Exists(refs, p => p.Block.Number + chain.BlocksIn(NewAge, top.Number) > top.Number);
    }

    private async Task StoreAsync(ulong chainId, ReceiptsBlockRef[] refs, byte[]?[] lists)
    {
        if (stores.Find(chainId) is not { Receipts: { } receiptStore } store || stores.ReceiptRetentionOf(chainId) is { IsNothing: true }) return;
        List<StoredReceipts> items = [];
        for (int i = 0; i < refs.Length; i++)
        {
            if (lists[i] is not { } list || !ProvesNonces(list)) continue;
            BlockId block = refs[i].Block;
            if (await ReadTransactionsAsync(store, block) is { } transactions)
                items.Add(new StoredReceipts(block, list, transactions));
        }

        BlockId? head = await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None);
        if (items.Count > 0) await receiptStore.AppendAsync(items, head?.Number ?? 0, CancellationToken.None);
    }

    /// <summary>Before Canyon, the root of a block did not cover the nonces of its deposits. What a client says of them is not
    /// kept for good.</summary>
    private static bool ProvesNonces(byte[] list) => !ReceiptList.TryRead(list, out Receipt[]? receipts)
        || !Array.Exists(receipts, static r => r is { DepositNonce: not null, DepositVersion: null });

    /// <summary>The hashes of a block's transactions; null if it is not stored.</summary>
    private async Task<Hash32[]?> ReadTransactionsAsync(IBlockStore store, BlockId id) =>
        await store.GetAsync(id.Hash, CancellationToken.None) is { } block
            ? HashTransactions(stores.SpecOf(store.ChainId)!, block) : null;

    private static Hash32[]? HashTransactions(ChainSpec chain, StoredBlock block)
    {
        byte[] ssz = [];
        try
        {
            if (!PayloadResponse.TryUnpack(
                block.Wire.Span, chain.VersionAt(block.Timestamp), out ExecutionPayloadView payload, out ssz)) return null;
            Hash32[] hashes = new Hash32[payload.Transactions.Count];
            for (int i = 0; i < hashes.Length; i++) hashes[i] = Keccak256.Hash(payload.Transactions[i]);
            return hashes;
        }
        finally
        {
            if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        }
    }

    private void LogOnce(ulong chainId, Exception e, ref bool isLogged)
    {
        if (!isLogged) Log.ReceiptsFailed(log, chainId, e);
        isLogged = true;
    }
}
