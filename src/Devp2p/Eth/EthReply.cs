namespace OpSync.Devp2p.Eth;

/// <summary>How a request to a peer ended.</summary>
public enum EthOutcome : byte
{
    /// <summary>The peer responded. The response is partial or empty if the peer lacks the data.</summary>
    Ok,

    /// <summary>The request timed out. A late response is dropped.</summary>
    Timeout,

    /// <summary>The caller gave up.</summary>
    Cancelled,

    /// <summary>Too many requests to this peer are open.</summary>
    Busy,

    /// <summary>The connection ended first.</summary>
    Ended,

    /// <summary>The response is malformed or has more items than requested. The connection is closed.</summary>
    Malformed,
}

/// <summary>Result of a request. The receiver disposes it.</summary>
/// <param name="Items">The headers, bodies or receipts; set only for <see cref="EthOutcome.Ok"/>.</param>
public sealed record EthReply(EthOutcome Outcome, EthItems? Items = null) : IDisposable
{
    public void Dispose() => Items?.Dispose();
}
