using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A run of consecutive canonical blocks that are durably stored and hash-linked to each other.</summary>
/// <param name="LastHash">Hash of the highest block: trust enters the island here.</param>
/// <param name="FirstParentHash">Parent hash of the lowest block: trust leaves the island here.</param>
public readonly record struct BlockRun(BlockRange Range, Hash32 LastHash, Hash32 FirstParentHash);
