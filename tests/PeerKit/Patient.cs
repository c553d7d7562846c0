using OpSync.Libp2p.Swarms;

namespace OpSync.PeerKit;

/// <summary>Limits that a loaded machine does not reach. A test of a specific limit sets its own.</summary>
internal static class Patient
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    public static readonly SwarmOptions Swarm = new()
    {
        DialTimeout = s_patience,
        UpgradeTimeout = s_patience,
        NegotiateTimeout = s_patience,
        IdentifyTimeout = s_patience,
        LingerTimeout = s_patience,
        DrainTimeout = s_patience,
    };
}
