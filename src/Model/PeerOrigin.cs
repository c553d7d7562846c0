namespace OpSync.Model;

/// <summary>A peer's network origin, used to detect whether two peers may belong to the same party.</summary>
/// <param name="Site">The subnet it connects from. Null if unknown, which counts as a separate party.</param>
/// <param name="IsOperatorConfigured">
/// True if the operator configured or protected the peer. It then counts as a separate party in any subnet.
/// </param>
public readonly record struct PeerOrigin(string? Site, bool IsOperatorConfigured = false)
{
    /// <summary>
    /// Counts the independent parties among the peers. Peers in one subnet count once, because each costs an attacker only a
    /// process.
    /// </summary>
    public static int CountParties(IEnumerable<(PeerKey Peer, PeerOrigin Origin)> peers) =>
        peers.Select(p => p.Origin.IsOperatorConfigured || p.Origin.Site is null ? p.Peer.Value : p.Origin.Site)
            .Distinct().Count();
}
