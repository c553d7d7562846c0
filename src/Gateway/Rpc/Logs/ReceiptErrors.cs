using OpSync.Contracts.Heads;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Maps the reason for missing receipts to a JSON-RPC error, which is retryable unless it is permanent.</summary>
internal sealed class ReceiptErrors(HeadsReportCache heads)
{
    /// <summary>Returns the error for the first block without receipts in a page.</summary>
    public async Task<RpcError> ExplainAsync(GatewayChain chain, ulong number, ReceiptsPage page)
    {
        string problem = page.Problem.Length > 0 ? page.Problem : "they are still being downloaded";
        string text = $"the receipts of block {number} are not available: {problem}";
        if (page.Fault == ReceiptsFault.TooLarge) return RpcError.TooLarge with { Message = text };
        if (page.Fault != ReceiptsFault.Denied || await MayBeReorgedAsync(chain, number)) return RpcError.TryAgain(text);
        return RpcError.PrunedHistory($"{text}. Add an archive node or provider to chains[].endpoints, or set nodes[].rpc");
    }

    /// <summary>Clients also deny the receipts of a block that is about to be reorged out.</summary>
    private async Task<bool> MayBeReorgedAsync(GatewayChain chain, ulong number)
    {
        HeadsReport? report = await heads.FindAsync(chain.ChainId);
        return !(report?.State == FollowState.Off || report?.Finalized?.Id.Number >= number);
    }
}
