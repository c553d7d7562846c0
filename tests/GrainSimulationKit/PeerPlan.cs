namespace OpSync.GrainSimulationKit;

/// <summary>One simulated peer.</summary>
internal sealed record PeerPlan
{
    public required string Name { get; init; }

    /// <summary>The only chain that the peer serves; null for all.</summary>
    public ulong? ChainId { get; init; }

    public PeerBehavior Manner { get; init; }

    /// <summary>Null unless it is an RPC endpoint.</summary>
    public EndpointPlan? Endpoint { get; init; }

    /// <summary>One-way latency.</summary>
    public TimeSpan Latency { get; init; } = TimeSpan.FromMilliseconds(25);

    /// <summary>Maximum random increase of the latency, as a fraction.</summary>
    public double Jitter { get; init; } = 0.2;

    /// <summary>Bandwidth of the connection.</summary>
    public double BytesPerSecond { get; init; } = 10e6;

    public ServerLimits Limits { get; init; } = ServerLimits.OpNode;

    /// <summary>Requests per second that the peer receives from other clients.</summary>
    public double Background { get; init; }

    /// <summary>This share of its answers takes <see cref="SlowFactor"/> times as long.</summary>
    public double SlowShare { get; init; }

    public double SlowFactor { get; init; } = 20;

    /// <summary>Lowest height that the peer has.</summary>
    public ulong HoldsFrom { get; init; }

    /// <summary>Highest height that the peer has.</summary>
    public ulong HoldsTo { get; init; } = ulong.MaxValue;

    /// <summary>Heights within that range that the peer is missing.</summary>
    public Func<ulong, bool> Lacks { get; init; } = static _ => false;

    /// <summary>The branch that a malicious peer serves. Peers with the same branch collude.</summary>
    public ulong Fork { get; init; } = 1;

    /// <summary>How long the peer stays connected at a time; zero for always.</summary>
    public TimeSpan Up { get; init; }

    /// <summary>How long the peer stays disconnected in between.</summary>
    public TimeSpan Down { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The peer's subnet; null for a unique one.</summary>
    public string? Site { get; init; }

    /// <summary>Configured by the operator, so it gets cooldowns but no bans.</summary>
    public bool Configured { get; init; }

    /// <summary>Maximum number of headers per response; 0 if the peer serves none.</summary>
    public int HeadersMax { get; init; }

    /// <summary>Whether the peer also serves blocks by hash.</summary>
    public bool GivesByHash { get; init; }

    /// <summary>The chains it serves; null for all.</summary>
    public ulong[]? Chains { get; init; }

    /// <summary>Whether the peer advertises the protocol in identify.</summary>
    public bool SpeaksProtocol { get; init; } = true;

    /// <summary>Whether the peer identifies as another OpSync.</summary>
    public bool IsOpSync => Limits == ServerLimits.OpSync || Limits == ServerLimits.OpSyncLifted;

    /// <summary>Whether the peer serves only canonical blocks.</summary>
    public bool IsHonest => Manner == PeerBehavior.Honest;

    /// <summary>Whether the peer sends provably invalid responses.</summary>
    public bool IsLiar => Manner >= PeerBehavior.WrongNumber;

    public bool Holds(ulong number) => number >= HoldsFrom && number <= HoldsTo && !Lacks(number);

    public bool Serves(ulong chain) => SpeaksProtocol && (Chains is null || Array.IndexOf(Chains, chain) >= 0);
}
