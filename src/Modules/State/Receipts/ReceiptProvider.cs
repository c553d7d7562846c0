using System.Buffers;
using Microsoft.Extensions.Logging;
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
    /// <summary>Maximum bytes of receipts per response, unless its first list is larger. Callers request the rest.</summary>
    public const int PageBytes = 8 << 20;

    /// <summary>
    /// A stream's download may exceed the stream's limit by this factor. The cache keeps the excess for its next call, so that an
    /// estimate that was a little too low wastes no calls to the data source.
    /// </summary>
    private const int DownloadFactor = 4;

    private const int DownloadBytesMin = 1 << 20;

    /// <summary>While more than this waits for the store, a download of old blocks ends only when they are stored.</summary>
    private const long UnstoredBytesTarget = 8 << 20;

    /// <summary>Receipts beyond this are not stored. They are downloaded again if they are needed.</summary>
    private const long UnstoredBytesMax = 32 << 20;

    /// <summary>Clients may still be executing a block that is younger than this.</summary>
    private static readonly TimeSpan NewAge = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, (Task<ReceiptsPage> Page, int Index)> _inFlight = [];
    private long _unstoredBytes;
    private bool _cannotRead;
    private bool _cannotStore;   // log once: the failure would repeat with every block

    /// <summary>Requests the receipts of blocks from clients.</summary>
    public delegate Task<ReceiptsPage> Search(WantedReceipts wanted);

    /// <summary>Reads the receipts of blocks, up to <see cref="PageBytes"/>.</summary>
    /// <param name="stream">The request, if the receipts are for a stream. Its limit applies to the first list too.</param>
    public async Task<ReceiptsPage> ReadAsync(
        ulong chainId, ReceiptsBlockRef[] blocks, Search search, StreamReceiptsRequest? stream = null)
    {
        int limit = stream is { BytesMax: > 0 } ? stream.BytesMax : int.MaxValue;
        byte[]?[] lists = await FindAsync(chainId, blocks, Math.Min(limit, PageBytes));
        int end = CountFitting(lists, limit);
        (int Place, ReceiptsPage Page, int Index)? missing = null;
        if (lists.Take(end).Contains(null))
        {
            int bytesMax = (int)Math.Clamp((long)DownloadFactor * limit, DownloadBytesMin, PageBytes);
            Reader reader = new(chainId, await FindHeadAsync(chainId), stream, bytesMax, search);
            foreach ((int place, Task<ReceiptsPage> page, int index) in JoinOrStartDownloads(reader, blocks[..end], lists))
            {
                ReceiptsPage found = await page;
                lists[place] = found.Lists[index];
                if (lists[place] is null) missing ??= (place, found, index);
            }

            end = CountFitting(lists, limit);
        }

        int nextBytes = lists.ElementAtOrDefault(end)?.Length ?? 0;
        lists.AsSpan(end).Clear();
        return missing is { } first && first.Place < end
            ? new ReceiptsPage(lists, first.Page.Problem, FaultAt(first.Page, first.Index))
            : new ReceiptsPage(lists) { NextBytes = nextBytes };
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
    private async Task<byte[]?[]> FindAsync(ulong chainId, ReceiptsBlockRef[] blocks, int bytesMax)
    {
        byte[]?[] lists = [.. blocks.Select(b => cache.Find(b.Block.Hash))];
        int[] missing = [.. Enumerable.Range(0, lists.Length).Where(i => lists[i] is null)];
        if (missing.Length == 0 || stores.Find(chainId)?.Receipts is not { } receiptStore) return lists;
        try
        {
            IReadOnlyList<byte[]?> found = await receiptStore.ReadAsync(
                [.. missing.Select(i => blocks[i].Block)], bytesMax, CancellationToken.None);
            for (int i = 0; i < missing.Length; i++) lists[missing[i]] = found[i];
            _cannotRead = false;
        }
        catch (Exception e)
        {
            LogOnce(chainId, e, ref _cannotRead);   // fall back to the clients
        }

        return lists;
    }

    /// <summary>Returns the number of leading blocks whose lists fit in one page, and in a limit.</summary>
    private static int CountFitting(byte[]?[] lists, int limit)
    {
        long bytes = 0;
        for (int i = 0; i < lists.Length; i++)
        {
            if (lists[i] is not { } list) continue;
            if (list is [] || bytes + list.Length > limit || (bytes > 0 && bytes + list.Length > PageBytes)) return i;
            bytes += list.Length;
        }

        return lists.Length;
    }

    /// <summary>A download proves a permanent fault only for its first missing block, possibly another reader's.</summary>
    private static ReceiptsFault FaultAt(ReceiptsPage page, int index) =>
        page.Fault is ReceiptsFault.Denied or ReceiptsFault.TooLarge && page.Lists.Take(index).Contains(null)
            ? ReceiptsFault.Unavailable
            : page.Fault;

    private async Task<ulong?> FindHeadAsync(ulong chainId)
    {
        if (stores.Find(chainId) is not { } store) return null;
        try
        {
            return (await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None))?.Number;
        }
        catch (Exception e)
        {
            LogOnce(chainId, e, ref _cannotRead);   // the clients can still serve the receipts
            return null;
        }
    }

    private List<(int Place, Task<ReceiptsPage> Page, int Index)> JoinOrStartDownloads(
        Reader reader, ReceiptsBlockRef[] blocks, byte[]?[] lists)
    {
        lock (_lock)
        {
            // A download may have completed since the cache was checked.
            for (int i = 0; i < blocks.Length; i++) lists[i] ??= cache.Find(blocks[i].Block.Hash);
            int[] missing = [.. Enumerable.Range(0, blocks.Length).Where(i => lists[i] is null)];
            IEnumerable<ReceiptsBlockRef> own = missing.Select(i => blocks[i])
                .Where(b => !_inFlight.ContainsKey(b.Block.Hash)).DistinctBy(static b => b.Block.Hash);

            // New blocks are downloaded separately, so that the tip never waits for a reader's backlog.
            foreach (IEnumerable<ReceiptsBlockRef> group in own.ToLookup(b => IsNew(reader, b)))
            {
                ReceiptsBlockRef[] refs = [.. group];
                TaskCompletionSource<ReceiptsPage> page = new(TaskCreationOptions.RunContinuationsAsynchronously);
                for (int i = 0; i < refs.Length; i++) _inFlight[refs[i].Block.Hash] = (page.Task, i);
                _ = DownloadAsync(reader, refs, page);
            }

            return [.. missing.Select(i => (i, _inFlight[blocks[i].Block.Hash].Page, _inFlight[blocks[i].Block.Hash].Index))];
        }
    }

    private async Task DownloadAsync(Reader reader, ReceiptsBlockRef[] refs, TaskCompletionSource<ReceiptsPage> result)
    {
        await Task.Yield();   // the caller holds the lock
        ReceiptsPage page = new(
            new byte[]?[refs.Length], "the download failed; see the OpSync log for the cause", ReceiptsFault.Unavailable);
        long bytes = 0;
        try
        {
            WantedReceipts wanted = new(refs, IsNew(reader, refs[0]), reader.Stream, reader.BytesMax);
            page = await reader.Search(wanted);
            for (int i = 0; i < refs.Length; i++)
            {
                if (page.Lists[i] is { } list) cache.Add(refs[i].Block.Hash, list);
            }

            bytes = page.Lists.Sum(static list => list?.Length ?? 0L);
            long unstored = Interlocked.Add(ref _unstoredBytes, bytes);
            if (bytes == 0 || unstored > UnstoredBytesMax) return;
            if (wanted.IsNew || unstored <= UnstoredBytesTarget) End(refs, page, result);
            await StoreAsync(reader, wanted, page.Lists);
            _cannotStore = false;
        }
        catch (Exception e)
        {
            LogOnce(reader.ChainId, e, ref _cannotStore);
        }
        finally
        {
            Interlocked.Add(ref _unstoredBytes, -bytes);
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

    private bool IsNew(Reader reader, ReceiptsBlockRef block) =>
        reader.Head is { } head && block.Block.Number + stores.SpecOf(reader.ChainId)!.BlocksIn(NewAge, head) > head;

    private async Task StoreAsync(Reader reader, WantedReceipts download, byte[]?[] lists)
    {
        RetentionPolicy? retention = stores.ReceiptRetentionOf(reader.ChainId);
        if (stores.Find(reader.ChainId) is not { Receipts: { } receiptStore } store || retention is { IsNothing: true }) return;
        ulong lowest = FindLowestToStore(reader, retention);
        int[] places = [.. Enumerable.Range(0, lists.Length).Where(i => download.Blocks[i].Block.Number >= lowest)];
        if (places is []) return;

        // Old receipts are stored only for later callers, so they must not use the space that is reserved for the tip.
        if (!download.IsNew && await store.CheckCallerSpaceAsync(CancellationToken.None) is not null) return;
        if (!download.IsNew && await IsOverQuotaAsync(reader, receiptStore, retention, download.Blocks[places[0]].Block)) return;

        List<StoredReceipts> items = [];
        foreach (int i in places)
        {
            if (lists[i] is not { } list || !ProvesNonces(list)) continue;
            BlockId block = download.Blocks[i].Block;
            if (await ReadTransactionsAsync(store, block) is { } transactions)
                items.Add(new StoredReceipts(block, list, transactions));
        }

        if (items.Count > 0) await receiptStore.AppendAsync(items, reader.Head ?? 0, CancellationToken.None);
    }

    /// <summary>Returns true if a block is older than the receipts' retention, and enough such receipts are cached.</summary>
    private async Task<bool> IsOverQuotaAsync(Reader reader, IReceiptStore receipts, RetentionPolicy? retention, BlockId block)
    {
        if (stores.CallerQuotaOf(reader.ChainId) is not { } quota || retention is not { } policy) return false;
        if (reader.Head is not { } head) return false;   // receipts without a head expire at the next pruning pass
        ulong retained = policy.FindEnd(stores.SpecOf(reader.ChainId)!, 0, 0, head, needed: null);
        if (block.Number >= retained) return false;
        long all = await receipts.SizeFromAsync(0, CancellationToken.None);
        return all - await receipts.SizeFromAsync(retained, CancellationToken.None) >= CallerQuotaRules.ReceiptBytesOf(quota);
    }

    /// <summary>
    /// Receipts expire by the height at which they were fetched, so a stream over a year would keep them all on disk for a day.
    /// A stream therefore stores only those of the blocks that the retention covers.
    /// </summary>
    private ulong FindLowestToStore(Reader reader, RetentionPolicy? retention)
    {
        if (reader.Stream is null || retention is not { } policy) return 0;
        if (reader.Head is not { } head) return ulong.MaxValue;
        return policy.FindEnd(stores.SpecOf(reader.ChainId)!, 0, 0, head, needed: null);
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

            return payload.Transactions.ComputeHashes();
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

    /// <summary>The context of one read, which its downloads inherit.</summary>
    /// <param name="Head">Height of the chain's stored head; null if there is none.</param>
    /// <param name="BytesMax">The limit of each download.</param>
    private sealed record Reader(ulong ChainId, ulong? Head, StreamReceiptsRequest? Stream, int BytesMax, Search Search);
}
