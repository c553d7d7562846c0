using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Following;

/// <summary>Result of requesting the block at a height from trusted sources.</summary>
/// <param name="Problem">The human-readable failure of each source; null if there is a block.</param>
/// <param name="IsTemporary">True if a source that failed was only unavailable, and may have the block.</param>
internal sealed record SourceBlockResult(BlockId? Block, string? Problem = null, bool IsTemporary = false);
