namespace OpSync.Libp2p.Swarms;

public enum OpenOutcome
{
    /// <summary>The stream is open. Its protocol is negotiated, or will be confirmed by the first read.</summary>
    Opened,

    /// <summary>There is no usable connection to the peer.</summary>
    NotConnected,

    /// <summary>The connection has all its streams in use.</summary>
    LimitReached,

    /// <summary>The peer supports none of the protocols.</summary>
    Unsupported,

    /// <summary>No agreement within <see cref="SwarmOptions.NegotiateTimeout"/>.</summary>
    Timeout,

    /// <summary>The peer reset the stream, broke the negotiation's rules, or the connection was lost.</summary>
    Failed,
}
