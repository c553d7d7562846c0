using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>The eth, net and web3 methods that can be served from stored blocks (execution-apis).</summary>
internal sealed class EthMethods(
    IGrainFactory grains, HeadsReportCache heads, LatestBlocks latest, BlockResolver blocks, RecentTransactions transactions,
    DepositReceipts deposits, StateMethods states, ReceiptMethods receipts, FilterMethods filters, FeeMethods fees,
    SenderCache senders, GatewaySettings settings, TimeProvider time)
{
    private readonly PerChainCache<RangeReport[]> _open = new(
        chainId => ReadOpenAsync(grains, chainId, settings.RpcLimits.ReportsMax), time);

    /// <summary>OpSync's client version string.</summary>
    public static string Version { get; } = $"opsync/v{typeof(EthMethods).Assembly.GetName().Version?.ToString(3)}";

    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        switch (call.Method)
        {
            case "eth_blockNumber":
                BlockId head = await latest.FindAsync(call.Chain.ChainId)
                    ?? throw RpcException.Server("header not found: no block of this chain is stored yet");
                call.Result.WriteQuantityValue(head.Number);
                return true;
            case "eth_getBlockByNumber" or "eth_getBlockByHash":
                await WriteBlockAsync(call);
                return true;
            case "eth_getBlockTransactionCountByNumber" or "eth_getBlockTransactionCountByHash":
                await blocks.WriteAsync(call, await NameAsync(call), WriteCount);
                return true;
            case "eth_getUncleCountByBlockNumber" or "eth_getUncleCountByBlockHash":
                await blocks.WriteAsync(call, await NameAsync(call), WriteNone);
                return true;
            case "eth_getTransactionByBlockNumberAndIndex" or "eth_getTransactionByBlockHashAndIndex":
                if (!call.TryGetQuantity(1, out ulong index))
                    throw RpcException.InvalidParameters("parameter 1 must be a transaction index in hex (0x...)");
                await WriteOneAsync(call, await NameAsync(call), index);
                return true;
            case "eth_getTransactionByHash":
                if (await transactions.FindAsync(call, call.GetHash(0)) is not { } found) call.Result.WriteNullValue();
                else await WriteOneAsync(call, BlockSelector.Known(found.Block.Block), (ulong)found.Index);
                return true;
            case "eth_syncing":
                await WriteSyncingAsync(call);
                return true;
            case "eth_getBlockReceipts" or "eth_getTransactionReceipt" or "eth_getLogs":
                await receipts.HandleAsync(call);
                return true;
            case "eth_newBlockFilter" or "eth_newFilter" or "eth_newPendingTransactionFilter" or "eth_getFilterChanges"
                or "eth_getFilterLogs" or "eth_uninstallFilter":
                await filters.HandleAsync(call);
                return true;
            case "eth_gasPrice" or "eth_maxPriorityFeePerGas" or "eth_feeHistory" or "eth_blobBaseFee":
                await fees.HandleAsync(call);
                return true;
            default:
                return await states.TryHandleAsync(call);
        }
    }

    /// <summary>Parses parameter 0 as a block hash for by-hash methods, otherwise as a height or tag.</summary>
    private async Task<BlockSelector?> NameAsync(RpcCall call) =>
        call.Method.Contains("Hash", StringComparison.Ordinal)
            ? BlockSelector.Of(call.GetHash(0))
            : await blocks.SelectAsync(call, call[0]);

    private static void WriteCount(Utf8JsonWriter result, ExecutionPayloadView payload) =>
        result.WriteQuantityValue((ulong)payload.Transactions.Count);

    /// <summary>No OP Stack block has uncles.</summary>
    private static void WriteNone(Utf8JsonWriter result, ExecutionPayloadView payload) => result.WriteQuantityValue(0);

    /// <summary>Writes the transaction at an index, or null if the index is out of range.</summary>
    private Task WriteOneAsync(RpcCall call, BlockSelector? block, ulong index) =>
        deposits.WriteAsync(call, block, (int)Math.Min(index, int.MaxValue), (result, payload, known) =>
        {
            if (index >= (ulong)payload.Transactions.Count) result.WriteNullValue();
            else BlockJson.WriteTransaction(result, payload, (int)index, known, senders.Of(payload));
        });

    private async Task WriteBlockAsync(RpcCall call)
    {
        if (call[1].ValueKind is not (JsonValueKind.True or JsonValueKind.False or JsonValueKind.Undefined))
            throw RpcException.InvalidParameters("parameter 1 must be true (full transactions) or false (hashes)");
        BlockSelector? block = await NameAsync(call);
        if (call[1].ValueKind == JsonValueKind.True) await deposits.WriteAsync(call, block, null, WriteFull);
        else await blocks.WriteAsync(call, block, static (result, payload) => BlockJson.WriteWithHashes(result, payload));

        void WriteFull(Utf8JsonWriter result, ExecutionPayloadView payload, Receipt[]? known)
        {
            if (!BlockJson.TryWriteFull(result, payload, call.BytesMax, known, senders.Of(payload)))
                throw new RpcException(RpcError.TooLarge);
        }
    }

    private static async Task<RangeReport[]> ReadOpenAsync(IGrainFactory grains, ulong chainId, int countMax)
    {
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        RangeReport[] ranges = await Task.WhenAll(
            chain.RangeIds.Take(countMax).Select(id => grains.GetRange(chainId, id).GetReport()));
        return [.. ranges.Where(static r => r.State == RangeState.Running)];
    }

    /// <summary>
    /// Writes the sync progress toward the highest known block, or false if that block is stored. Backfill of old blocks is
    /// ignored, because proxies route no traffic to a syncing node.
    /// </summary>
    private async Task WriteSyncingAsync(RpcCall call)
    {
        HeadsReport? report = await heads.FindAsync(call.Chain.ChainId);
        if (report is { State: FollowState.Behind, Unsafe: { } tip })
        {
            ulong from = report.From ?? call.Chain.Spec.Genesis.Number;
            ulong stored = report.Stored?.Number ?? from;
            if (stored < tip.Id.Number) WriteProgress(call.Result, from, stored, tip.Id.Number);
            else call.Result.WriteBooleanValue(false);
            return;
        }

        RangeReport[] open = report is { State: FollowState.CaughtUp or FollowState.Live }
            ? [] : await _open.GetAsync(call.Chain.ChainId);
        ulong? head = open.Length == 0 ? null : (await grains.GetReader(call.Chain.ChainId).GetHead())?.Number;
        RangeReport[] above = [.. open.Where(r => head is null || r.Last > head)];
        if (above.Length == 0)
        {
            call.Result.WriteBooleanValue(false);
        }
        else
        {
            WriteProgress(
                call.Result,
                above.Min(static r => r.First), head ?? above.Min(static r => r.First), above.Max(static r => r.Last));
        }
    }

    private static void WriteProgress(Utf8JsonWriter result, ulong starting, ulong current, ulong highest)
    {
        result.WriteStartObject();
        result.WriteQuantity("startingBlock"u8, starting);
        result.WriteQuantity("currentBlock"u8, current);
        result.WriteQuantity("highestBlock"u8, highest);
        result.WriteEndObject();
    }
}
