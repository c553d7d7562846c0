using System.Buffers;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Grains;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Receipts;

/// <summary>
/// Provides the receipts of stored blocks. Each block's receipts are fetched from a client once and then stored.
/// </summary>
/// <remarks>
/// <code>
/// cache ──► store ──► join an in-flight download ──► request from clients ──► store, cache
/// </code>
/// Thread-safe; one instance serves all chains of a silo.
/// </remarks>
internal sealed class ReceiptProvider(IBlockStores stores, ReceiptCache cache, ILogger<ReceiptProvider> log)
{
    /// <summary>Maximum bytes of receipts per response. Callers request the rest separately.</summary>
    public const long PageBytes = 8 << 20;

    /// <summary>
    /// Maximum number of concurrent downloads per chain. Each may hold <see cref="PageBytes"/> plus one block's receipts.
    /// </summary>
    private const int SearchesMax = 8;

    /// <summary>Clients may still be executing a block that is younger than this.</summary>
    private static readonly TimeSpan NewAge = TimeSpan.FromSeconds(30);

    /// <summary>Timeout for acquiring a download slot.</summary>
    private static readonly TimeSpan SlotTimeout = TimeSpan.FromSeconds(8);

    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, (Task<ReceiptsPage> Page, int Index)> _inFlight = [];
    private readonly Dictionary<ulong, SemaphoreSlim> _slots =
        stores.ChainIds.ToDictionary(static id => id, static _ => new SemaphoreSlim(SearchesMax));
    private bool _cannotRead;
    private bool _cannotStore;   // log once: the failure would repeat with every block

    /// <summary>Requests the receipts of blocks from clients.</summary>
    /// <param name="isNew">Whether clients may still be executing some of the blocks.</param>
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

        // An empty array marks stored receipts that did not fit in the page. Return null for them; the next call gets them.
        return new ReceiptsPage([.. lists.Select(static l => l is { Length: 0 } ? null : l)], problem);
    }

    /// <summary>
    /// Returns the canonical block that contains a transaction, among blocks with stored receipts. Reads the blocks only if
    /// several match the hash prefix; otherwise the caller verifies the match.
    /// </summary>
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

    /// <summary>Returns the cached or stored lists: null if absent, and empty if the list did not fit in the page.</summary>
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
            LogOnce(chainId, e, ref _cannotRead);   // fall back to the clients
        }

        return lists;
    }

    private List<(int Place, Task<ReceiptsPage> Page, int Index)> JoinOrStartSearch(
        ulong chainId, ReceiptsBlockRef[] blocks, byte[]?[] lists, Search search)
    {
        lock (_lock)
        {
            // A download may have completed since the cache was checked.
            for (int i = 0; i < lists.Length; i++) lists[i] ??= cache.Find(blocks[i].Block.Hash);
            int[] missing = [.. Enumerable.Range(0, lists.Length).Where(i => lists[i] is null)];
            int[] own =
                [.. missing.Where(i => !_inFlight.ContainsKey(blocks[i].Block.Hash)).DistinctBy(i => blocks[i].Block.Hash)];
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
        await Task.Yield();   // the caller holds the lock
        ReceiptsPage page = new(new byte[]?[refs.Length], "too many receipt downloads are in progress");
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

                // Callers do not wait for the store write, but the slot is held until it completes, so that lists do not pile up
                // behind a slow store.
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
        if (stores.Find(chainId) is not { Receipts: { } receiptStore } store
            || stores.ReceiptRetentionOf(chainId) is { IsNothing: true })
        {
            return;
        }

        // Old receipts are stored only for later callers, so they must not use the space that is reserved for the tip.
        if (await store.CheckCallerSpaceAsync(CancellationToken.None) is not null && !await IsNewAsync(chainId, refs)) return;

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

    /// <summary>
    /// Before Canyon, the receipts root did not cover deposit nonces. Receipts with such unverifiable nonces are not persisted.
    /// </summary>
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
                block.Wire.Span, chain.VersionAt(block.Timestamp), out ExecutionPayloadView payload, out ssz))
            {
                return null;
            }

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
        if (!isLogged) SharedLog.ReceiptsFailed(log, chainId, e);
        isLogged = true;
    }
}
