using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>A block that cannot be finalized because a client rejects it and no signature covers it.</summary>
internal readonly record struct FinalityHold(BlockId Block, string Node);
