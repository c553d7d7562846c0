using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>A claimed block, and the Unix time at which the claim was seen.</summary>
internal readonly record struct ObservedClaim(BlockId Claim, ulong SeenAt);
