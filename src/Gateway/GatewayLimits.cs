namespace OpSync.Gateway;

/// <summary>
/// The gateway's limits for callers. A caller is identified by token name, or else by IP address (/64 network for IPv6).
/// </summary>
public sealed record GatewayLimits
{
    /// <summary>Requests per second for a caller without a token, at least 1. Excess requests get 429 immediately.</summary>
    public int AnonymousRate { get; init; } = 200;

    /// <summary>Requests per second of a caller with a token, 1 or more. Also the limit of local callers while no token is
    /// configured.</summary>
    public int TokenRate { get; init; } = 20_000;

    /// <summary>Open connections, 16 or more.</summary>
    public int ConnectionsMax { get; init; } = 4_096;

    /// <summary>
    /// Maximum request body size in bytes, at least 1 KiB. REST bodies are small; JSON-RPC payloads have a separate limit.
    /// </summary>
    public int BodyBytesMax { get; init; } = 64 << 10;

    /// <summary>Timeout for receiving a request body.</summary>
    public TimeSpan BodyTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Total bytes of request bodies in memory, counted as they arrive. A body that exceeds the budget is rejected. The first 8
    /// KiB of each body are exempt.
    /// </summary>
    public long BodiesBytesMax { get; init; } = 16L << 20;

    /// <summary>The part of <see cref="BodiesBytesMax"/> that one caller can hold.</summary>
    public long CallerBodiesBytesMax { get; init; } = 8L << 20;

    /// <summary>Maximum size of a request's headers in bytes.</summary>
    public int HeaderBytesMax { get; init; } = 16 << 10;

    /// <summary>Timeout for receiving a request's headers.</summary>
    public TimeSpan HeaderTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time after which a connection is closed if the caller's machine acknowledges nothing.</summary>
    public TimeSpan AcknowledgmentTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Timeout for a non-streaming request, including its body.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Memory budget for blocks held by streams and single reads, at least 16 MiB. When it is exhausted, slow streams release
    /// their part, and others wait up to <see cref="RequestTimeout"/>. The blocks that stalled callers have not read may take the
    /// same amount again. The receipts that streams have read ahead may take half of it, and so may the zstd encoders.
    /// </summary>
    public long BlockBytesMax { get; init; } = 64L << 20;

    /// <summary>The part of <see cref="BlockBytesMax"/> that one caller can hold.</summary>
    public long CallerBlockBytesMax { get; init; } = 16L << 20;

    /// <summary>
    /// Maximum concurrent single-block reads, at least 1, shared fairly among callers. Each read may hold up to 10 MiB before
    /// that is reserved from the budget.
    /// </summary>
    public int BlockLoadsMax { get; init; } = 8;

    /// <summary>Maximum concurrent single-block reads per caller.</summary>
    public int CallerBlockLoadsMax { get; init; } = 6;

    /// <summary>Maximum block streams per caller. Further requests get 429.</summary>
    public int CallerStreamsMax { get; init; } = 64;

    /// <summary>Maximum block streams in total. Further requests get 503.</summary>
    public int StreamsMax { get; init; } = 512;

    /// <summary>Maximum live event subscribers in total. Further requests get 503.</summary>
    public int SubscribersMax { get; init; } = 2_560;

    /// <summary>Maximum live event subscribers per caller. Further requests get 429.</summary>
    public int CallerSubscribersMax { get; init; } = 1_024;

    /// <summary>Maximum number of cached idempotency keys. The oldest is evicted first.</summary>
    public int IdempotencyKeysMax { get; init; } = 4_096;

    /// <summary>How long an idempotency key is cached.</summary>
    public TimeSpan IdempotencyAge { get; init; } = TimeSpan.FromHours(24);

    internal (long Total, long PerCaller) Streams => (StreamsMax, CallerStreamsMax);

    internal (long Total, long PerCaller) Subscribers => (SubscribersMax, CallerSubscribersMax);

    internal (long Total, long PerCaller) BlockBytes => (BlockBytesMax, CallerBlockBytesMax);

    internal (long Total, long PerCaller) ReceiptBytes => (BlockBytesMax / 2, CallerBlockBytesMax / 4 * 3);

    internal (long Total, long PerCaller) EncoderBytes => (BlockBytesMax / 2, BlockBytesMax / 4);
}
