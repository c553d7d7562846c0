using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Streaming.Members;

/// <summary>
/// Recovers the senders of a stream's next blocks into the cache while the stream writes its current block. Recovery takes half
/// of a record's CPU time, and would otherwise limit a stream to one core. Thread-safe.
/// </summary>
/// <param name="blocksMax">
/// Returns the maximum number of blocks in progress, for all streams together. It also bounds the memory of their copies.
/// </param>
internal sealed class SenderPrefetcher(SenderCache cache, BlockThreads threads, Func<int> blocksMax)
{
    private readonly Lock _lock = new();
    private readonly HashSet<Hash32> _running = [];

    /// <summary>Starts with the first blocks that are not cached, as far as the limit allows.</summary>
    /// <param name="next">The blocks after the current one. They are not used once this method has returned.</param>
    /// <returns>A task that completes when the senders of those blocks are cached.</returns>
    public Task PrefetchAsync(ChainSpec chain, ReadOnlySpan<ServedBlock> next)
    {
        int limit = blocksMax();
        List<Task> started = [];
        foreach (ServedBlock block in next[..Math.Min(next.Length, 2 * limit)])
        {
            if (cache.Find(block.Block.Hash) is null && TryBegin(block.Block.Hash, limit))
                started.Add(RecoverAsync(block.Block.Hash, block.Wire.ToArray(), chain.VersionAt(block.Timestamp)));
        }

        return Task.WhenAll(started);
    }

    private bool TryBegin(Hash32 block, int limit)
    {
        lock (_lock) return _running.Count < limit && _running.Add(block);
    }

    private async Task RecoverAsync(Hash32 block, byte[] wire, PayloadVersion version)
    {
        try
        {
            await threads.RunAsync(() => TryRecover(wire, version));
        }
        finally
        {
            lock (_lock) _running.Remove(block);
        }
    }

    /// <returns>False if the block is damaged. The stream reports that when it reaches the block.</returns>
    private bool TryRecover(byte[] wire, PayloadVersion version)
    {
        bool isRead = PayloadResponse.TryUnpack(wire, version, out ExecutionPayloadView payload, out byte[] ssz);
        if (isRead)
        {
            BlockSenders senders = cache.Of(payload);
            for (int i = 0; i < payload.Transactions.Count; i++)
            {
                if (TransactionView.TryRead(payload.Transactions[i], out TransactionView transaction))
                    BlockSenders.Find(senders, transaction, i);
            }
        }

        if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        return isRead;
    }
}
