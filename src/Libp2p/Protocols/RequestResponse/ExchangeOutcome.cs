namespace OpSync.Libp2p.Protocols.RequestResponse;

public enum ExchangeOutcome
{
    /// <summary>The whole response was received.</summary>
    Ok,

    /// <summary>There was no connection to the peer, or it was lost before the request was sent.</summary>
    NotConnected,

    /// <summary>The peer supports none of the protocols.</summary>
    Unsupported,

    /// <summary>One of the time limits passed; waiting for our own byte budget does not count.</summary>
    Timeout,

    /// <summary>The peer reset the stream, or the connection was lost meanwhile.</summary>
    Reset,

    /// <summary>The response exceeds <see cref="ExchangeLimits.ResponseSizeMax"/>.</summary>
    TooLarge,

    Cancelled,

    /// <summary>No stream could be opened: all in use, or the negotiation broke.</summary>
    OpenFailed,
}
