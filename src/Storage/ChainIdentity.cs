using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Storage;

/// <summary>Identifies the chain that a data directory is permanently bound to.</summary>
/// <param name="ChainId">Chain ID of the rollup.</param>
/// <param name="GenesisHash">Hash of the L2 genesis block, which distinguishes devnets that share a chain ID.</param>
public readonly record struct ChainIdentity(ulong ChainId, Hash32 GenesisHash)
{
    /// <summary>Returns a chain's identity.</summary>
    public static ChainIdentity Of(ChainSpec chain) => new(chain.ChainId, chain.Genesis.Hash);

    /// <summary><c>chain id (genesis 0x...)</c>.</summary>
    public override string ToString() => $"chain {ChainId} (genesis {GenesisHash})";
}
