using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>
/// A penalty that is deferred until there is proof. Either the peer sent a block that violates the configured chain rules, and it
/// is unknown which of the two is wrong, or it sent a block that conflicts with a range's trusted hash at an already finalized
/// height.
/// </summary>
/// <param name="Hash">The block hash as a string; empty if the payload's layout is unknown.</param>
/// <param name="Gap">How the block violates the rules; the default value if it does not.</param>
public sealed record PendingPenalty(ulong ChainId, ulong Number, string Hash, ChainRulesMismatchKind Gap)
{
    /// <summary>Creates the pending penalty for a chain rules mismatch.</summary>
    public static PendingPenalty Of(ulong chainId, in ChainRulesMismatch gap) =>
        new(chainId, gap.Number, gap.Hash == default ? "" : gap.Hash.ToString(), gap.Kind);

    /// <summary>Creates the pending penalty for a block that conflicts with a range's trusted hash.</summary>
    public static PendingPenalty Of(ulong chainId, BlockId sent) => new(chainId, sent.Number, sent.Hash.ToString(), default);

    /// <summary>
    /// Returns true if the block accepted at this height proves misbehavior. If it is the same block, the rules were wrong
    /// instead.
    /// </summary>
    public bool IsProvenBy(Hash32 accepted) => Hash != accepted.ToString();
}
