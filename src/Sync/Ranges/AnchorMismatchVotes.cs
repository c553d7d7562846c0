using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>
/// Records which peers served which conflicting hash at the anchor's height, until it is decided whether they or the anchor are
/// wrong.
/// </summary>
internal sealed class AnchorMismatchVotes
{
    /// <summary>
    /// Maximum number of distinct hashes. Beyond it, the hash with the fewest senders is evicted, so that malicious peers with
    /// one hash each cannot displace peers that agree.
    /// </summary>
    public const int HashesMax = 256;

    /// <summary>Maximum number of senders recorded per hash.</summary>
    public const int SendersMax = 64;

    private readonly List<(Hash32 Hash, List<PeerKey> Senders, bool IsHeldBack)> _votes = [];

    /// <summary>True if any peer disagreed with the anchor.</summary>
    public bool Any => _votes.Count > 0;

    /// <summary>Time of the first disagreement.</summary>
    public TimeSpan Since { get; private set; }

    /// <summary>The votes, used for penalties. Deferred ones are penalized by the peer's policy instead.</summary>
    public IReadOnlyList<(Hash32 Hash, List<PeerKey> Senders, bool IsHeldBack)> Votes => _votes;

    /// <summary>Records a vote. Only a peer's latest vote counts.</summary>
    /// <param name="hash">The hash that the peer served.</param>
    /// <param name="isDeferred">
    /// True if the block also violates the chain rules, so that the peer's policy defers the penalty.
    /// </param>
    public void Add(Hash32 hash, PeerKey peer, TimeSpan now, bool isDeferred = false)
    {
        if (!Any) Since = now;
        int previous = _votes.FindIndex(a => a.Senders.Contains(peer));
        if (previous >= 0 && _votes[previous].Hash == hash) return;
        if (previous >= 0)
        {
            _votes[previous].Senders.Remove(peer);
            if (_votes[previous].Senders.Count == 0) _votes.RemoveAt(previous);
        }

        int known = _votes.FindIndex(a => a.Hash == hash);
        if (known >= 0)
        {
            if (_votes[known].Senders.Count < SendersMax) _votes[known].Senders.Add(peer);
            return;
        }

        if (_votes.Count == HashesMax) _votes.Remove(_votes.MinBy(static a => a.Senders.Count));
        _votes.Add((hash, [peer], isDeferred));
    }

    /// <summary>Returns the hash with the most votes.</summary>
    public (Hash32 Hash, List<PeerKey> Senders) Strongest()
    {
        (Hash32 Hash, List<PeerKey> Senders, bool) best = _votes[0];
        foreach ((Hash32 Hash, List<PeerKey> Senders, bool) vote in _votes)
        {
            if (vote.Senders.Count > best.Senders.Count) best = vote;
        }

        return (best.Hash, best.Senders);
    }

    /// <summary>Returns true if a vote is recorded for the peer.</summary>
    public bool HasVoted(PeerKey peer) => _votes.Exists(a => a.Senders.Contains(peer));

    public void Clear() => _votes.Clear();
}
