using OpSync.Codec.OpStack;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway;

/// <summary>A chain as the gateway serves it.</summary>
/// <param name="Name">Name in paths and for people, besides the chain id: letters, digits and dashes.</param>
public sealed record GatewayChain(string Name, ChainSpec Spec)
{
    private volatile GatewayChain? _current;   // what was taken since

    /// <summary>The rollup configuration as <c>optimism_rollupConfig</c> answers it, one JSON object; null for that of a
    /// known network, or else what OpSync knows of the chain, which lacks the keys that say nothing about blocks.</summary>
    public ReadOnlyMemory<byte>? RollupConfigJson { get => _current is { } current ? current.RollupConfigJson : field; init; }

    /// <summary>Who is asked for safe, finalized and L1 references; nobody, and they are an error.</summary>
    public IReadOnlyList<TrustedSourceSettings> Sources { get => _current?.Sources ?? field; init; } = [];

    /// <summary>Whether an administrator who posts a block vouches for it: then it is stored under rank "configured". Else it is
    /// stored only where an anchor or a stored block names it, and waits in quarantine otherwise.</summary>
    public bool TrustPostedBlocks { get => _current?.TrustPostedBlocks ?? field; init; }

    public ulong ChainId => Spec.ChainId;

    /// <summary>Goes on with other fork times, and another setting of its sources and of blocks that are posted.</summary>
    internal void Update(GatewayChain current)
    {
        Spec.AdoptForkTimes(current.Spec);
        _current = current;
    }
}
