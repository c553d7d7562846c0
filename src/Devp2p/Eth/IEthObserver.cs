using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// Notified when execution clients connect and disconnect. Calls are ordered per peer, run on any thread, and must not block.
/// </summary>
public interface IEthObserver
{
    /// <summary>Called when a client is ready for requests.</summary>
    void Connected(EthPeer peer);

    /// <summary>Called when a client has disconnected.</summary>
    void Ended(EthPeer peer, ConnectionEnd end);
}
