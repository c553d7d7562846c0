namespace OpSync.Sync.Peers;

/// <summary>A peer that serves blocks and has its grain on this silo.</summary>
/// <param name="Addresses">Multiaddrs at which another silo may reach it.</param>
/// <param name="IsOpSync">True for another OpSync instance.</param>
public sealed record HostedPeer(string Id, IReadOnlyList<string> Addresses, bool IsOpSync, bool IsConnected);
