using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>Finds transactions that are too old to be looked for in the newest blocks.</summary>
/// <remarks>
/// <code>
/// found lately ──► blocks whose receipts are stored ──► the newest blocks ──► a client says in which block it is
///                                                       RecentTransactions
/// </code>
/// The stored block proves it. Thread-safe. Wallets ask again and again for a transaction that no block has yet, so clients are
/// not asked for the same one within <see cref="RetryAfter"/>. Somebody who makes hashes up costs an operator's quota no more
/// than <see cref="LookupsPerSecond"/>.
/// </remarks>
internal sealed class OldTransactions(IGrainFactory grains, BlockResolver blocks, TimeProvider time)
{
    private const int KnownMax = 4_096;

    /// <summary>Transactions that clients are asked for in a second, for all callers together.</summary>
    private const double LookupsPerSecond = 5;

    /// <summary>As many at once: a long batch of old ones.</summary>
    private const int LookupBurst = 1_000;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>The stored receipts are only the quickest way to find it.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    /// <summary>A block that was canonical so lately is not looked at again: a batch looks for each transaction twice.</summary>
    private static readonly TimeSpan CanonicalCacheDuration = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private double _tokens = LookupBurst;
    private long _refilledAt = time.GetTimestamp();

    // Null for one that nobody knew.
    private readonly Dictionary<(ulong ChainId, Hash32 Transaction), (long At, TransactionLocation? Place)> _known = [];

    /// <summary>The block that has a transaction, and its place there, where it was found lately or the receipts of that block
    /// are stored; else null.</summary>
    public async Task<TransactionLocation?> FindStoredAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (FindCached(chainId, transaction) is { Place: { } location } last)
        {
            bool isCanonical = time.GetElapsedTime(last.At) < CanonicalCacheDuration;
            if (!isCanonical && (isCanonical = await grains.GetReader(chainId).GetRank(location.Block.Block) is not null))
                Cache(chainId, transaction, last.Place);
            if (isCanonical) return location;
        }

        return await LocateStoredAsync(grains.GetReceipts(chainId), transaction) is { } hash
            ? await FindInBlockAsync(call, BlockSelector.Known(hash), transaction) : null;
    }

    /// <summary>The same, as clients say. Null where nobody knows it, or its block is not stored.</summary>
    public async Task<TransactionLocation?> FindRemoteAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (FindCached(chainId, transaction) is { Place: null }) return null;
        if (!TryTake()) throw new RpcException(RpcError.Busy("transactions are looked for that are not stored here"));
        Hash32? reported = await grains.GetReceipts(chainId).Locate(transaction);
        TransactionLocation? found = reported is { } hash ? await FindInBlockAsync(call, BlockSelector.Of(hash), transaction) : null;
        if (found is null) Cache(chainId, transaction, null);
        return found;
    }

    /// <summary>Looks for a transaction in the block that is said to have it.</summary>
    private async Task<TransactionLocation?> FindInBlockAsync(RpcCall call, BlockSelector name, Hash32 transaction)
    {
        (_, TransactionLocation? location) = await blocks.InspectAsync(call, name, payload =>
        {
            int index = payload.Transactions.Count - 1;
            while (index >= 0 && Keccak256.Hash(payload.Transactions[index]) != transaction) index--;
            return index < 0 ? (TransactionLocation?)null : new TransactionLocation(BlockLogs.RefOf(payload), index);
        }, isQuick: true);
        if (location is not null) Cache(call.Chain.ChainId, transaction, location);
        return location;
    }

    private (long At, TransactionLocation? Place)? FindCached(ulong chainId, Hash32 transaction)
    {
        lock (_lock)
        {
            return _known.TryGetValue((chainId, transaction), out var last) && time.GetElapsedTime(last.At) < RetryAfter
                ? last : null;
        }
    }

    private void Cache(ulong chainId, Hash32 transaction, TransactionLocation? location)
    {
        lock (_lock)
        {
            if (_known.Count >= KnownMax) _known.Clear();
            _known[(chainId, transaction)] = (time.GetTimestamp(), location);
        }
    }

    private bool TryTake()
    {
        lock (_lock)
        {
            _tokens = Math.Min(LookupBurst, _tokens + (time.GetElapsedTime(_refilledAt).TotalSeconds * LookupsPerSecond));
            _refilledAt = time.GetTimestamp();
            if (_tokens < 1) return false;
            _tokens--;
            return true;
        }
    }

    private async Task<Hash32?> LocateStoredAsync(IReceiptReaderGrain reader, Hash32 transaction)
    {
        try
        {
            return await reader.LocateStored(transaction).WaitAsync(StoreTimeout, time);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return null;   // a silo of an older version keeps none, and a slow store must not hold up new transactions
        }
    }
}
