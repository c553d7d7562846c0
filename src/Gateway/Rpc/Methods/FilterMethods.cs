using System.Text.Json;
using OpSync.Gateway.Rpc.Filters;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary><c>eth_newFilter</c>, <c>eth_newBlockFilter</c> and their family, with the errors of execution clients.</summary>
internal sealed class FilterMethods(FilterRegistry filters, BlockLogs logs, LogSearch search)
{
    public async Task HandleAsync(RpcCall call)
    {
        switch (call.Method)
        {
            case "eth_newBlockFilter":
                call.Result.WriteStringValue(await filters.AddAsync(call));
                break;
            case "eth_newFilter":
                LogTail tail = new(call.Chain, LogFilter.Read(call[0]), logs);
                call.Result.WriteStringValue(await filters.AddAsync(call, tail));
                break;
            case "eth_newPendingTransactionFilter":
                throw RpcException.NotOffered("pending transactions are not supported: OpSync has no transaction pool");
            case "eth_uninstallFilter":
                call.Result.WriteBooleanValue(filters.Remove(call.Chain.ChainId, IdOf(call)));
                break;
            case "eth_getFilterLogs":
                await search.WriteAsync(
                    call, Find(call) is { IsOfLogs: true } open ? open.Query : throw FilterRegistry.NotFound());
                break;
            default:
                await Find(call).WriteChangesAsync(call);
                break;
        }
    }

    private static string IdOf(RpcCall call) => call[0].ValueKind == JsonValueKind.String
        ? call[0].GetString()! : throw RpcException.InvalidParameters("parameter 0 must be a filter ID");

    private Filter Find(RpcCall call) => filters.Find(call.Chain.ChainId, IdOf(call)) ?? throw FilterRegistry.NotFound();
}
