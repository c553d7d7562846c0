namespace OpSync.Sync.Peers;

/// <summary>A peer or a network in the <see cref="ClusterBlocklist"/>.</summary>
/// <param name="Subject">The peer ID or network, as a string.</param>
/// <param name="IsPeer">True for a peer, false for a network.</param>
/// <param name="Until">When the entry expires; null for never.</param>
/// <param name="From">IP addresses that are blocked together with the peer.</param>
/// <param name="ByOperator">True for an operator's block, false for an automatic ban.</param>
/// <param name="Version">The blocklist version that added the entry.</param>
/// <param name="Sequence">Sequence number of the update that reported it; 0 for a network.</param>
public sealed record BlocklistEntry(
    string Subject, bool IsPeer, DateTimeOffset? Until, IReadOnlyList<string> From,
    bool ByOperator, long Version = 0, long Sequence = 0)
{
    /// <summary>Returns true if the entry has expired.</summary>
    public bool HasEnded(DateTimeOffset now) => Until <= now;

    /// <summary>Returns true if the other entry has the same effect.</summary>
    public bool IsEquivalentTo(BlocklistEntry other) =>
        Until == other.Until && ByOperator == other.ByOperator && From.SequenceEqual(other.From, StringComparer.Ordinal);
}
