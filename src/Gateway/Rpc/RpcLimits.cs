namespace OpSync.Gateway.Rpc;

/// <summary>Limits for JSON-RPC callers.</summary>
public sealed record RpcLimits
{
    /// <summary>
    /// Maximum calls per batch, matching viem's batch size. A longer batch is rejected entirely. Each call counts against the
    /// caller's rate limit.
    /// </summary>
    public int BatchMax { get; init; } = 1_000;

    /// <summary>Total time that a batch may wait for the rate limiter. After that, calls over the limit are rejected.</summary>
    public TimeSpan BatchWaitMax { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Maximum request body size in bytes, enough for 1,000 calls with a hash.</summary>
    public int BodyBytesMax { get; init; } = 256 << 10;

    /// <summary>Timeout for receiving a request body. The request holds no slot meanwhile.</summary>
    public TimeSpan BodyTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum body size for administrators, who post payloads: the largest payload doubled for hex encoding, plus the other
    /// fields.
    /// </summary>
    public int PostBodyBytesMax { get; init; } = 24 << 20;

    /// <summary>Timeout for an administrator's body that exceeds the regular size limit.</summary>
    public TimeSpan PostBodyTimeout { get; init; } = TimeSpan.FromSeconds(25);

    /// <summary>
    /// Memory budget for request bodies, counted as they arrive, and their parsed form. A request that exceeds it is rejected.
    /// The first 8 KiB of each body and of its parsed form are exempt.
    /// </summary>
    public long BodiesBytesMax { get; init; } = 72L << 20;

    /// <summary>
    /// Per-caller share of <see cref="BodiesBytesMax"/>, enough for the largest body of an administrator.
    /// </summary>
    public long CallerBodiesBytesMax { get; init; } = 36L << 20;

    /// <summary>Maximum JSON tokens per request. Each uses 12 bytes when parsed.</summary>
    public int TokensMax { get; init; } = 128 << 10;

    /// <summary>Maximum JSON nesting depth. An access list within a block is at depth 9.</summary>
    public int DepthMax { get; init; } = 16;

    /// <summary>Maximum response size in bytes, also for an entire batch. Calls beyond it return an error.</summary>
    public int ResponseBytesMax { get; init; } = 32 << 20;

    /// <summary>
    /// Memory budget for responses that callers have not read yet. When it is exhausted, a result waits up to
    /// <see cref="QueueTimeout"/>. The first 8 KiB of each response are exempt.
    /// </summary>
    public long AnswersBytesMax { get; init; } = 96L << 20;

    /// <summary>Per-caller share of <see cref="AnswersBytesMax"/>, enough for the largest response.</summary>
    public long CallerAnswersBytesMax { get; init; } = 40L << 20;

    /// <summary>
    /// Maximum blocks decoded concurrently, at least 1. Each occupies a core. Scheduling is fair, so one caller's backlog does
    /// not delay others.
    /// </summary>
    public int BlocksMax { get; init; } = 4;

    /// <summary>Maximum blocks decoded concurrently per caller.</summary>
    public int CallerBlocksMax { get; init; } = 2;

    /// <summary>Maximum recent blocks that <c>eth_getTransactionByHash</c> scans.</summary>
    public int RecentBlocksMax { get; init; } = 512;

    /// <summary>Maximum transactions in that scan, which may end it before the block limit.</summary>
    public int RecentTransactionsMax { get; init; } = 64 << 10;

    /// <summary>Maximum block range of <c>eth_getLogs</c>, matching common RPC providers.</summary>
    public int LogBlocksMax { get; init; } = 10_000;

    /// <summary>Maximum logs per response. A single block may exceed it.</summary>
    public int LogsMax { get; init; } = 10_000;

    /// <summary>
    /// Maximum concurrent calls that hold receipts, up to 8 MB each, while waiting for clients or for a slot to write them.
    /// </summary>
    public int ReceiptReadsMax { get; init; } = 32;

    /// <summary>Maximum concurrent calls that hold receipts, per caller.</summary>
    public int CallerReceiptReadsMax { get; init; } = 8;

    /// <summary>Maximum posted payloads processed concurrently.</summary>
    public int PostsMax { get; init; } = 2;

    /// <summary>Timeout for acquiring a slot or memory budget, after which the call is rejected.</summary>
    public TimeSpan QueueTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Timeout for a posted block to become durable.</summary>
    public TimeSpan PostTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time that <c>opp2p_connectPeer</c> waits for the connection.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Maximum WebSockets in total. Further requests get 503.</summary>
    public int SocketsMax { get; init; } = 1_024;

    /// <summary>Maximum WebSockets per caller. Further requests get 429.</summary>
    public int CallerSocketsMax { get; init; } = 128;

    /// <summary>Maximum subscriptions per WebSocket.</summary>
    public int SubscriptionsMax { get; init; } = 128;

    /// <summary>Maximum filters in total, as created by <c>eth_newBlockFilter</c> and similar methods.</summary>
    public int FiltersMax { get; init; } = 4_096;

    /// <summary>Maximum filters per caller.</summary>
    public int CallerFiltersMax { get; init; } = 256;

    /// <summary>Time in which a WebSocket client must read 64 KiB before it is disconnected.</summary>
    public TimeSpan SocketSendTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Ping interval for an idle WebSocket, and the timeout for the pong, as in geth. A client responds only after it has
    /// processed the notifications before the ping, and ethers does not reconnect.
    /// </summary>
    public TimeSpan SocketPingPeriod { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Maximum ranges queried by <c>eth_syncing</c>, and peers queried by <c>opp2p_peers</c>.</summary>
    public int ReportsMax { get; init; } = 256;

    internal (long Total, long PerCaller) Blocks => (BlocksMax, CallerBlocksMax);
}
