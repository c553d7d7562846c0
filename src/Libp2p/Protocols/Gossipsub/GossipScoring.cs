namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>
/// Parameters of the router's peer score. The score is never positive: <c>-BehaviourWeight * x² - InvalidWeight * y²</c>, where x
/// and y are the amounts by which the counters exceed their allowances.
/// </summary>
/// <remarks>
/// Weights, decay times and thresholds are op-node's, except for rejected messages, which its current versions do not count.
/// </remarks>
public sealed record GossipScoring
{
    /// <summary>Weight of broken IWANT promises and of grafts during a backoff.</summary>
    public double BehaviourWeight { get; init; } = 16;

    /// <summary>Allowance of such violations before the score drops.</summary>
    public double BehaviourFree { get; init; } = 6;

    /// <summary>Time in which their count falls to one hundredth: 10 epochs of 6 blocks.</summary>
    public TimeSpan BehaviourDecay { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Weight of rejected messages.</summary>
    public double InvalidWeight { get; init; } = 10;

    /// <summary>
    /// Allowance of rejected messages: more than an honest peer forwards for 64 chains while our own clock is skewed. Only a
    /// flood removes a peer from the mesh; the validator penalizes individual messages.
    /// </summary>
    public double InvalidFree { get; init; } = 5_000;

    /// <summary>Time in which their count falls to one hundredth: 50 epochs.</summary>
    public TimeSpan InvalidDecay { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Time in which a peer's count of first deliveries decays to 1%: 20 epochs.</summary>
    public TimeSpan FirstDecay { get; init; } = TimeSpan.FromMinutes(4);

    /// <summary>Below this score, no IHAVE is sent to or accepted from a peer.</summary>
    public double GossipThreshold { get; init; } = -10;

    /// <summary>Below it a peer gets no messages that we publish outside the mesh.</summary>
    public double PublishThreshold { get; init; } = -40;

    /// <summary>Below it only a peer's subscriptions are read.</summary>
    public double GraylistThreshold { get; init; } = -40;
}
