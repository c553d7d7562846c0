using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>Limits for this silo's connections to the peers that it fetches from.</summary>
public sealed record PeerLinkOptions
{
    /// <summary>Initial backoff before redialing a lost or failed connection.</summary>
    public TimeSpan RedialFirst { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Maximum backoff. The backoff doubles up to this value, with up to 25% jitter.</summary>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Maximum backoff for the operator's own peers and nodes, which may be the only sources of new blocks.</summary>
    public TimeSpan StaticRedialMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Time to open and negotiate a stream (op-node: 5 s).</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Time to write a request (op-node: 10 s).</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Timeout for the whole response (op-node: 10 s). The per-peer deadline is usually shorter. A response that arrives between
    /// the two is late, but still used.
    /// </summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum number of exchanges per peer that may continue past their deadline. The streams of any others are reset.
    /// </summary>
    public int LateMax { get; init; } = 4;

    /// <summary>
    /// How long a partly read response that is larger than expected waits for the memory budget. It then aborts and releases its
    /// bytes.
    /// </summary>
    public TimeSpan GrowWaitMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a request waits for the memory budget before it is sent. Meanwhile it holds its slot at the peer, but no bytes.
    /// </summary>
    public TimeSpan RoomWaitMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum number of blocks per request, 1 to 1,024, for peers that support spans. With 1, each block is requested
    /// individually. Values above the default gain little and delay the last blocks.
    /// </summary>
    public int SpanBlocksMax { get; init; } = 32;

    /// <summary>
    /// Maximum expected size of one span request, reserved from the memory budget up front. The default is a stream's initial
    /// window: a larger response would wait for the reader, but a second stream does not.
    /// </summary>
    public int SpanBytesMax { get; init; } = 256 << 10;

    /// <summary>Returns the limits for a request whose response is reserved from the given budget.</summary>
    internal ExchangeLimits Limits(IReadBudget budget) => new()
    {
        OpenTimeout = OpenTimeout,
        WriteTimeout = WriteTimeout,
        ReadTimeout = ReadTimeout,
        Budget = budget,
    };
}
