using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>Finds transactions that are older than the recent blocks searched directly.</summary>
/// <remarks>
/// <code>
/// cache ──► blocks with stored receipts ──► recent blocks ──► block reported by an execution client
/// </code>
/// The result is verified against the stored block. Thread-safe. Wallets poll for pending transactions, so clients are not
/// queried for the same hash again within <see cref="RetryAfter"/>. Requests for random hashes consume at most
/// <see cref="LookupsPerSecond"/> of the operator's quota.
/// </remarks>
internal sealed class OldTransactions(IGrainFactory grains, BlockResolver blocks, TimeProvider time)
{
    private const int KnownMax = 4_096;

    /// <summary>Rate limit for transaction lookups at execution clients, across all callers.</summary>
    private const double LookupsPerSecond = 5;

    /// <summary>Burst size of the rate limit, enough for a long batch of old transactions.</summary>
    private const int LookupBurst = 1_000;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>Timeout for searching stored receipts, which are only the fast path.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a block is assumed to remain canonical, since a batch looks up each transaction twice.</summary>
    private static readonly TimeSpan CanonicalCacheDuration = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private double _tokens = LookupBurst;
    private long _refilledAt = time.GetTimestamp();

    // The location is null for a transaction that was not found.
    private readonly Dictionary<(ulong ChainId, Hash32 Transaction), (long At, TransactionLocation? Place)> _known = [];

    /// <summary>
    /// Finds a transaction's block and index in the cache or the stored receipts. Returns null if it is in neither.
    /// </summary>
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

    /// <summary>
    /// Finds a transaction by querying execution clients. Returns null if none knows it or its block is not stored.
    /// </summary>
    public async Task<TransactionLocation?> FindRemoteAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (FindCached(chainId, transaction) is { Place: null }) return null;
        if (!TryTake()) throw new RpcException(RpcError.Busy("transactions are looked for that are not stored here"));
        Hash32? reported = await grains.GetReceipts(chainId).Locate(transaction);
        TransactionLocation? found =
            reported is { } hash ? await FindInBlockAsync(call, BlockSelector.Of(hash), transaction) : null;
        if (found is null) Cache(chainId, transaction, null);
        return found;
    }

    /// <summary>Searches for a transaction in the block that is reported to contain it.</summary>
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
            return null;   // older silos store no receipts, and a slow store must not delay lookups of new transactions
        }
    }
}
