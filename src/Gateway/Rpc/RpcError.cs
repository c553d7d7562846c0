namespace OpSync.Gateway.Rpc;

/// <summary>An error of a call (JSON-RPC 2.0, section 5.1).</summary>
/// <param name="Message">For a person; some texts are recognised by programs.</param>
internal sealed record RpcError(int Code, string Message)
{
    public static RpcError Parse(string reason) => new(-32700, $"parse error: {reason}");

    /// <summary>JSON, but no call.</summary>
    public static RpcError InvalidRequest(string reason) => new(-32600, $"invalid request: {reason}");

    /// <summary>A method that is not served.</summary>
    public static RpcError UnknownMethod(string method) => new(-32601, $"the method {method} does not exist/is not available");

    /// <summary>A fault on this side.</summary>
    public static RpcError Internal { get; } = new(-32603, "internal error");

    /// <summary>The chain left blocks for others while the answer was made, and it would have been of both. The call is made
    /// again, see <see cref="RpcServer"/>.</summary>
    public static RpcError Reorged { get; } = new(-32603, "the chain went over to other blocks meanwhile; try again");

    /// <summary>It may be answered in a moment. Clients repeat a call after this code, and give up a filter after
    /// -32000.</summary>
    public static RpcError TryAgain(string reason) => new(-32603, $"{reason}; try again");

    /// <summary>More than <see cref="RpcLimits.ResponseBytesMax"/>.</summary>
    public static RpcError TooLarge { get; } = new(-32003, "response too large");

    /// <summary>More than the service does at a time.</summary>
    public static RpcError Busy(string what) => new(-32005, $"more {what} than this service does at a time; try again later");

    /// <summary>More calls than <see cref="GatewayLimits.AnonymousRate"/> or <see cref="GatewayLimits.TokenRate"/>.</summary>
    public static RpcError RateLimited(int rate) =>
        new(-32005, $"more than the {rate} calls per second that this caller may make, each call of a batch being one, and no room for this one came in time; try again in a second");
}

/// <summary>Ends a call with an error. <see cref="RpcServer"/> catches it and drops what the method has written.</summary>
/// <remarks>To throw costs more than a cheap call. So what honest callers meet all the time stays a value: a block or a
/// transaction that is not here, and a method that is not served.</remarks>
internal sealed class RpcException(RpcError error) : Exception(error.Message)
{
    public RpcError Error => error;

    /// <summary>Parameters of another form.</summary>
    public static RpcException InvalidParameters(string reason) => new(new RpcError(-32602, $"invalid argument: {reason}"));

    /// <summary>The call was understood and cannot be answered.</summary>
    public static RpcException Server(string reason) => new(new RpcError(-32000, reason));

    /// <summary>The caller may not do this.</summary>
    public static RpcException Unauthorized(string method) =>
        new(new RpcError(-32001, $"the method {method} needs a token with the admin scope"));

    /// <summary>The method exists, but not for what this call wants.</summary>
    public static RpcException NotOffered(string reason) => new(new RpcError(-32601, reason));
}
