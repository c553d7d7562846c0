namespace OpSync.Devp2p.Discovery;

/// <summary>Number of known nodes, of nodes that have responded, and of established sessions.</summary>
public readonly record struct DiscoveryStatus(int Known, int Proven, int Sessions);
