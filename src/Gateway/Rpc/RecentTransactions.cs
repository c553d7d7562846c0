using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Finds transactions by hash by scanning recent stored blocks, latest first. Stores have no transaction index.
/// </summary>
/// <remarks>Thread-safe. Each block's hashes are cached, so polling for a transaction reads each new block only once.</remarks>
internal sealed class RecentTransactions(
    LatestBlocks latest, BlockResolver blocks, OldTransactions older, GatewaySettings settings)
{
    private readonly Dictionary<ulong, BlockTransactionsCache> _chains =
        settings.Chains.ToDictionary(c => c.ChainId, _ =>
            new BlockTransactionsCache(2 * settings.RpcLimits.RecentBlocksMax, 2 * settings.RpcLimits.RecentTransactionsMax));

    /// <summary>Returns a transaction's location, or null if the canonical chain does not contain it.</summary>
    /// <exception cref="RpcException">It is unknown whether the chain contains the transaction.</exception>
    public async Task<TransactionLocation?> FindAsync(RpcCall call, Hash32 transaction)
    {
        // A location from this request needs no second check. It is used once, so that a retry after a reorg searches again.
        if (call.Caller.Located is { } located && located.TryRemove(transaction, out TransactionLocation ahead)) return ahead;

        // Try the most likely source first: scanning recent blocks is slow, and endpoints are rate limited.
        bool isRecent = _chains[call.Chain.ChainId].Contains(transaction);
        LookupResult<TransactionLocation> stored = isRecent ? default : await older.FindStoredAsync(call, transaction);
        if (stored.Value is { } indexed) return indexed;
        BlockId? head = await latest.FindAsync(call.Chain.ChainId);
        (LookupResult<TransactionLocation> found, string? gap) = await FindRecentAsync(call, transaction, head);
        if (found.Problem is null) return found.Value;
        if (isRecent && (stored = await older.FindStoredAsync(call, transaction)).Value is { } old) return old;
        found = await older.FindRemoteAsync(call, transaction);
        if (found.Value is { } reported) return reported;
        if ((found.Problem ?? stored.Problem ?? gap) is { } problem)
            throw new RpcException(RpcError.TryAgain($"the lookup of transaction {transaction} failed: {problem}"));
        if (head is { } searched) older.CacheAbsence(call.Chain.ChainId, transaction, searched);
        return null;
    }

    /// <summary>Scans down from the head. Absence is proven on reaching a block up to which it was proven earlier.</summary>
    /// <returns>The result, and a description of the gap if the scan ended at a block that is yet to be stored.</returns>
    private async Task<(LookupResult<TransactionLocation> Result, string? Gap)> FindRecentAsync(
        RpcCall call, Hash32 transaction, BlockId? next)
    {
        LookupResult<TransactionLocation> unscanned =
            LookupResult.Unavailable<TransactionLocation>("older blocks were not scanned");
        BlockTransactionsCache cache = _chains[call.Chain.ChainId];
        BlockId? absentUpTo = older.FindAbsence(call.Chain.ChainId, transaction);
        int seen = 0;
        for (int depth = 0;
            next is { } id && depth < settings.RpcLimits.RecentBlocksMax && seen < settings.RpcLimits.RecentTransactionsMax;
            depth++)
        {
            if (id == absentUpTo) return (LookupResult.Absent<TransactionLocation>(), null);
            BlockTransactions? block = cache.Find(id.Hash);
            bool isNew = block is null;
            block ??= await blocks.ReadTransactionsAsync(call, id, cache);
            if (block is null)
            {
                bool isGap = id.Number > call.Chain.Spec.Genesis.Number
                    && (await blocks.NotStoredAsync(call, id.Number)).Error.Code != RpcError.Pruned(id.Number).Code;
                return (unscanned, isGap ? $"block {id.Number} is not stored yet" : null);
            }

            // Another call may have read the block meanwhile.
            if ((isNew || cache.Contains(transaction)) && Array.IndexOf(block.Transactions, transaction) is >= 0 and int index)
            {
                TransactionLocation location = new(new ReceiptsBlockRef(block.Block, block.ReceiptsRoot), index);
                return (LookupResult.Found(location), null);
            }

            seen += block.Transactions.Length;
            next = id.Number == 0 ? null : new BlockId(id.Number - 1, block.ParentHash);
        }

        return (unscanned, null);
    }
}

/// <summary>A transaction's block and index.</summary>
internal readonly record struct TransactionLocation(ReceiptsBlockRef Block, int Index);

/// <summary>The hashes of a block's transactions.</summary>
internal sealed record BlockTransactions(BlockId Block, Hash32 ParentHash, Hash32 ReceiptsRoot, Hash32[] Transactions);

/// <summary>Caches the transaction hashes of recently read blocks, evicting the lowest block first.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="transactionsMax">Maximum total transactions. A single block may exceed it.</param>
internal sealed class BlockTransactionsCache(int blocksMax, int transactionsMax)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, BlockTransactions> _blocks = [];
    // Transaction -> number of blocks containing it; more than 1 after a reorg.
    private readonly Dictionary<Hash32, int> _referenceCounts = [];
    private int _transactions;

    public BlockTransactions? Find(Hash32 block)
    {
        lock (_lock) return _blocks.GetValueOrDefault(block);
    }

    /// <summary>True if any cached block contains the transaction.</summary>
    public bool Contains(Hash32 transaction)
    {
        lock (_lock) return _referenceCounts.ContainsKey(transaction);
    }

    public void Add(BlockTransactions block)
    {
        lock (_lock)
        {
            if (!_blocks.TryAdd(block.Block.Hash, block)) return;
            _transactions += block.Transactions.Length;
            foreach (Hash32 transaction in block.Transactions)
                CollectionsMarshal.GetValueRefOrAddDefault(_referenceCounts, transaction, out _)++;
            while (_blocks.Count > 1 && (_blocks.Count > blocksMax || _transactions > transactionsMax))
            {
                BlockTransactions lowest = _blocks.Values.MinBy(static b => b.Block.Number)!;
                _blocks.Remove(lowest.Block.Hash);
                _transactions -= lowest.Transactions.Length;
                foreach (Hash32 transaction in lowest.Transactions)
                {
                    if (--CollectionsMarshal.GetValueRefOrAddDefault(_referenceCounts, transaction, out _) == 0)
                        _referenceCounts.Remove(transaction);
                }
            }
        }
    }
}
