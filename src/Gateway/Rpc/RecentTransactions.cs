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

    /// <summary>Null where no stored block is known to have it.</summary>
    public async Task<TransactionLocation?> FindAsync(RpcCall call, Hash32 transaction)
    {
        // Try the most likely source first: scanning recent blocks is slow, and clients are rate limited.
        TransactionLocation? found = _chains[call.Chain.ChainId].Contains(transaction)
            ? await FindRecentAsync(call, transaction) ?? await older.FindStoredAsync(call, transaction)
            : await older.FindStoredAsync(call, transaction) ?? await FindRecentAsync(call, transaction);
        return found ?? await older.FindRemoteAsync(call, transaction);
    }

    private async Task<TransactionLocation?> FindRecentAsync(RpcCall call, Hash32 transaction)
    {
        BlockTransactionsCache cache = _chains[call.Chain.ChainId];
        BlockId? next = await latest.FindAsync(call.Chain.ChainId);
        int seen = 0;
        for (int depth = 0;
            next is { } id && depth < settings.RpcLimits.RecentBlocksMax && seen < settings.RpcLimits.RecentTransactionsMax;
            depth++)
        {
            BlockTransactions? block = cache.Find(id.Hash);
            bool isNew = block is null;
            block ??= await blocks.ReadTransactionsAsync(call, id, cache);
            if (block is null) return null;

            // Another call may have read the block meanwhile.
            if ((isNew || cache.Contains(transaction)) && Array.IndexOf(block.Transactions, transaction) is >= 0 and int index)
                return new TransactionLocation(new ReceiptsBlockRef(block.Block, block.ReceiptsRoot), index);
            seen += block.Transactions.Length;
            next = id.Number == 0 ? null : new BlockId(id.Number - 1, block.ParentHash);
        }

        return null;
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
