using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>Limits of the connections that this silo keeps to peers it asks.</summary>
public sealed record PeerLinkOptions
{
    /// <summary>First pause before a lost or failed connection is dialled again.</summary>
    public TimeSpan RedialFirst { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Longest pause. The pause doubles up to this, and varies at random by up to a quarter.</summary>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Time to open and negotiate a stream (op-node: 5 s).</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Time to write a request (op-node: 10 s).</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time for the whole response (op-node: 10 s). A peer's own deadline is usually shorter. An answer that comes
    /// between the two is late, but still used.</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Exchanges with one peer that may go on after a deadline. If there are more, their streams are reset.</summary>
    public int LateMax { get; init; } = 4;

    /// <summary>Time that a half-read answer waits for the byte budget, if it is larger than expected. After that it gives up,
    /// and returns the bytes it holds.</summary>
    public TimeSpan GrowWaitMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Time that a request waits for the byte budget before it is sent. It holds its place at the peer, and no
    /// bytes.</summary>
    public TimeSpan RoomWaitMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Most blocks in one request, 1 to 1,024, if the peer gives several at once. With 1, each block is asked for by
    /// itself. More than the default gain little, and the last of them come later.</summary>
    public int SpanBlocksMax { get; init; } = 32;

    /// <summary>Most bytes expected for the blocks of one such request. They are taken from the byte budget at once. The default
    /// is the first window of a stream: a longer answer would wait for the reader, but a second stream does not.</summary>
    public int SpanBytesMax { get; init; } = 256 << 10;

    /// <summary>Limits of a request whose answer takes its bytes from this budget.</summary>
    internal ExchangeLimits Limits(IReadBudget budget) => new()
    {
        OpenTimeout = OpenTimeout,
        WriteTimeout = WriteTimeout,
        ReadTimeout = ReadTimeout,
        Budget = budget,
    };
}
