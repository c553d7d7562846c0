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
            $"sent a payload of a newer fork than the local chain rules expect at block {Number}",
        ChainRulesMismatchKind.OlderFork =>
            $"sent a payload of an older fork than the local chain rules expect at block {Number}",
        ChainRulesMismatchKind.OtherTime => $"sent block {Number} with a timestamp that does not match the local chain rules",
        ChainRulesMismatchKind.UnknownFork => $"sent a payload of a fork that does not exist at block {Number}",
        _ when Outcome == FetchOutcome.HashMismatch => $"sent block {Number} with the wrong hash",
        _ => $"sent malformed data for block {Number}",
    };
}
