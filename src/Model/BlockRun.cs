using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A contiguous run of canonical blocks that are durably stored and linked by parent hash.</summary>
/// <param name="LastHash">Hash of the highest block. If it is trusted, so is the whole run.</param>
/// <param name="FirstParentHash">Parent hash of the lowest block, which extends trust below the run.</param>
public readonly record struct BlockRun(BlockRange Range, Hash32 LastHash, Hash32 FirstParentHash);
