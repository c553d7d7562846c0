using OpSync.Libp2p.Swarms;

namespace OpSync.PeerKit;

/// <summary>Limits that a loaded machine does not reach. A test of a specific limit sets its own.</summary>
internal static class Patient
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public static readonly SwarmOptions Swarm = new()
    {
        DialTimeout = Patience,
        UpgradeTimeout = Patience,
        NegotiateTimeout = Patience,
        IdentifyTimeout = Patience,
        LingerTimeout = Patience,
        DrainTimeout = Patience,
    };
}
