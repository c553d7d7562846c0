using OpSync.Codec.OpStack;

namespace OpSync.Sync.Peers;

/// <summary>The proven fault for which a peer rests or is banned.</summary>
/// <param name="ChainId">Chain; 0 where it is not known.</param>
/// <param name="Gap">How the block left the rules of the chain, if that was the offence.</param>
public sealed record ProvenMisbehavior(ulong ChainId, ulong Number, FetchOutcome Outcome, ChainRulesMismatchKind? Gap = null)
{
    /// <summary>What the peer did, in words that follow its name.</summary>
    public string Text => Gap switch
    {
        ChainRulesMismatchKind.NewerFork => $"sent a payload of a newer fork than the chain has at block {Number} by the rules here",
        ChainRulesMismatchKind.OlderFork => $"sent a payload of an older fork than the chain has at block {Number} by the rules here",
        ChainRulesMismatchKind.OtherTime => $"sent a block {Number} with another timestamp than the rules here give it",
        ChainRulesMismatchKind.UnknownFork => $"sent a payload of a fork that does not exist at block {Number}",
        _ when Outcome == FetchOutcome.HashMismatch => $"sent another block {Number} than the chain has",
        _ => $"sent bytes that are no block {Number}",
    };
}
