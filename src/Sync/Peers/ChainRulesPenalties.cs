namespace OpSync.Sync.Peers;

/// <summary>The chain rules under which a peer's responses were last validated, and the penalties incurred under them.</summary>
/// <param name="Rules">Fingerprint of the rules.</param>
/// <param name="Lies">Decayed count of the offenses under these rules, which is part of the peer's total.</param>
public sealed record ChainRulesPenalties(ulong ChainId, string Rules, double Lies);
