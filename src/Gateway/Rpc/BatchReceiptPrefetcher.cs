using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Prefetches in bulk the receipts that the next calls of a batch need. Fetching them one by one would make a long batch on old
/// blocks time out.
/// </summary>
internal sealed class BatchReceiptPrefetcher(RecentTransactions transactions, BlockResolver blocks, BlockLogs logs)
{
    /// <summary>Number of calls to prefetch for.</summary>
    public const int CallsMax = 64;

    /// <summary>Maximum concurrent transaction lookups, each of which may wait for a provider.</summary>
    private const int ConcurrencyMax = 16;

    /// <param name="first">Index of the next call in the batch.</param>
    public async Task ReadAsync(GatewayChain chain, JsonElement batch, int first, RpcCaller caller)
    {
        await using Utf8JsonWriter nullWriter = new(Stream.Null);
        RpcCall[] calls =
        [
            .. batch.EnumerateArray().Skip(first).Take(CallsMax).Where(NeedsReceipts).Select(
                c =>
                    new RpcCall(chain, c.GetProperty("method"u8).GetString()!, c.GetProperty("params"u8), nullWriter, 0, caller)),
        ];
        if (calls.Length < 2) return;
        caller.Located = new();
        try
        {
            // Run the first lookup alone, so that the others find the recent blocks in the cache.
            ReceiptsBlockRef?[] blockRefs = new ReceiptsBlockRef?[calls.Length];
            blockRefs[0] = await FindAsync(calls[0]);
            await Parallel.ForAsync(
                1, calls.Length,
                new ParallelOptions { MaxDegreeOfParallelism = ConcurrencyMax, CancellationToken = caller.Aborted },
                async (i, _) => blockRefs[i] = await FindAsync(calls[i]));
            await logs.ReadAheadAsync(chain, blockRefs.OfType<ReceiptsBlockRef>().Distinct());
        }
        catch (Exception e) when (!caller.Aborted.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // Each call reports its own error when it runs.
        }
    }

    private static bool NeedsReceipts(JsonElement request) =>
        request.ValueKind == JsonValueKind.Object
        && request.TryGetProperty("method"u8, out JsonElement method) && method.ValueKind == JsonValueKind.String
        && request.TryGetProperty("params"u8, out JsonElement parameters) && parameters.ValueKind == JsonValueKind.Array
        && method.GetString() switch
        {
            "eth_getTransactionReceipt" or "eth_getTransactionByHash" or "eth_getBlockReceipts" => true,
            "eth_getBlockByNumber" or "eth_getBlockByHash" =>
                parameters.GetArrayLength() == 2 && parameters[1].ValueKind == JsonValueKind.True,
            _ => false,
        };

    private async Task<ReceiptsBlockRef?> FindAsync(RpcCall call)
    {
        try
        {
            return await LocateAsync(call);
        }
        catch (RpcException)
        {
            return null;   // the receipts of the other calls are still worth reading
        }
    }

    private async Task<ReceiptsBlockRef?> LocateAsync(RpcCall call)
    {
        bool isHash = call.TryGetHash(0, out Hash32 hash);
        if (call.Method.StartsWith("eth_getTransaction", StringComparison.Ordinal))
        {
            if (!isHash || await transactions.FindAsync(call, hash) is not { } found) return null;
            call.Caller.Located![hash] = found;

            // Few transactions need their receipt to be returned, so only locate them.
            return call.Method == "eth_getTransactionReceipt" ? found.Block : null;
        }

        ulong number = 0;
        if (!isHash && !call.TryGetQuantity(0, out number)) return null;   // a tag refers to a single block; nothing to batch
        BlockSelector block = isHash ? BlockSelector.Of(hash) : new BlockSelector(number);
        (bool isFound, ReceiptsBlockRef blockRef) = await blocks.InspectAsync(call, block, BlockLogs.RefOf);
        return isFound ? blockRef : null;
    }
}
