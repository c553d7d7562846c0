namespace OpSync.Silo.Serving;

/// <summary>Limits of the serve protocol.</summary>
public sealed record ServeOptions
{
    /// <summary>
    /// Blocks per second per peer, 0.1 or more. op-node allows 4 and its clients request no faster, so a higher rate costs
    /// nothing with them and benefits all other peers.
    /// </summary>
    public double PeerRate { get; init; } = 20;

    /// <summary>Burst of one peer.</summary>
    public int PeerBurst { get; init; } = 40;

    /// <summary>
    /// All peers of one host (an IPv4 address, an IPv6 /64) together get this many times what one peer gets, 1 or more.
    /// </summary>
    public int HostFactor { get; init; } = 5;

    /// <summary>
    /// All peers of one subnet (an IPv4 /24, an IPv6 /48) together get this many times what one peer gets, 1 or more.
    /// </summary>
    public int SubnetFactor { get; init; } = 10;

    /// <summary>Blocks per second for all peers together.</summary>
    public double TotalRate { get; init; } = 400;

    /// <summary>Burst of all peers together.</summary>
    public int TotalBurst { get; init; } = 800;

    /// <summary>
    /// Maximum wait for a throttled request. A request that would wait longer gets code 3 immediately. This is shorter than an
    /// op-node client's 10 s timeout.
    /// </summary>
    public TimeSpan ThrottleMax { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>
    /// If the global bucket would delay a request longer than this, it may wait only if no other request from its subnet is
    /// waiting; otherwise it gets code 3 immediately. A new peer therefore waits little longer than this, even among many greedy
    /// peers.
    /// </summary>
    public TimeSpan CrowdedWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Maximum number of requests waiting for a token, across all peers. Further requests get code 3 immediately.
    /// </summary>
    public int WaitingMax { get; init; } = 1_024;

    /// <summary>Maximum number of concurrent requests per peer. Further requests get code 3 immediately.</summary>
    public int PeerOpenMax { get; init; } = 64;

    /// <summary>
    /// Memory budget for in-flight responses, 20 MiB or more. A request that does not fit gets code 3. A subnet gets at most a
    /// quarter of the free bytes.
    /// </summary>
    public long AnswerBytesMax { get; init; } = 64L << 20;

    /// <summary>Time to read the 8 bytes of a request (op-node: 10 s).</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time to write a response (op-node: 10 s).</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum number of peer buckets, and likewise of host and subnet buckets. The least recently used is evicted first.
    /// </summary>
    public int PeersMax { get; init; } = 4_096;

    /// <summary>
    /// How far ahead of the local clock a requested block may be. Requests for later blocks are rejected as invalid.
    /// </summary>
    public TimeSpan FutureMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Limits for bulk responses to OpSync peers.</summary>
    public BulkOptions Bulk { get; init; } = new();
}
