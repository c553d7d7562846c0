namespace OpSync.Devp2p.Rlpx;

/// <summary>Connection timeouts. The defaults are close to those of geth and reth.</summary>
public sealed record RlpxOptions
{
    /// <summary>Time for the handshake, and again for Hello.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>After this time without a message the peer is pinged.</summary>
    public TimeSpan PingAfter { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>After this time without a whole message the connection ends. Clients ping each other more often than
    /// that.</summary>
    public TimeSpan QuietMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Timeout for the peer to read a message.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Time for the peer to read Disconnect and close, before this side closes (devp2p rlpx.md, "Disconnect").</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);
}
