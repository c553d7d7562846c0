namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>Limits of one request. The times are op-node's (p2p/sync.go).</summary>
public sealed record ExchangeLimits
{
    /// <summary>Maximum response size in bytes, at least 1. op-node: 10 MiB.</summary>
    public int ResponseSizeMax { get; init; } = 10 * 1024 * 1024;

    /// <summary>Expected response size in bytes, which sizes the first buffer. The caller has already reserved it.</summary>
    public int ExpectedSize { get; init; } = 64 * 1024;

    /// <summary>Time to open the stream and agree on the protocol.</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Time to send the request.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for the whole response, measured from the end of the request.</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Budget from which more memory is reserved as the response grows; null allows up to <see cref="ResponseSizeMax"/> without
    /// reserving.
    /// </summary>
    public IReadBudget? Budget { get; init; }
}
