using System.Collections.Frozen;

namespace OpSync.Silo.Peers;

/// <summary>The identities of all silos of this cluster, this one included. They share one store, so no silo needs to ask another
/// for blocks. Thread-safe.</summary>
internal sealed class ClusterPeerIds
{
    private volatile FrozenSet<string> _ids = [];

    /// <summary>True for a silo of this cluster.</summary>
    public bool Contains(PeerKey peer) => _ids.Contains(peer.Value);

    /// <summary>Adds what was learned.</summary>
    public void Add(IEnumerable<string> ids) => _ids = [.. _ids, .. ids];
}
