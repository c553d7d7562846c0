using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>When peers disagree with the anchor, decides whether the peers or the anchor are wrong.</summary>
/// <remarks>While this is undecided, the anchor's height is requested from several peers concurrently.</remarks>
internal sealed class AnchorMismatchResolver(RangeSyncContext range, FaultAttribution faults)
{
    /// <summary>Maximum number of peers listed in a message.</summary>
    private const int NamesMax = 8;

    private readonly AnchorMismatchVotes _votes = new();
    private readonly PeerTable _peers = range.Requests.Peers;
    private readonly RequestWindow _window = range.Requests.Window;
    private bool _isUnconfirmed;

    /// <summary>True if a peer disagrees with the anchor and the disagreement is unresolved.</summary>
    public bool IsOpen => _votes.Any;

    /// <summary>True once all usable peers have been tried without confirming the anchor, until one does.</summary>
    public bool IsUnconfirmed => _isUnconfirmed && range.Cursor == 0;

    /// <summary>Known peers that are temporarily unavailable: in cooldown, or being dialed.</summary>
    public IReadOnlyList<PeerKey> Awaited { get; set; } = [];

    /// <summary>When the next grace period expires.</summary>
    public TimeSpan NextDue
    {
        get
        {
            if (!IsOpen || range.Cursor > 0) return TimeSpan.MaxValue;
            TimeSpan gracePeriod = After(_votes.Since, range.Options.AnchorMismatchGracePeriod);
            TimeSpan silence = After(_votes.Since, RangeSyncOptions.AnchorSilenceGracePeriod);
            if (gracePeriod > range.Now) return gracePeriod;
            return silence > range.Now ? silence : TimeSpan.MaxValue;
        }
    }

    /// <summary>Records that a peer served a different hash at the anchor's height.</summary>
    /// <param name="isDeferred">
    /// True if the block also violates the chain rules, so that the peer's policy defers the penalty.
    /// </param>
    public void OnMismatch(Hash32 hash, PeerKey peer, bool isDeferred = false)
    {
        _votes.Add(hash, peer, range.Now, isDeferred);
        _window.IsFirstDisputed = true;
    }

    /// <summary>Handles a block with the anchor's hash: penalizes every peer that served a different one.</summary>
    public void Confirm()
    {
        ulong height = range.HeightAt(0);
        foreach ((Hash32 hash, List<PeerKey> senders, bool isDeferred) in _votes.Votes)
        {
            if (isDeferred) continue;
            foreach (PeerKey sender in senders) faults.Penalize(sender, new BlockId(height, hash), range.Target.Anchor.Hash);
        }

        _votes.Clear();
        _window.IsFirstDisputed = _isUnconfirmed = false;
    }

    /// <summary>Decides whether the anchor is at fault, once a peer disagrees with it.</summary>
    /// <returns>A human-readable reason if it is; otherwise null.</returns>
    public string? Evaluate()
    {
        if (range.Cursor > 0 || !IsOpen || !_window.Contains(0)) return null;
        (Hash32 hash, List<PeerKey> senders) = _votes.Strongest();
        bool allResponded = !AnyPending();
        TimeSpan gracePeriod = allResponded ? range.Options.AnchorMismatchGracePeriod : RangeSyncOptions.AnchorSilenceGracePeriod;
        bool waited = range.Now >= After(_votes.Since, gracePeriod);
        bool allTried = _window[0].Open == 0 && !_peers.AnyPresent(_window.Tried(0));
        _isUnconfirmed |= allTried;

        // Decide immediately only if all known peers agree. A peer that failed, is in cooldown, is busy or is not yet connected
        // gets a grace period. Peers in one subnet share one vote, because each costs an attacker only a process.
        int parties = PeerOrigin.CountParties(senders.Select(s => (s, OriginOf(s))));
        bool agreed = parties >= 2 && (waited || (allTried && allResponded && senders.Count == _peers.Count));

        // A single party decides only if no peer reports another hash, and the peers that failed have been retried.
        bool isUncontested = _votes.Votes.Count == 1 && allTried && waited && _window[0].Rounds > 0;
        if (!agreed && !isUncontested) return null;

        BlockId anchor = new(range.HeightAt(0), range.Target.Anchor.Hash);
        string names = string.Join(", ", senders.Take(NamesMax));
        range.ReportConflict(new HashConflict(anchor.Number, anchor.Hash, hash, names));
        string who = senders.Count == 1 ? "the only peer that has the block has" : $"{senders.Count} of the peers asked have";
        string hint = (parties > 1, range.Network is null) switch
        {
            (true, true) => "Is the anchor wrong, or is rollup.json for another chain?",
            (true, false) => "Is the anchor wrong?",
            (false, true) => "Either the anchor is wrong, rollup.json is for another chain, or the sender is faulty.",
            (false, false) => "Either the anchor is wrong, or the sender is faulty.",
        };
        return $"The anchor {anchor.Number} is {anchor.Hash}, but {who} {hash}: {names}. {hint}";
    }

    /// <summary>Returns true if a known peer has returned neither a hash nor "not found" for the anchor's height.</summary>
    private bool AnyPending()
    {
        foreach (ref readonly PeerEntry peer in _peers.Known)
        {
            if (peer.IsPresent && IsPending(peer.Key)) return true;
        }

        return Awaited.Any(IsPending);
    }

    private PeerOrigin OriginOf(PeerKey peer) => _peers.TryFind(peer, out int number) ? _peers[number].Origin : default;

    private bool IsPending(PeerKey peer)
    {
        if (_votes.HasVoted(peer)) return false;
        if (!_peers.TryFind(peer, out int number)) return true;
        bool isLacking = (_window.Lacking(0)[number >> 6] >> (number & 63) & 1) != 0;
        return !_peers[number].IsUnsupported && !isLacking;
    }
}
