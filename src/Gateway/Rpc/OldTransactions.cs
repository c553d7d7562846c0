using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>Finds transactions that are older than the recent blocks searched directly.</summary>
/// <remarks>
/// <code>
/// cache ──► blocks with stored receipts ──► recent blocks ──► block reported by an RPC endpoint
/// </code>
/// The result is verified against the stored block. Thread-safe. Wallets poll for pending transactions, so endpoints are not
/// queried for an absent hash again within <see cref="RetryAfter"/>. Requests for random hashes consume at most
/// <see cref="LookupsPerSecond"/> of the operator's quota.
/// </remarks>
internal sealed class OldTransactions(IGrainFactory grains, BlockResolver blocks, TimeProvider time)
{
    private const int KnownMax = 4_096;

    /// <summary>Rate limit for transaction lookups at RPC endpoints, across all callers.</summary>
    private const double LookupsPerSecond = 5;

    /// <summary>Burst size of the rate limit, enough for a long batch of old transactions.</summary>
    private const int LookupBurst = 1_000;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>Timeout for searching stored receipts, which are only the fast path.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private double _tokens = LookupBurst;
    private long _refilledAt = time.GetTimestamp();

    // Each entry has either a location, or the head of a chain that does not contain the transaction.
    private readonly Dictionary<(ulong ChainId, Hash32 Transaction), Entry> _known = [];

    /// <summary>Searches the cache and the stored receipts. Absent means that the transaction is in neither.</summary>
    public async Task<LookupResult<TransactionLocation>> FindStoredAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (FindCached(chainId, transaction).Location is { } cached
            && await grains.GetReader(chainId).GetRank(cached.Block.Block) is not null)
        {
            return LookupResult.Found(cached);
        }

        Hash32? block;
        try
        {
            block = await grains.GetReceipts(chainId).LocateStored(transaction).WaitAsync(StoreTimeout, time);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Recent blocks or an endpoint may still have it.
            return LookupResult.Unavailable<TransactionLocation>("the stored receipts could not be searched");
        }

        return block is { } hash && await FindInBlockAsync(call, BlockSelector.Known(hash), transaction) is { } location
            ? LookupResult.Found(location) : LookupResult.Absent<TransactionLocation>();
    }

    /// <summary>Queries the RPC endpoints, and verifies their response against the stored block.</summary>
    public async Task<LookupResult<TransactionLocation>> FindRemoteAsync(RpcCall call, Hash32 transaction)
    {
        if (!TryTake()) throw new RpcException(RpcError.Busy("lookups of old transactions"));
        LocateResult reported = await grains.GetReceipts(call.Chain.ChainId).Locate(transaction);
        if (reported is { Block: null, Problem: null }) return LookupResult.Absent<TransactionLocation>();
        if (reported.Block is not { } hash) return LookupResult.Unavailable<TransactionLocation>(reported.Problem!);
        if (await FindInBlockAsync(call, BlockSelector.Of(hash), transaction) is { } found) return LookupResult.Found(found);
        string hint = await blocks.FindStreamHintAsync(call, hash);
        return LookupResult.Unavailable<TransactionLocation>(
            reported.Problem ?? $"an RPC endpoint reports it in block {hash}, which no stored block confirms{hint}");
    }

    /// <summary>Records that a transaction is neither in a block nor in its ancestors.</summary>
    public void CacheAbsence(ulong chainId, Hash32 transaction, BlockId head) => Cache(chainId, transaction, null, head);

    /// <summary>Returns the block that was recently passed to <see cref="CacheAbsence"/>, or null.</summary>
    public BlockId? FindAbsence(ulong chainId, Hash32 transaction) => FindCached(chainId, transaction).AbsentUpTo;

    /// <summary>Searches for a transaction in the block that is reported to contain it.</summary>
    private async Task<TransactionLocation?> FindInBlockAsync(RpcCall call, BlockSelector name, Hash32 transaction)
    {
        (_, TransactionLocation? location) = await blocks.InspectAsync(call, name, payload =>
        {
            int index = payload.Transactions.Count - 1;
            while (index >= 0 && Keccak256.Hash(payload.Transactions[index]) != transaction) index--;
            return index < 0 ? (TransactionLocation?)null : new TransactionLocation(BlockLogs.RefOf(payload), index);
        }, isQuick: true);
        if (location is not null) Cache(call.Chain.ChainId, transaction, location, null);
        return location;
    }

    private Entry FindCached(ulong chainId, Hash32 transaction)
    {
        lock (_lock)
        {
            return _known.TryGetValue((chainId, transaction), out Entry last) && time.GetElapsedTime(last.At) < RetryAfter
                ? last : default;
        }
    }

    private void Cache(ulong chainId, Hash32 transaction, TransactionLocation? location, BlockId? absentUpTo)
    {
        lock (_lock)
        {
            if (_known.Count >= KnownMax) _known.Clear();
            _known[(chainId, transaction)] = new Entry(time.GetTimestamp(), location, absentUpTo);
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

    private readonly record struct Entry(long At, TransactionLocation? Location, BlockId? AbsentUpTo);
}
