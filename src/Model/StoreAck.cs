using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>The store's acknowledgment of one block.</summary>
/// <param name="Conflict">
/// Null if the block is durable and canonical. Otherwise the hash that remains canonical at its height, set by an equal or higher
/// rank.
/// </param>
public readonly record struct StoreAck(BlockId Block, Hash32? Conflict);
