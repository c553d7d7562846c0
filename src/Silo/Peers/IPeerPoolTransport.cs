using OpSync.Devp2p.Records;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>The connections of a <see cref="PeerPool"/>: libp2p or devp2p, for one chain.</summary>
internal interface IPeerPoolTransport
{
    /// <summary>True if this silo subscribes to the chain's gossip on this transport.</summary>
    bool ExpectsGossip { get; }

    /// <summary>True if a peer ID belongs to this transport.</summary>
    bool Owns(string id);

    /// <summary>Returns the peer of a record, or null if it is on another chain or cannot be dialed.</summary>
    PeerCandidate? Match(NodeRecord record);

    /// <summary>Returns the connected peers by ID.</summary>
    IReadOnlyDictionary<string, PeerActivity> GetConnected();

    /// <summary>Dials once. <see cref="GetConnected"/> shows the result.</summary>
    Task DialAsync(PeerCandidate peer, CancellationToken cancellationToken);

    /// <summary>Closes a connection, unless something other than discovery needs it.</summary>
    void Release(string id);
}
