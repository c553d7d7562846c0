namespace OpSync.SimulationKit;

/// <summary>A server's rate limits.</summary>
/// <param name="PeerRate">Requests per second per peer.</param>
/// <param name="PeerBurst">Burst size per peer.</param>
/// <param name="TotalRate">Requests per second across all peers.</param>
/// <param name="TotalBurst">Burst size across all peers.</param>
/// <param name="ThrottleMax">Maximum delay before a request is rejected.</param>
internal sealed record ServerLimits(double PeerRate, int PeerBurst, double TotalRate, int TotalBurst, TimeSpan ThrottleMax)
{
    /// <summary>An op-node server (op-node p2p/sync.go).</summary>
    public static ServerLimits OpNode { get; } = new(4, 15, 20, 40, TimeSpan.FromSeconds(20));

    /// <summary>An OpSync server with its defaults.</summary>
    public static ServerLimits OpSync { get; } = new(20, 40, 400, 800, TimeSpan.FromSeconds(8));

    /// <summary>An OpSync server whose operator has lifted the rate limit.</summary>
    public static ServerLimits OpSyncLifted { get; } = new(1e6, 1_000_000, 2e7, 10_000_000, TimeSpan.FromSeconds(8));

    /// <summary>A server without effective limits.</summary>
    public static ServerLimits None { get; } = new(1e6, 1_000_000, 1e6, 1_000_000, TimeSpan.FromSeconds(20));
}
