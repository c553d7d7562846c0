using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>Writes transactions with the receipts of their block: only these have the nonces of deposits.</summary>
/// <remarks>
/// <code>
/// block ──► a deposit in it? ──► receipts in memory, in the store, or from a client in time? ──► nonce
///                   └── no: as it is                              ├── the request had no time left: try again
///                                                                 └── nobody gives them: nonce 0
/// </code>
/// A block is worth having while all clients are away, or have pruned it. A read that took too long goes on, for the next caller.
/// </remarks>
internal sealed class DepositReceipts(BlockResolver blocks, BlockLogs logs, TimeProvider time)
{
    /// <summary>Time for all calls of a request together to wait for clients.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Time for a store to give what it has.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>For so long nobody waits for a client again where it took too long.</summary>
    private static readonly TimeSpan SlowClientCooldown = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<ulong, long> _slow = [];   // chain -> when it took too long

    /// <summary>How something of a block is written.</summary>
    /// <param name="receipts">Null where they are not known.</param>
    public delegate void Writer(Utf8JsonWriter result, ExecutionPayloadView payload, Receipt[]? receipts);

    /// <summary>Writes something of a block, or null where there is none.</summary>
    /// <param name="only">Place of the only transaction that is written; null for all.</param>
    public async Task WriteAsync(RpcCall call, BlockSelector? name, int? only, Writer write)
    {
        bool hasTime = call.Caller.Waited < 2 * WaitMax, isLeftOut = !hasTime && IsSlow(call.Chain.ChainId);
        ReceiptsBlockRef? missing = null;
        await blocks.WriteAsync(call, name, (result, payload) =>
        {
            Receipt[]? cached = logs.FindCached(payload.BlockHash);
            if (cached is not null || isLeftOut || !NeedsReceipt(payload, only)) write(result, payload, cached);
            else missing = BlockLogs.RefOf(payload);
        });
        if (missing is not { } blockRef) return;
        if (!hasTime) throw NoTimeLeft();

        // Nobody holds the block while a client is asked.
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

    private static RpcException NoTimeLeft() => new(RpcError.TryAgain("the request has no time left for the nonces of deposits"));

    private bool IsSlow(ulong chainId) => _slow.TryGetValue(chainId, out long at) && time.GetElapsedTime(at) < SlowClientCooldown;

    private async Task<Receipt[]?> FetchAsync(RpcCall call, ReceiptsBlockRef blockRef)
    {
        long started = time.GetTimestamp();
        Task<Receipt[]?> reading = ReadAsync(call.Chain, blockRef);
        TimeSpan left = WaitMax - call.Caller.Waited;
        TimeSpan timeout = left < StoreTimeout || IsSlow(call.Chain.ChainId) ? StoreTimeout : left;
        try
        {
            return await reading.WaitAsync(timeout, time, call.Caller.Aborted);
        }
        catch (TimeoutException) when (timeout < WaitMax / 2 && !IsSlow(call.Chain.ChainId))
        {
            throw NoTimeLeft();
        }
        catch (TimeoutException)
        {
            _slow[call.Chain.ChainId] = time.GetTimestamp();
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
            return await logs.ReadAsync(chain, blockRef);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;   // whoever asks for the receipts themselves hears why
        }
    }
}
