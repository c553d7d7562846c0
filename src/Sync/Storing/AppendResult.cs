using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>The result of appending one block. All results are durable when they are returned.</summary>
/// <param name="Inserted">False if the block was already stored.</param>
/// <param name="Conflict">
/// The other hash, if the height keeps a different block; this block's own hash, if it is rejected; null if it is canonical.
/// </param>
/// <param name="Replaced">The previous canonical hash, if a higher rank replaced it.</param>
public readonly record struct AppendResult(BlockId Block, bool Inserted, Hash32? Conflict, Hash32? Replaced);
