using OpSync.Contracts.Peers;

namespace OpSync.Contracts.Ranges;

/// <summary>Reports whether a peer can serve blocks of the chain.</summary>
/// <param name="Usable">False while it is banned, in cooldown, unreachable or does not support the protocol.</param>
/// <param name="InFlightMax">Maximum number of in-flight requests per range.</param>
/// <param name="BannedUntil">End of its ban or block; null if it has none.</param>
/// <param name="Headers">True if it serves headers of the chain.</param>
/// <param name="Problem">Human-readable reason why it is unusable and what happens next; empty if it is usable.</param>
/// <param name="Sequence">
/// Increases with each update for a peer. Starts at the activation time of the peer's grain, in Unix milliseconds.
/// </param>
/// <param name="Site">The subnet it is connected from, as a string; null if unknown.</param>
/// <param name="IsOperators">True if the operator configured or protects it.</param>
/// <param name="Pardons">Number of times its penalties were cleared.</param>
/// <param name="Order">Its preference relative to other peers.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-notice")]
public sealed record PeerAvailabilityUpdate(
    [property: Id(0)] string PeerId,
    [property: Id(1)] bool Usable,
    [property: Id(2)] int InFlightMax,
    [property: Id(3)] DateTimeOffset? BannedUntil = null,
    [property: Id(4)] bool Headers = false,
    [property: Id(5)] string Problem = "",
    [property: Id(6)] long Sequence = 0,
    [property: Id(7)] string? Site = null,
    [property: Id(8)] bool IsOperators = false,
    [property: Id(9)] long Pardons = 0,
    [property: Id(10)] PeerPreference Order = PeerPreference.Usual)
{
    /// <summary>The <see cref="Problem"/> of a peer that is connected but does not have this chain.</summary>
    public const string OtherChain = "does not serve this chain";

    /// <summary>The start of the <see cref="Problem"/> of a client that requests blocks below the oldest stored one.</summary>
    public const string UnstoredBlocks = "was disconnected by OpSync, which does not store the blocks that it requested";

    /// <summary>True for a healthy peer that is unusable only because it serves no old blocks.</summary>
    [Id(11)] public bool IsGossipOnly { get; init; }

    /// <summary>True if it is unusable only because of its misbehavior cooldown. Verified data may still come from it.</summary>
    [Id(12)] public bool IsLastResort { get; init; }

    /// <inheritdoc cref="Peers.LinkState.ServesRuns"/>
    [Id(13)] public bool ServesRuns { get; init; }

    /// <inheritdoc cref="PeerProblem.Failure"/>
    [Id(20)] public SourceFailure? Failure { get; init; }
}
