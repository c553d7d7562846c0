using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Identify;

namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Receives connection events one at a time, in order, on a dedicated task. A slow observer delays only later events.
/// </summary>
public interface ISwarmObserver
{
    void Connected(ConnectionInfo connection);

    void Disconnected(ConnectionInfo connection, string reason);

    /// <summary>Called when a peer sends or updates its identify information.</summary>
    void Identified(PeerId peer, IdentifyInfo info);
}
