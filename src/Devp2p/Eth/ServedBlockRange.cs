using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>The blocks that a server holds with their bodies, without a gap. Headers may reach further down.</summary>
/// <param name="LastTimestamp">Its timestamp in seconds since 1970: it tells which forks have passed.</param>
public readonly record struct ServedBlockRange(ulong First, ulong Last, Hash32 LastHash, ulong LastTimestamp)
{
    internal EthRange Range => new(First, Last, LastHash);
}
