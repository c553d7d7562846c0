using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>The contiguous range of full blocks that is served. Headers may extend further back.</summary>
/// <param name="LastTimestamp">Unix timestamp of the last block, which determines the active hardforks.</param>
public readonly record struct ServedBlockRange(ulong First, ulong Last, Hash32 LastHash, ulong LastTimestamp)
{
    internal EthRange Range => new(First, Last, LastHash);
}
