namespace OpSync.Sync.Peers;

/// <summary>Limits for all calls to one RPC endpoint. All other settings are the same as for a peer.</summary>
public sealed record RpcEndpointLimits
{
    /// <summary>Limits for one of the fleet's execution clients. They are low, because it serves production traffic.</summary>
    public static RpcEndpointLimits OfNodes { get; } = new() { RateMax = 400, InFlightMax = 64 };

    /// <summary>Calls per second, above 0; null to detect the endpoint's limit.</summary>
    public double? Rate { get; init; }

    /// <summary>Calls per second for an endpoint that rejects none.</summary>
    public double RateMax { get; init; } = 20_000;

    /// <summary>Maximum size of the <see cref="CallWindow"/>: this many small calls, or 32 MiB of responses by default.</summary>
    public int InFlightMax { get; init; } = 1_024;

    /// <summary>Derives the policy for an endpoint.</summary>
    /// <param name="peers">The policy for peers.</param>
    public PeerPolicyOptions Over(PeerPolicyOptions peers)
    {
        ArgumentNullException.ThrowIfNull(peers);
        double rate = Rate ?? RateMax;
        return peers.ForExecutionClients() with
        {
            Rate = rate,
            IsRateConfigured = Rate is not null,
            IsRpc = true,
            Burst = Math.Min(QuotaEstimator.BurstOf(rate), InFlightMax),
            InFlightMax = InFlightMax,
        };
    }
}
