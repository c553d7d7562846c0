namespace OpSync.Libp2p.Yamux;

/// <summary>Limits of one yamux session.</summary>
public sealed record YamuxOptions
{
    /// <summary>Streams the remote may have open, 1 to 1,024. A slot is free again when the stream's handler is done with it, so
    /// that opening and resetting in a loop does not start more handlers than this.</summary>
    public int InboundStreamsMax { get; init; } = 64;

    /// <summary>Streams this side may have open, 1 to 1,024. Other implementations accept 256 unconfirmed ones.</summary>
    public int OutboundStreamsMax { get; init; } = 256;

    /// <summary>Inbound streams waiting to be accepted, 1 to 1,024; more are refused with a reset.</summary>
    public int AcceptBacklogMax { get; init; } = 64;

    /// <summary>
    /// Maximum receive window per stream, 256 KiB (no growth) to 16 MiB. The window doubles while the reader keeps up, so that a
    /// long round trip does not throttle a large response.
    /// </summary>
    public int ReceiveWindowMax { get; init; } = 1024 * 1024;

    /// <summary>Bytes all streams' windows together may grow above their initial size, 0 to 64 MiB.</summary>
    public int WindowGrowthMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// Maximum unread bytes per connection on locally opened streams, 512 KiB to 1 GiB. A stream that would exceed it is reset.
    /// The first 4 KiB of each stream are exempt, so small messages always get through.
    /// </summary>
    public int BufferedBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>Received, unread bytes a connection may hold of the streams the remote opened, 512 KiB to 1 GiB.</summary>
    public int InboundBufferedBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>How often a connection is pinged, 5 s or more.</summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long nothing at all may arrive before the connection counts as dead; longer than the interval.</summary>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Time one write to the channel may take, 1 s or more: beyond it the remote has stopped reading.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Time for the last go-away to leave before the socket is closed.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Ping burst size. Other implementations send one every 30 s.</summary>
    public int PingBurst { get; init; } = 16;

    /// <summary>Sustained pings served per second; excess pings add nuisance points.</summary>
    public int PingsPerSecond { get; init; } = 2;

    /// <summary>
    /// Nuisance points at which the session is closed. A redundant frame, a frame for an unknown stream (legal after our reset),
    /// an update of an unused window, or an excess ping adds 1. A rejected or failed stream adds 8.
    /// </summary>
    public int NuisanceBurst { get; init; } = 16_384;

    /// <summary>Nuisance points that expire per second.</summary>
    public int NuisancePerSecond { get; init; } = 1_024;
}
