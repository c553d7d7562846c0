namespace OpSync.Gateway.Problems;

/// <summary>Names the stream that returns a block which another route does not serve.</summary>
/// <remarks>
/// A stream stores the blocks that it fetches with a caller's trust rank, so the other routes treat them as missing.
/// </remarks>
internal static class StreamHint
{
    /// <summary>Returns the path and query of a stream.</summary>
    /// <param name="to">The last height; null to follow the chain.</param>
    public static string PathOf(GatewayChain chain, ulong from, ulong? to) =>
        $"/v1/chains/{chain.Name}/stream?from={from}{(to < long.MaxValue ? $"&to={to}" : "")}";

    /// <summary>Returns the end of a JSON-RPC error message; empty if no stream has the data that the method returns.</summary>
    public static string ForMethod(GatewayChain chain, string method, ulong number)
    {
        string? include = method switch
        {
            "eth_getLogs" or "eth_getFilterLogs" => "logs",
            "eth_getBlockReceipts" or "eth_getTransactionReceipt" => "receipts",
            "eth_getBlockByNumber" or "eth_getBlockTransactionCountByNumber" or "eth_getTransactionByBlockNumberAndIndex"
                or "eth_getTransactionByHash" => "transactions",
            _ => null,
        };
        return include is null || number < chain.Spec.Genesis.Number
            ? ""
            : "; JSON-RPC does not serve blocks that only a stream has fetched: "
                + $"use GET {PathOf(chain, number, number)}&format=header&include={include}";
    }
}
