using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>An L1 block reference as in op-node's <c>optimism_syncStatus</c>. All zero while unknown.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
public readonly record struct L1BlockRef(BlockId Id, Hash32 ParentHash, ulong Timestamp);
