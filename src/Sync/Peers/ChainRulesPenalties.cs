namespace OpSync.Sync.Peers;

/// <summary>By which rules of a chain a peer was judged last, and what it was charged with since.</summary>
/// <param name="Rules">Fingerprint of the rules.</param>
/// <param name="Lies">Decayed count of the lies charged by them: a part of the peer's whole.</param>
public sealed record ChainRulesPenalties(ulong ChainId, string Rules, double Lies);
