namespace OpSync.Sync.Peers;

/// <summary>The properties of a peer's connection that determine its request rate.</summary>
/// <param name="MayGrantMore">True for another OpSync instance, which may allow a higher rate than op-node.</param>
/// <param name="ServesRuns">True if the peer serves consecutive blocks in one response.</param>
public readonly record struct PeerCapabilities(bool MayGrantMore, bool ServesRuns);
