using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>Writes transactions together with their block's receipts, which are the only source of deposit nonces.</summary>
/// <remarks>
/// <code>
/// block ──► has a deposit? ──► receipts from cache, store or a client in time? ──► nonce
///                 └── no: write as is             ├── request out of time: retryable error
///                                                 └── unavailable: omit the nonce
/// </code>
/// A block is still served if all clients are unavailable or have pruned it. A read that times out continues, for the next
/// caller.
/// </remarks>
internal sealed class DepositReceipts(BlockResolver blocks, BlockLogs logs, TimeProvider time)
{
    /// <summary>Total time that the calls of one request may wait for execution clients.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Time allowed for reading stored receipts.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>Cooldown after a timeout, during which calls do not wait for the chain's clients.</summary>
    /// <remarks>It ends early if a client serves receipts in time.</remarks>
    private static readonly TimeSpan SlowClientCooldown = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<ulong, long> _slow = [];   // chain ID -> time of the last timeout

    /// <summary>Writes a block or part of it.</summary>
    /// <param name="receipts">The block's receipts, or null if unavailable.</param>
    public delegate void Writer(Utf8JsonWriter result, ExecutionPayloadView payload, Receipt[]? receipts);

    /// <summary>Writes a block or one of its transactions, or null if the block does not exist.</summary>
    /// <param name="only">Index of the single transaction to write; null for all.</param>
    public async Task WriteAsync(RpcCall call, BlockSelector? name, int? only, Writer write)
    {
        bool hasTime = call.Caller.Waited < 2 * WaitMax;
        bool isLeftOut = !hasTime && IsSlow(call.Chain.ChainId);
        ReceiptsBlockRef? missing = null;
        await blocks.WriteAsync(call, name, (result, payload) =>
        {
            Receipt[]? cached = logs.FindCached(payload.BlockHash);
            if (cached is not null || isLeftOut || !NeedsReceipt(payload, only)) write(result, payload, cached);
            else missing = BlockLogs.RefOf(payload);
        });
        if (missing is not { } blockRef) return;
        if (!hasTime) throw NoTimeLeft();

        // The block is not held in memory while waiting for a client.
        Receipt[]? receipts = await FetchAsync(call, blockRef);
        await blocks.WriteAsync(call, BlockSelector.Known(blockRef.Block), (result, payload) => write(result, payload, receipts));
    }

    private static bool NeedsReceipt(ExecutionPayloadView payload, int? only)
    {
        for (int i = only ?? 0; i < payload.Transactions.Count && i <= (only ?? i); i++)
        {
            if (payload.Transactions[i] is [(byte)TransactionType.Deposit or (byte)TransactionType.FeeCurrency, ..]) return true;
        }

        return false;
    }

    private static RpcException NoTimeLeft() => new(RpcError.TryAgain("the request timed out while fetching deposit nonces"));

    private bool IsSlow(ulong chainId) => _slow.TryGetValue(chainId, out long at) && time.GetElapsedTime(at) < SlowClientCooldown;

    private async Task<Receipt[]?> FetchAsync(RpcCall call, ReceiptsBlockRef blockRef)
    {
        long started = time.GetTimestamp();
        Task<Receipt[]?> reading = ReadAsync(call.Chain, blockRef);
        TimeSpan left = WaitMax - call.Caller.Waited;
        bool wasSlow = IsSlow(call.Chain.ChainId);
        TimeSpan timeout = left < StoreTimeout || wasSlow ? StoreTimeout : left;
        try
        {
            return await reading.WaitAsync(timeout, time, call.Caller.Aborted);
        }
        catch (TimeoutException) when (timeout < WaitMax / 2 && !wasSlow && !IsSlow(call.Chain.ChainId))
        {
            throw NoTimeLeft();
        }
        catch (TimeoutException)
        {
            // A shortened wait says nothing about the clients, and would renew the cooldown forever.
            if (timeout >= WaitMax / 2) _slow[call.Chain.ChainId] = time.GetTimestamp();
            return null;
        }
        finally
        {
            call.Caller.Waited += time.GetElapsedTime(started);
        }
    }

    private async Task<Receipt[]?> ReadAsync(GatewayChain chain, ReceiptsBlockRef blockRef)
    {
        try
        {
            long started = time.GetTimestamp();
            Receipt[]? receipts = await logs.ReadAsync(chain, blockRef);

            // A faster read may have been served from the store.
            TimeSpan elapsed = time.GetElapsedTime(started);
            if (receipts is not null && elapsed > StoreTimeout && elapsed < WaitMax / 2) _slow.TryRemove(chain.ChainId, out _);
            return receipts;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;   // the receipt methods report the error
        }
    }
}
