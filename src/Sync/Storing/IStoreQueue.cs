using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>The input queue of the silo's single store writer.</summary>
public interface IStoreQueue
{
    /// <summary>True while this silo has lost the store and another has not. It then accepts no blocks of ranges.</summary>
    bool IsEvacuating { get; }

    /// <summary>
    /// Enqueues a verified block. The writer takes over its budget lease, releases it once the block is durable, and then sends
    /// an acknowledgment to the range.
    /// </summary>
    /// <returns>False if the chain's queue is full, in which case the caller keeps the lease.</returns>
    bool TryEnqueue(StoreJob job);

    /// <summary>Lets a range wait for a block that is already enqueued, as if it had enqueued the block itself.</summary>
    /// <returns>False if the block is not enqueued.</returns>
    bool TryJoin(RangeKey range, Hash32 hash, TrustRank rank);

    /// <summary>Returns true if the block is enqueued and not yet acknowledged.</summary>
    bool IsQueued(ulong chainId, Hash32 hash);
}
