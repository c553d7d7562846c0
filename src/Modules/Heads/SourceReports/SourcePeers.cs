namespace OpSync.Modules.Heads.SourceReports;

/// <summary>A trusted source as a member of the gossip network.</summary>
/// <param name="Host">The source's address, for display.</param>
/// <param name="Peers">Multiaddrs of the peers that are connected to it, except OpSync instances.</param>
internal sealed record SourcePeers(string Host, string PeerId, IReadOnlyList<string> Peers);
