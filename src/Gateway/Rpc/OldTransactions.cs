using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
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
/// not asked for the same one within <see cref="AskAgainAfter"/>. Somebody who makes hashes up costs an operator's quota no more
/// than <see cref="AskedPerSecond"/>.
/// </remarks>
internal sealed class OldTransactions(IGrainFactory grains, NamedBlocks blocks, TimeProvider time)
{
    private const int KnownMax = 4_096;

    /// <summary>Transactions that clients are asked for in a second, for all callers together.</summary>
    private const double AskedPerSecond = 5;

    /// <summary>As many at once: a long batch of old ones.</summary>
    private const int AskedAtOnce = 1_000;

    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(30);

    /// <summary>The stored receipts are only the quickest way to find it.</summary>
    private static readonly TimeSpan StoredTime = TimeSpan.FromSeconds(1);

    /// <summary>A block that was canonical so lately is not looked at again: a batch looks for each transaction twice.</summary>
    private static readonly TimeSpan StandsFor = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private double _mayAsk = AskedAtOnce;
    private long _countedAt = time.GetTimestamp();

    // Null for one that nobody knew.
    private readonly Dictionary<(ulong ChainId, Hash32 Transaction), (long At, TransactionPlace? Place)> _known = [];

    /// <summary>The block that has a transaction, and its place there, where it was found lately or the receipts of that block
    /// are stored; else null.</summary>
    public async Task<TransactionPlace?> FindStoredAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (Recall(chainId, transaction) is { Place: { } place } last)
        {
            bool stands = time.GetElapsedTime(last.At) < StandsFor;
            if (!stands && (stands = await grains.GetReader(chainId).GetRank(place.Block.Block) is not null))
                Remember(chainId, transaction, last.Place);
            if (stands) return place;
        }

        return await LocateStoredAsync(grains.GetReceipts(chainId), transaction) is { } hash
            ? await LookAsync(call, BlockName.Again(hash), transaction) : null;
    }

    /// <summary>The same, as clients say. Null where nobody knows it, or its block is not stored.</summary>
    public async Task<TransactionPlace?> AskAsync(RpcCall call, Hash32 transaction)
    {
        ulong chainId = call.Chain.ChainId;
        if (Recall(chainId, transaction) is { Place: null }) return null;
        if (!TryTake()) throw new RpcException(RpcError.Busy("transactions are looked for that are not stored here"));
        Hash32? told = await grains.GetReceipts(chainId).Locate(transaction);
        TransactionPlace? found = told is { } hash ? await LookAsync(call, BlockName.Of(hash), transaction) : null;
        if (found is null) Remember(chainId, transaction, null);
        return found;
    }

    /// <summary>Looks for a transaction in the block that is said to have it.</summary>
    private async Task<TransactionPlace?> LookAsync(RpcCall call, BlockName name, Hash32 transaction)
    {
        (_, TransactionPlace? place) = await blocks.LookAsync(call, name, payload =>
        {
            int index = payload.Transactions.Count - 1;
            while (index >= 0 && Keccak256.Hash(payload.Transactions[index]) != transaction) index--;
            return index < 0 ? (TransactionPlace?)null : new TransactionPlace(BlockLogs.PlaceOf(payload), index);
        }, isQuick: true);
        if (place is not null) Remember(call.Chain.ChainId, transaction, place);
        return place;
    }

    private (long At, TransactionPlace? Place)? Recall(ulong chainId, Hash32 transaction)
    {
        lock (_lock)
        {
            return _known.TryGetValue((chainId, transaction), out var last) && time.GetElapsedTime(last.At) < AskAgainAfter
                ? last : null;
        }
    }

    private void Remember(ulong chainId, Hash32 transaction, TransactionPlace? place)
    {
        lock (_lock)
        {
            if (_known.Count >= KnownMax) _known.Clear();
            _known[(chainId, transaction)] = (time.GetTimestamp(), place);
        }
    }

    private bool TryTake()
    {
        lock (_lock)
        {
            _mayAsk = Math.Min(AskedAtOnce, _mayAsk + (time.GetElapsedTime(_countedAt).TotalSeconds * AskedPerSecond));
            _countedAt = time.GetTimestamp();
            if (_mayAsk < 1) return false;
            _mayAsk--;
            return true;
        }
    }

    private async Task<Hash32?> LocateStoredAsync(IReceiptReaderGrain reader, Hash32 transaction)
    {
        try
        {
            return await reader.LocateStored(transaction).WaitAsync(StoredTime, time);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return null;   // a silo of an older version keeps none, and a slow store must not hold up new transactions
        }
    }
}
