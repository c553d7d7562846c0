using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>The chain that a node follows: any one, not only of the OP Stack.</summary>
/// <param name="NetworkId">The chain id, on OP Stack chains.</param>
/// <param name="ForksNow">Its forks. Those that are still to come may change.</param>
public sealed record EthChain(ulong NetworkId, Func<ForkList> ForksNow)
{
    /// <summary>One whose forks stay as they are.</summary>
    public EthChain(ulong networkId, ForkList forks)
        : this(networkId, () => forks)
    {
    }

    public ForkList Forks => ForksNow();

    internal EthStatus StatusOf(ServedBlockRange served) => new(
        EthProtocol.Version, NetworkId, Forks.Genesis, Forks.At(served.Last, served.LastTimestamp), served.Range);

    /// <summary>Whether a peer says that it follows this chain, by whatever rules.</summary>
    internal bool IsSameChain(EthStatus status) => status.NetworkId == NetworkId && status.Genesis == Forks.Genesis;

    /// <summary>Null if it fits. The peer's range does not have to: it may hold more than it says, or less.</summary>
    /// <param name="served">What we hold: forks count from our newest block.</param>
    internal EndCause? Validate(EthStatus status, ServedBlockRange served)
    {
        if (status.Version != EthProtocol.Version || !status.Range.IsValid) return EndCause.BadMessage;
        if (!IsSameChain(status)) return EndCause.OtherChain;
        return Forks.Validate(status.ForkId, served.Last, served.LastTimestamp) == ForkIdVerdict.Fits ? null : EndCause.OtherForks;
    }
}
