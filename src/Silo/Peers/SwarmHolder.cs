using OpSync.Contracts;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Peers;

/// <summary>Holds the silo's swarm, which is created at startup after the grains that may need it.</summary>
internal sealed class SwarmHolder
{
    private Swarm? _swarm;

    /// <exception cref="InvalidOperationException">The silo has not started yet.</exception>
    public Swarm Value => _swarm ?? throw new SiloNotReadyException("The silo's swarm has not started yet.");

    /// <summary>True once the swarm is set.</summary>
    public bool IsReady => _swarm is not null;

    /// <summary>Sets the swarm. Called once.</summary>
    public void Set(Swarm swarm) => _swarm = swarm;
}
