using OpSync.Codec.OpStack;

namespace OpSync.Model;

/// <summary>The outcome of one request.</summary>
/// <param name="RequestId">As given in the ask; unique within a range's generation.</param>
/// <param name="Outcome">What became of it. Never <see cref="FetchOutcome.HashMismatch"/>: that is the range's to find.</param>
/// <param name="Block">Present exactly for <see cref="FetchOutcome.Good"/>.</param>
/// <param name="RulesMismatch">Of <see cref="FetchOutcome.Malformed"/>: what speaks for wrong rules of the chain here, and against a lie; else null.</param>
/// <param name="IsQueued">The block has the hash that the ask named, and is with the store writer; otherwise it lies in quarantine.</param>
public readonly record struct FetchReply(
    ulong RequestId, PeerKey Peer, ulong Number, FetchOutcome Outcome, BlockRecord? Block, ChainRulesMismatch? RulesMismatch = null, bool IsQueued = false);
