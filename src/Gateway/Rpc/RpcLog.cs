using Microsoft.Extensions.Logging;

namespace OpSync.Gateway.Rpc;

/// <summary>Log messages of JSON-RPC; event ids 6200 to 6299.</summary>
internal static partial class RpcLog
{
    [LoggerMessage(6201, LogLevel.Error, "JSON-RPC call {Method} on chain {ChainId} failed")]
    public static partial void CallFailed(ILogger logger, string method, ulong chainId, Exception exception);

    [LoggerMessage(6204, LogLevel.Debug, "Block {Number} {Hash} was posted to chain {ChainId}: {Verdict}")]
    public static partial void Posted(ILogger logger, ulong number, string hash, ulong chainId, string verdict);

    [LoggerMessage(6206, LogLevel.Warning,
        "Failed to read new heads of chain {ChainId}; subscribers will receive them after recovery")]
    public static partial void HeadsFailed(ILogger logger, ulong chainId, Exception exception);
}
