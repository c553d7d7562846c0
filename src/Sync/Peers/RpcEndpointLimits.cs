namespace OpSync.Sync.Peers;

/// <summary>Limits for one RPC endpoint. All other settings are the same as for a peer.</summary>
public sealed record RpcEndpointLimits
{
    /// <summary>Limits for one of the fleet's execution clients. They are low, because it serves production traffic.</summary>
    public static RpcEndpointLimits OfNodes { get; } = new() { Rate = 200, InFlightMax = 16 };

    /// <summary>Calls per second, above 0; null to detect the endpoint's limit.</summary>
    public double? Rate { get; init; }

    /// <summary>Calls per second for an endpoint that rejects none.</summary>
    public double RateMax { get; init; } = 5_000;

    /// <summary>Maximum number of calls per batch. Each header takes 2 kB plus its transaction hashes.</summary>
    public const int CallsMax = 256;

    /// <summary>Maximum number of in-flight block requests.</summary>
    public int InFlightMax { get; init; } = 128;

    /// <summary>
    /// Limits for requests on behalf of API clients: receipts, proofs and old transactions. They have a separate budget, an
    /// additional quarter of the rate, so that heavy reads cannot slow down block sync.
    /// </summary>
    public RpcEndpointLimits OfReaders => this with { Rate = Rate / 4, RateMax = RateMax / 4 };

    /// <summary>Derives the policy for an endpoint.</summary>
    /// <param name="peers">The policy for peers.</param>
    public PeerPolicyOptions Over(PeerPolicyOptions peers)
    {
        ArgumentNullException.ThrowIfNull(peers);
        double rate = Rate ?? RateMax;
        return peers with
        {
            Rate = rate,
            LearnsRate = false,
            ReportsLimits = true,
            Burst = (int)Math.Clamp(rate, 1, InFlightMax),
            InFlightMax = InFlightMax,
            InFlightBytesMax = 0,
            InFlightStart = Math.Min(32, InFlightMax),
        };
    }
}
