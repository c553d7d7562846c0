using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>A charge that waits for proof. Either the peer sent a block that the configured rules of its chain do not admit, and
/// it is not known which of the two is wrong. Or it sent another block than a range trusts, at a height that was final by
/// then.</summary>
/// <param name="Hash">Hash of the block as text; empty where its layout is unknown.</param>
/// <param name="Gap">How it leaves the rules; the default where it does not.</param>
public sealed record PendingPenalty(ulong ChainId, ulong Number, string Hash, ChainRulesMismatchKind Gap)
{
    /// <summary>The charge that follows from an answer.</summary>
    public static PendingPenalty Of(ulong chainId, in ChainRulesMismatch gap) => new(chainId, gap.Number, gap.Hash == default ? "" : gap.Hash.ToString(), gap.Kind);

    /// <summary>The charge that follows from another block than a range trusts.</summary>
    public static PendingPenalty Of(ulong chainId, BlockId sent) => new(chainId, sent.Number, sent.Hash.ToString(), default);

    /// <summary>Whether a block that was accepted at this height proves a lie. The same block proves that the rules were
    /// wrong.</summary>
    public bool IsProvenBy(Hash32 accepted) => Hash != accepted.ToString();
}
