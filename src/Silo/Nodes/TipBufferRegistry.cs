using System.Collections.Concurrent;
using OpSync.Codec.OpStack;
using OpSync.Sync.Nodes.Tip;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>The recent signed blocks of all chains of a silo.</summary>
internal sealed class TipBufferRegistry
{
    private readonly ConcurrentDictionary<ulong, TipBuffer> _tips = new();

    /// <summary>Returns the signed blocks of a chain.</summary>
    public TipBuffer GetTip(ulong chainId) => _tips.GetOrAdd(chainId, static _ => new TipBuffer());

    /// <summary>Passes a newly received signed block to the tip path.</summary>
    public void OnSignedBlock(ChainSpec chain, StoredBlock block)
    {
        // Fork choice ignores a block that is too high for its timestamp, so it would never reorg a client away from it.
        if (block.Number > (chain.ExpectedNumberAt(block.Timestamp) ?? chain.Genesis.Number)) return;
        GetTip(chain.ChainId).Add(block);
    }
}
