namespace OpSync.Model;

/// <summary>Where a peer comes from, as far as it tells whether two peers may be one party.</summary>
/// <param name="Site">The subnet it is connected from, as text; null if unknown, which counts as one of its own.</param>
/// <param name="IsOperatorConfigured">The operator named or protects it: it stands for itself, wherever it is.</param>
public readonly record struct PeerOrigin(string? Site, bool IsOperatorConfigured = false)
{
    /// <summary>How many parties some peers are at least: who shares a subnet costs one liar no more than one process each.</summary>
    public static int CountParties(IEnumerable<(PeerKey Peer, PeerOrigin Origin)> peers) =>
        peers.Select(p => p.Origin.IsOperatorConfigured || p.Origin.Site is null ? p.Peer.Value : p.Origin.Site).Distinct().Count();
}
