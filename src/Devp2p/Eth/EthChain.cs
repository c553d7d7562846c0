using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>The chain that a node follows; not necessarily an OP Stack chain.</summary>
/// <param name="NetworkId">The chain ID, on OP Stack chains.</param>
/// <param name="ForksNow">Returns the current hardfork list. Future hardforks may change.</param>
public sealed record EthChain(ulong NetworkId, Func<ForkList> ForksNow)
{
    /// <summary>Creates a chain with a fixed hardfork list.</summary>
    public EthChain(ulong networkId, ForkList forks)
        : this(networkId, () => forks)
    {
    }

    public ForkList Forks => ForksNow();

    internal EthStatus StatusOf(ServedBlockRange served) => new(
        EthProtocol.Version, NetworkId, Forks.Genesis, Forks.At(served.Last, served.LastTimestamp), served.Range);

    /// <summary>Whether a peer reports this chain's network ID and genesis, regardless of its fork ID.</summary>
    internal bool IsSameChain(EthStatus status) => status.NetworkId == NetworkId && status.Genesis == Forks.Genesis;

    /// <summary>
    /// Returns null if the peer's status is compatible. Its block range is not compared with ours, because it may be inaccurate.
    /// </summary>
    /// <param name="served">The served blocks. The fork ID is evaluated at the latest one.</param>
    internal EndCause? Validate(EthStatus status, ServedBlockRange served)
    {
        if (status.Version != EthProtocol.Version || !status.Range.IsValid) return EndCause.BadMessage;
        if (!IsSameChain(status)) return EndCause.OtherChain;
        return Forks.Validate(status.ForkId, served.Last, served.LastTimestamp) == ForkIdVerdict.Fits
            ? null
            : EndCause.OtherForks;
    }
}
