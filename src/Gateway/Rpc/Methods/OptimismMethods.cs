using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>The optimism namespace, in the format of current op-node versions (op-node/node/api.go).</summary>
internal sealed class OptimismMethods(HeadsReportCache heads, BlockResolver blocks)
{
    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        switch (call.Method)
        {
            case "optimism_version":
                call.Result.WriteStringValue(EthMethods.Version);
                return true;
            case "optimism_rollupConfig":
                ReadOnlyMemory<byte> config = call.Chain.RollupConfigJson ?? NetworkRollups.Write(call.Chain.Spec);
                call.Result.WriteRawValue(config.Span);
                return true;
            case "optimism_syncStatus":
                await WriteStatusAsync(call);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Returns the trusted source's sync status, with the stored head if that is newer. OpSync derives nothing, so the pending
    /// safe head is zero, as with a light op-node.
    /// </summary>
    public static SyncStatus AsServed(SyncStatus status, L2BlockRef? stored)
    {
        if (stored is { L1Origin: not null } head && head.Id.Number > status.UnsafeL2.Id.Number)
            status = status with { UnsafeL2 = head };
        return status with { PendingSafeL2 = default };
    }

    private async Task WriteStatusAsync(RpcCall call)
    {
        TrustedHeads trusted = await heads.FindSourceAsync(call.Chain.ChainId);
        if (trusted.Problem is { } problem) throw RpcException.FromSource(call, $"the sync status is unavailable: {problem}");
        if (trusted.StatusJson is not { } json)
        {
            throw RpcException.Server(
                "the trusted source of this chain is an execution client, which does not report L1 references");
        }

        using JsonDocument document = JsonDocument.Parse(json);
        if (SyncStatus.Read(document.RootElement, out SyncStatus? status) is { } fault)
            throw RpcException.Server($"the sync status is unavailable: {fault}");
        AsServed(status!, await blocks.ReadHeadAsync(call)).Write(call.Result);
    }
}
