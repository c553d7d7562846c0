namespace OpSync.Contracts.Peers;

/// <summary>Classifies errors by the action that ends them.</summary>
public enum SourceErrorKind
{
    /// <summary>A JSON-RPC error or an HTTP status without a known meaning.</summary>
    Rejected,

    /// <summary>HTTP 402.</summary>
    PaymentRequired,

    /// <summary>HTTP 401 or 403.</summary>
    AccessDenied,

    /// <summary>HTTP 429, or an error that mentions a rate limit or a quota.</summary>
    RateLimited,

    /// <summary>HTTP 5xx.</summary>
    ServerError,

    /// <summary>A redirect, or a response that is not the requested data.</summary>
    InvalidResponse,

    /// <summary>The data source does not serve the method.</summary>
    Unsupported,

    /// <summary>The connection failed.</summary>
    Unreachable,

    /// <summary>No response arrived before the deadline.</summary>
    Timeout,

    /// <summary>A failure without a message, such as a peer's error code or a stream reset.</summary>
    Unexplained,
}
