using System.Collections.Concurrent;
using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Tip;

/// <summary>The recent signed blocks of all chains of a silo.</summary>
/// <remarks>
/// The buffers share a limit that is separate from the memory budget, because queued writes fill that budget during an outage of
/// the store, which is when clients depend on these blocks.
/// </remarks>
/// <param name="bytesMax">The limit. Each chain keeps its latest block even above it.</param>
internal sealed class TipBufferRegistry(long bytesMax = TipBuffer.BytesMax)
{
    private readonly ConcurrentDictionary<ulong, TipBuffer> _tips = new();
    private readonly Lock _evictionLock = new();

    /// <summary>Total size of the buffered blocks.</summary>
    public long Bytes => _tips.Sum(static tip => tip.Value.Bytes);

    /// <summary>Returns the limit for a memory budget: a quarter of it, and at least what one chain may hold.</summary>
    public static long LimitFor(long memoryBudget) => Math.Max(TipBuffer.BytesMax, memoryBudget / 4);

    /// <summary>Returns the signed blocks of a chain.</summary>
    public TipBuffer GetTip(ulong chainId) => _tips.GetOrAdd(chainId, static _ => new TipBuffer());

    /// <summary>Passes a newly received signed block to the tip path. It never waits for memory, and never fails.</summary>
    public void OnSignedBlock(ChainSpec chain, StoredBlock block)
    {
        // Fork choice ignores a block that is too high for its timestamp, so it would never reorg a client away from it.
        if (block.Number > (chain.ExpectedNumberAt(block.Timestamp) ?? chain.Genesis.Number)) return;
        GetTip(chain.ChainId).Add(block);
        lock (_evictionLock)
        {
            while (Bytes > bytesMax && TryEvictFromLargest())
            {
            }
        }
    }

    private bool TryEvictFromLargest() =>
        _tips.Select(static tip => tip.Value).OrderByDescending(static tip => tip.Bytes).Any(static tip => tip.TryEvictOldest());
}
