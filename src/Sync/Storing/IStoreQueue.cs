using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>The input queue of the silo's single store writer.</summary>
public interface IStoreQueue
{
    /// <summary>
    /// Enqueues a verified block. The writer takes over its budget lease, releases it once the block is durable, and then sends
    /// an acknowledgment to the range.
    /// </summary>
    /// <returns>False if the chain's queue is full, in which case the caller keeps the lease.</returns>
    bool TryEnqueue(StoreJob job);

    /// <summary>Returns true if the block is enqueued and not yet acknowledged.</summary>
    bool IsQueued(ulong chainId, Hash32 hash);
}
