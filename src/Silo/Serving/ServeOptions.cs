namespace OpSync.Silo.Serving;

/// <summary>Limits of the serve protocol.</summary>
public sealed record ServeOptions
{
    private volatile ServeOptions? _reloaded;   // what was taken since

    /// <summary>Blocks per second for one peer, 0.1 or more. op-node grants 4, and its clients ask no faster. So a higher rate
    /// costs nothing with them, and helps every other peer.</summary>
    public double PeerRate { get => _reloaded?.PeerRate ?? field; init; } = 20;

    /// <summary>Burst of one peer.</summary>
    public int PeerBurst { get => _reloaded?.PeerBurst ?? field; init; } = 40;

    /// <summary>All peers of one host (an IPv4 address, an IPv6 /64) together get this many times what one peer gets, 1 or more.</summary>
    public int HostFactor { get; init; } = 5;

    /// <summary>All peers of one subnet (an IPv4 /24, an IPv6 /48) together get this many times what one peer gets, 1 or more.</summary>
    public int SubnetFactor { get; init; } = 10;

    /// <summary>Blocks per second for all peers together.</summary>
    public double TotalRate { get => _reloaded?.TotalRate ?? field; init; } = 400;

    /// <summary>Burst of all peers together.</summary>
    public int TotalBurst { get => _reloaded?.TotalBurst ?? field; init; } = 800;

    /// <summary>Longest wait of a throttled request. One that would wait longer is answered with code 3 at once. This is shorter
    /// than the 10 s that an op-node client waits.</summary>
    public TimeSpan ThrottleMax { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>If the bucket of all peers makes a request wait longer than this, it may wait only if nothing else of its subnet
    /// waits. Otherwise it is answered with code 3 at once. So a newcomer waits little longer than this, even among many greedy
    /// peers.</summary>
    public TimeSpan CrowdedWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Most requests that wait for a token, of all peers. One more is answered with code 3 at once.</summary>
    public int WaitingMax { get; init; } = 1_024;

    /// <summary>Most requests of one peer that are served or wait at a time. One more is answered with code 3 at once.</summary>
    public int PeerOpenMax { get; init; } = 64;

    /// <summary>Most bytes of answers on their way to peers, 20 MiB or more. A request that finds no room is answered with code
    /// 3. A subnet gets no more than a quarter of what is free.</summary>
    public long AnswerBytesMax { get; init; } = 64L << 20;

    /// <summary>Time to read the 8 bytes of a request (op-node: 10 s).</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time to write a response (op-node: 10 s).</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Most peers whose buckets are remembered, and as many hosts and subnets. The one idle longest is forgotten
    /// first.</summary>
    public int PeersMax { get; init; } = 4_096;

    /// <summary>How far a block may be ahead of our clock. A request for a later one is refused as invalid.</summary>
    public TimeSpan FutureMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Limits of what is served in bulk to other OpSync peers.</summary>
    public BulkOptions Bulk { get; init; } = new();

    /// <summary>Goes on with other rates and bursts.</summary>
    internal void Reload(ServeOptions updated) => _reloaded = updated;
}
