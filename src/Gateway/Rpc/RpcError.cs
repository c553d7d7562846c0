namespace OpSync.Gateway.Rpc;

/// <summary>A JSON-RPC error (JSON-RPC 2.0, section 5.1).</summary>
/// <param name="Message">Human-readable. Clients match on some messages.</param>
internal sealed record RpcError(int Code, string Message)
{
    public static RpcError Parse(string reason) => new(-32700, $"parse error: {reason}");

    /// <summary>Valid JSON, but not a valid request.</summary>
    public static RpcError InvalidRequest(string reason) => new(-32600, $"invalid request: {reason}");

    /// <summary>A method that is not served.</summary>
    public static RpcError UnknownMethod(string method) => new(-32601, $"the method {method} does not exist/is not available");

    /// <summary>An internal server error.</summary>
    public static RpcError Internal { get; } = new(-32603, "internal error");

    /// <summary>
    /// A reorg occurred while the response was built, so it would mix two branches. <see cref="RpcServer"/> retries the call.
    /// </summary>
    public static RpcError Reorged { get; } = new(-32603, "the chain reorged during the call; try again");

    /// <summary>A transient error. Clients retry on this code, whereas -32000 makes them abandon a filter.</summary>
    public static RpcError TryAgain(string reason) => new(-32603, $"{reason}; try again");

    /// <summary>A block below the retained history.</summary>
    public static RpcError Pruned(ulong number) => PrunedHistory($"block {number} is not retained");

    /// <summary>Data that a retry will not return either. The code and the first phrase are those of execution-apis.</summary>
    public static RpcError PrunedHistory(string reason) => new(4444, $"pruned history unavailable: {reason}");

    /// <summary>More than <see cref="RpcLimits.ResponseBytesMax"/>.</summary>
    public static RpcError TooLarge { get; } = new(-32003, "response too large");

    /// <summary>A concurrency or capacity limit was reached.</summary>
    public static RpcError Busy(string what) => new(-32005, $"too many {what}; try again later");

    /// <summary>More calls than <see cref="GatewayLimits.AnonymousRate"/> or <see cref="GatewayLimits.TokenRate"/>.</summary>
    public static RpcError RateLimited(int rate) =>
        new(
            -32005,
            $"rate limit exceeded: this caller may make {rate} calls per second, "
                + $"counting each call of a batch; try again in a second");
}

/// <summary>Ends a call with an error. <see cref="RpcServer"/> catches it and discards the method's partial output.</summary>
/// <remarks>
/// Throwing costs more than a cheap call, so common outcomes are returned as values instead: a missing block or transaction, and
/// an unsupported method.
/// </remarks>
internal sealed class RpcException(RpcError error) : Exception(error.Message)
{
    public RpcError Error => error;

    /// <summary>The parameters are invalid.</summary>
    public static RpcException InvalidParameters(string reason) => new(new RpcError(-32602, $"invalid argument: {reason}"));

    /// <summary>The call is valid but cannot be served.</summary>
    public static RpcException Server(string reason) => new(new RpcError(-32000, reason));

    /// <summary>The heads of the trusted source are unavailable. The error is retryable if a source is configured.</summary>
    public static RpcException FromSource(RpcCall call, string reason) =>
        new(new RpcError(call.Chain.Sources is [] ? -32000 : -32603, reason));

    /// <summary>The caller lacks the admin scope.</summary>
    public static RpcException Unauthorized(string method) =>
        new(new RpcError(-32001, $"the method {method} needs a token with the admin scope"));

    /// <summary>The method exists but does not support this request.</summary>
    public static RpcException NotOffered(string reason) => new(new RpcError(-32601, reason));
}
