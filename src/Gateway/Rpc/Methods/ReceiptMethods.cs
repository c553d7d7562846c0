using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>The eth methods for receipts and logs, compatible with op-geth.</summary>
internal sealed class ReceiptMethods(
    BlockResolver blocks, RecentTransactions transactions, BlockLogs logs, LogSearch search, SenderCache senders)
{
    public Task HandleAsync(RpcCall call) => call.Method switch
    {
        "eth_getBlockReceipts" => WriteOfBlockAsync(call),
        "eth_getTransactionReceipt" => WriteOfTransactionAsync(call),
        _ => search.WriteAsync(call, call[0]),
    };

    /// <summary>Parses a block given by height, tag or hash, or by an EIP-1898 object.</summary>
    private async Task<BlockSelector?> SelectBlockAsync(RpcCall call)
    {
        (JsonElement height, Hash32? hash, _) = StateResolver.Read(call[0], 0);
        return hash is { } named ? BlockSelector.Of(named) : await blocks.SelectAsync(call, height);
    }

    /// <summary>Writes all receipts of a block, or null if the block does not exist.</summary>
    private async Task WriteOfBlockAsync(RpcCall call)
    {
        (bool isFound, ReceiptsBlockRef blockRef) =
            await SelectBlockAsync(call) is { } block ? await blocks.InspectAsync(call, block, BlockLogs.RefOf) : default;
        if (isFound) await WriteAsync(call, blockRef, null);
        else call.Result.WriteNullValue();
    }

    private async Task WriteOfTransactionAsync(RpcCall call)
    {
        if (await transactions.FindAsync(call, call.GetHash(0)) is { } found) await WriteAsync(call, found.Block, found.Index);
        else call.Result.WriteNullValue();
    }

    /// <summary>Writes one or all receipts of a block. The block is not held in memory while waiting for clients.</summary>
    private async Task WriteAsync(RpcCall call, ReceiptsBlockRef blockRef, int? only)
    {
        using IDisposable reading = await logs.EnterAsync(call) ?? throw LogSearch.Busy();
        (Receipt[]?[] receipts, RpcError? error) = await logs.ReadAsync(call.Chain, [blockRef]);
        Receipt[] found = receipts[0] ?? throw new RpcException(error!);
        await blocks.WriteAsync(
            call, BlockSelector.Known(blockRef.Block),
            (result, payload) => ReceiptJson.Write(result, payload, call.Chain.Spec, found, only, senders.Of(payload)),
            isQuick: only is not null);
    }
}
