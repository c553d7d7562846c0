namespace OpSync.Sync.Peers;

/// <summary>Limits towards one RPC endpoint. The rest is as for any peer.</summary>
public sealed record RpcEndpointLimits
{
    /// <summary>Calls per second, above 0; null to find out what the endpoint grants.</summary>
    public double? Rate { get; init; }

    /// <summary>Calls per second to an endpoint that refuses none.</summary>
    public double RateMax { get; init; } = 5_000;

    /// <summary>Most calls in one request. A header takes 2 kB and the hashes of its transactions.</summary>
    public const int CallsMax = 256;

    /// <summary>Blocks asked for at a time.</summary>
    public int InFlightMax { get; init; } = 128;

    /// <summary>Limits for what readers ask: receipts, proofs, old transactions. They are counted apart, so that whoever reads
    /// much takes nothing from the blocks. A configured rate gets a quarter on top.</summary>
    public RpcEndpointLimits OfReaders => this with { Rate = Rate / 4, RateMax = RateMax / 4 };

    /// <summary>The policy for an endpoint.</summary>
    /// <param name="peers">The policy for peers.</param>
    public PeerPolicyOptions Over(PeerPolicyOptions peers)
    {
        ArgumentNullException.ThrowIfNull(peers);
        double rate = Rate ?? RateMax;
        return peers with
        {
            Rate = rate,
            LearnsRate = false,
            SaysLimits = true,
            Burst = (int)Math.Clamp(rate, 1, InFlightMax),
            InFlightMax = InFlightMax,
            InFlightStart = Math.Min(32, InFlightMax),
        };
    }
}
