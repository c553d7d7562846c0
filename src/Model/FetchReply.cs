using OpSync.Codec.OpStack;

namespace OpSync.Model;

/// <summary>The outcome of one request.</summary>
/// <param name="RequestId">ID of the request; unique within a range's generation.</param>
/// <param name="Outcome">Never <see cref="FetchOutcome.HashMismatch"/>, which only the range can detect.</param>
/// <param name="Block">Present if and only if the outcome is <see cref="FetchOutcome.Good"/>.</param>
/// <param name="RulesMismatch">
/// For <see cref="FetchOutcome.Malformed"/>: a mismatch that suggests wrong local chain rules rather than misbehavior. Otherwise
/// null.
/// </param>
/// <param name="IsQueued">
/// True if the block has the expected hash and was passed to the store writer. Otherwise it is in quarantine.
/// </param>
public readonly record struct FetchReply(
    ulong RequestId, PeerKey Peer, ulong Number, FetchOutcome Outcome,
    BlockRecord? Block, ChainRulesMismatch? RulesMismatch = null, bool IsQueued = false);
