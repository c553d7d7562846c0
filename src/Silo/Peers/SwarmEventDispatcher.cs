using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Peers;

/// <summary>Forwards swarm events to all registered observers.</summary>
internal sealed class SwarmEventDispatcher : ISwarmObserver
{
    private readonly Lock _lock = new();
    private volatile ISwarmObserver[] _observers = [];

    /// <summary>The gossip router among the observers; null while no chain is followed.</summary>
    public Gossipsub? Gossip => _observers.OfType<Gossipsub>().FirstOrDefault();

    public void Add(ISwarmObserver observer)
    {
        lock (_lock) _observers = [.. _observers, observer];
    }

    public void Remove(ISwarmObserver observer)
    {
        lock (_lock) _observers = [.. _observers.Where(o => o != observer)];
    }

    public void Connected(ConnectionInfo connection)
    {
        foreach (ISwarmObserver observer in _observers) observer.Connected(connection);
    }

    public void Disconnected(ConnectionInfo connection, string reason)
    {
        foreach (ISwarmObserver observer in _observers) observer.Disconnected(connection, reason);
    }

    public void Identified(PeerId peer, IdentifyInfo info)
    {
        foreach (ISwarmObserver observer in _observers) observer.Identified(peer, info);
    }
}
