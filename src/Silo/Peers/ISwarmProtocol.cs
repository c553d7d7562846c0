using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Peers;

/// <summary>A module's protocol on the silo's swarm. It is disposed at shutdown, before in-flight fetches are drained.</summary>
internal interface ISwarmProtocol : IAsyncDisposable
{
    /// <summary>Starts the protocol. Grains can already be called, and the swarm does not listen yet.</summary>
    void Begin(Swarm swarm);
}
