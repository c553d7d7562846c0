using OpSync.Codec.OpStack;

namespace OpSync.Sync.Peers;

/// <summary>The proven misbehavior for which a peer is in cooldown or banned.</summary>
/// <param name="ChainId">The chain; 0 if unknown.</param>
/// <param name="Gap">How the block violated the chain rules, if that was the offense.</param>
public sealed record ProvenMisbehavior(ulong ChainId, ulong Number, FetchOutcome Outcome, ChainRulesMismatchKind? Gap = null)
{
    /// <summary>Describes the offense, as a phrase that follows the peer's name.</summary>
    public string Text => Gap switch
    {
        ChainRulesMismatchKind.NewerFork =>
            $"sent a payload of a newer fork than the chain has at block {Number} by the rules here",
        ChainRulesMismatchKind.OlderFork =>
            $"sent a payload of an older fork than the chain has at block {Number} by the rules here",
        ChainRulesMismatchKind.OtherTime => $"sent a block {Number} with another timestamp than the rules here give it",
        ChainRulesMismatchKind.UnknownFork => $"sent a payload of a fork that does not exist at block {Number}",
        _ when Outcome == FetchOutcome.HashMismatch => $"sent another block {Number} than the chain has",
        _ => $"sent bytes that are no block {Number}",
    };
}
