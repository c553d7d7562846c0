using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>Who named which other hash at the anchor's height, until it is decided who is wrong: they or the anchor.</summary>
internal sealed class AnchorMismatchVotes
{
    /// <summary>Different hashes remembered. Of more, the one that fewest peers named is dropped, so that liars with a hash each
    /// cannot drown those that agree.</summary>
    public const int HashesMax = 256;

    /// <summary>Senders remembered per hash.</summary>
    public const int SendersMax = 64;

    private readonly List<(Hash32 Hash, List<PeerKey> Senders, bool IsHeldBack)> _votes = [];

    /// <summary>True if anybody disagreed.</summary>
    public bool Any => _votes.Count > 0;

    /// <summary>Time of the first disagreement.</summary>
    public TimeSpan Since { get; private set; }

    /// <summary>The answers, for charging; those held back are charged elsewhere.</summary>
    public IReadOnlyList<(Hash32 Hash, List<PeerKey> Senders, bool IsHeldBack)> Votes => _votes;

    /// <summary>Records an answer. A peer has one voice: what it says last.</summary>
    /// <param name="hash">The hash it names.</param>
    /// <param name="isDeferred">The block does not fit the rules of the chain either, so that its policy holds the charge
    /// back.</param>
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

    /// <summary>The hash most peers named.</summary>
    public (Hash32 Hash, List<PeerKey> Senders) Strongest()
    {
        (Hash32 Hash, List<PeerKey> Senders, bool) best = _votes[0];
        foreach ((Hash32 Hash, List<PeerKey> Senders, bool) vote in _votes)
        {
            if (vote.Senders.Count > best.Senders.Count) best = vote;
        }

        return (best.Hash, best.Senders);
    }

    /// <summary>True if the peer named a hash that is remembered.</summary>
    public bool HasVoted(PeerKey peer) => _votes.Exists(a => a.Senders.Contains(peer));

    public void Clear() => _votes.Clear();
}
