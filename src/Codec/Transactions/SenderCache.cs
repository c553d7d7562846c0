using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Transactions;

/// <summary>LRU cache of recovered senders, which take half of the time to write a block's transactions or receipts.</summary>
/// <param name="bytesMax">Maximum total size in bytes.</param>
public sealed class SenderCache(long bytesMax) : SizedLruCache<BlockSenders>(bytesMax, static senders => senders.Size)
{
    /// <summary>Returns the senders of a block.</summary>
    /// <param name="payload">A block whose hash has been verified, so that the hash identifies its transactions.</param>
    public BlockSenders Of(ExecutionPayloadView payload)
    {
        if (Find(payload.BlockHash) is { } cached) return cached;
        BlockSenders created = new(payload.Transactions.Count);
        Add(payload.BlockHash, created);
        return Find(payload.BlockHash) ?? created;   // another thread may have added its own first
    }
}
