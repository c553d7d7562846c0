namespace OpSync.Grains.Cluster;

/// <summary>Decides which silo of a cluster downloads from a peer.</summary>
public interface IPeerPlacement
{
    /// <summary>Returns the silo that is waiting to take over a peer, and is already connected to it; otherwise null.</summary>
    SiloAddress? FindDestination(PeerKey peer);
}
