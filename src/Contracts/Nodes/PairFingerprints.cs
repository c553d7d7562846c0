namespace OpSync.Contracts.Nodes;

/// <summary>The settings that <c>opsync doctor</c> compares between the instances of an HA pair. It contains no secret.</summary>
/// <param name="Identity">The instance's peer ID; null for a cluster.</param>
/// <param name="Heartbeat">A short hash of <c>alerts.heartbeat</c>, or null.</param>
/// <param name="ReadTokens">A short hash of each token that may read; null if the instance has no credentials.</param>
public sealed record PairFingerprints(string? Identity, string? Heartbeat, string[]? ReadTokens);
