using OpSync.Contracts.Peers;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>A node's response.</summary>
/// <param name="Text">The node's message, or OpSync's if it gave none.</param>
/// <param name="ExecutionTime">How long a client took to execute a block.</param>
internal sealed record NodeRpcResponse(NodeStatusCode Status, string Text = "", TimeSpan ExecutionTime = default)
{
    /// <summary>True if the host is reachable, but nothing listens on the port.</summary>
    public bool IsConnectionRefused { get; init; }

    /// <summary>True for the timeout of a write to a node that is not known to be down. It may still take effect.</summary>
    public bool IsUnanswered { get; init; }

    /// <summary>True if the node or its proxy rejected the call with a rate limit.</summary>
    public bool IsRateLimited { get; init; }

    /// <summary>True if a rate limit, an HTTP server error or the network failed the call, so a retry may succeed.</summary>
    public bool IsTransient { get; init; }

    /// <summary>The failure as it is reported for a data source; null if no call failed.</summary>
    public SourceError? Error { get; init; }
}
