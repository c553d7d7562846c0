namespace OpSync.Libp2p.Swarms;

/// <summary>How a dial ended. Where several addresses failed in different ways, the later value is reported.</summary>
public enum DialOutcome
{
    Connected,

    /// <summary>There is no address, the name did not resolve, or no listener responded.</summary>
    Unreachable,

    /// <summary>The dial did not complete within <see cref="SwarmOptions.DialTimeout"/>.</summary>
    Timeout,

    /// <summary><see cref="Swarm.Access"/> forbids the peer or the address.</summary>
    Forbidden,

    /// <summary>Secured, but without a common muxer.</summary>
    MuxerFailed,

    /// <summary>The remote does not support Noise, or its handshake is invalid.</summary>
    SecurityFailed,

    /// <summary>The remote has a different peer ID than expected.</summary>
    WrongPeer,

    /// <summary>Too many connections or dials on our side.</summary>
    LimitReached,

    /// <summary>The remote is the local peer.</summary>
    SelfDial,
}
