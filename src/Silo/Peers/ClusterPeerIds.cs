using System.Collections.Frozen;

namespace OpSync.Silo.Peers;

/// <summary>
/// The peer IDs of all silos in this cluster, including this one. They share one store, so they never request blocks from each
/// other. Thread-safe.
/// </summary>
internal sealed class ClusterPeerIds
{
    private volatile FrozenSet<string> _ids = [];

    /// <summary>True for a silo of this cluster.</summary>
    public bool Contains(PeerKey peer) => _ids.Contains(peer.Value);

    /// <summary>Adds peer IDs.</summary>
    public void Add(IEnumerable<string> ids) => _ids = [.. _ids, .. ids];
}
