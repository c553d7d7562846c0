using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Ranges;

/// <summary>Tracks which of a chain's peers are available to its ranges. The caller persists the document.</summary>
internal sealed class ChainPeers(ChainDocument document, TimeProvider time)
{
    /// <summary>Maximum number of peers per chain; the least recently updated one is evicted first.</summary>
    private const int PeersMax = 1_024;

    /// <summary>Maximum number of unusable peers listed by name in a range's context.</summary>
    private const int ProblemsListedMax = 8;

    /// <summary>
    /// An update whose sequence number is behind the last one by less than this many milliseconds arrived out of order. If it is
    /// further behind, the clock of the peer's silo was set back.
    /// </summary>
    private const long ReorderWindowMs = 30_000;

    /// <summary>
    /// Time for which an update supersedes those with a lower sequence number. A peer's numbers start at the wall-clock time of
    /// its activation, so they stay lower after it has moved to a silo whose clock is behind.
    /// </summary>
    private static readonly TimeSpan UpdateLifetime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A peer grain sends an update every 10 seconds. After this long without one, its silo may have died. An unavailable peer
    /// gets no requests, so nothing else would reactivate its grain.
    /// </summary>
    private static readonly TimeSpan UpdateTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Maximum number of peer grains activated per review, least recently updated first.</summary>
    private const int WokenMax = 16;

    private readonly Dictionary<string, AvailablePeer> _usable = [];
    private readonly Dictionary<string, AvailablePeer> _lastResort = [];
    private readonly SortedDictionary<string, PeerProblem> _problems = new(StringComparer.Ordinal);   // by peer id
    private readonly SortedSet<string> _gossipOnly = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (long Sequence, long At)> _lastUpdates = [];
    private readonly Dictionary<string, long> _receivedAt = [];   // by peer id: time of the last update or activation
    private readonly long _since = time.GetTimestamp();

    /// <summary>
    /// Peers with no update since the chain grain was activated. Their grains may be inactive, and only a request activates them,
    /// so ranges may use such a peer until its first update.
    /// </summary>
    private readonly HashSet<string> _unconfirmed = [.. document.Peers];

    /// <summary>The peers that have reported that they are usable.</summary>
    public IEnumerable<string> Usable => _usable.Keys.Order(StringComparer.Ordinal);

    /// <summary>Healthy peers that serve no old blocks.</summary>
    public IEnumerable<string> GossipOnly => _gossipOnly;

    /// <summary>The peers that ranges may use.</summary>
    public AvailablePeer[] Available =>
    [
        .. _usable.Values.Concat(_unconfirmed.Select(static id => new AvailablePeer(new PeerKey(id), 1)))
            .OrderBy(static o => o.Peer)
    ];

    /// <summary>The peers that are unusable only because of their cooldown for misbehavior.</summary>
    public IEnumerable<string> LastResort => _lastResort.Keys.Order(StringComparer.Ordinal);

    /// <summary>Returns the peers that a range may use, including its last resorts.</summary>
    public AvailablePeer[] AvailableTo(int priority) =>
    [
        .. Available.Concat(_lastResort.Values.Where(p => PeerRequester.MayUseLastResort(priority, p.Peer.IsRpc)))
            .OrderBy(static o => o.Peer),
    ];

    /// <summary>Known peers that are not banned, but cannot take requests.</summary>
    public IEnumerable<string> Unavailable =>
        document.Peers.Where(id => !_usable.ContainsKey(id) && !_unconfirmed.Contains(id) && !document.BannedPeers.Contains(id));

    /// <summary>The most important problems, starting with the operator's unusable peers. Nodes have their own status.</summary>
    public IEnumerable<PeerProblem> Problems =>
        ByImportance.Where(static t => !NodeSourceKey.Is(t.PeerId)).Take(ProblemsListedMax);

    private IEnumerable<PeerProblem> ByImportance => _problems.Values
        .OrderByDescending(static t => t.IsOperators).ThenBy(t => t.Failure is null && _usable.ContainsKey(t.PeerId));

    /// <summary>Applies a peer's update, unless it arrived out of order.</summary>
    public (bool IsDocumentChanged, bool IsContextChanged) Apply(PeerAvailabilityUpdate update)
    {
        (long last, long lastAt) = _lastUpdates.GetValueOrDefault(update.PeerId);
        bool isLower = update.Sequence < last && last - update.Sequence < ReorderWindowMs;
        if (isLower && time.GetElapsedTime(lastAt) < UpdateLifetime) return default;
        _lastUpdates[update.PeerId] = (update.Sequence, time.GetTimestamp());

        bool wasKnown = Touch(update.PeerId);
        bool wasBanned = document.BannedPeers.Remove(update.PeerId);
        bool isBanned = update.BannedUntil is not null;
        if (isBanned) document.BannedPeers.Add(update.PeerId);

        bool isContextChanged = _unconfirmed.Remove(update.PeerId);
        AvailablePeer available = new(
            new PeerKey(update.PeerId), update.InFlightMax, new PeerOrigin(update.Site, update.IsOperators), update.Pardons,
            update.Headers, update.Order, update.ServesRuns);
        isContextChanged |= Set(_usable, available, update.Usable);

        // Requests for headers still wait for the end of the cooldown.
        AvailablePeer lastResort = available with { Headers = false, Order = PeerPreference.Last };
        isContextChanged |= Set(_lastResort, lastResort, update.IsLastResort);
        isContextChanged |= SetProblem(update);
        isContextChanged |= update.IsGossipOnly ? _gossipOnly.Add(update.PeerId) : _gossipOnly.Remove(update.PeerId);
        return (!wasKnown || wasBanned != isBanned, isContextChanged);
    }

    /// <summary>Adds a peer if it is new, and marks it as the most recently updated one.</summary>
    /// <returns>True if it was already known.</returns>
    public bool Touch(string peerId)
    {
        _receivedAt[peerId] = time.GetTimestamp();
        bool wasKnown = document.Peers.Remove(peerId);
        if (document.Peers.Count >= PeersMax) Remove(document.Peers[0]);
        document.Peers.Add(peerId);
        return wasKnown;
    }

    /// <returns>True if the peer was part of the ranges' context.</returns>
    public bool Remove(string peerId)
    {
        document.Peers.Remove(peerId);
        document.BannedPeers.Remove(peerId);
        _lastUpdates.Remove(peerId);
        _receivedAt.Remove(peerId);
        return _usable.Remove(peerId) | _lastResort.Remove(peerId) | _unconfirmed.Remove(peerId)
            | _problems.Remove(peerId) | _gossipOnly.Remove(peerId);
    }

    /// <summary>Returns unavailable peers that have sent no update for a long time, and restarts their timeouts.</summary>
    public string[] TakeSilent()
    {
        long now = time.GetTimestamp();
        string[] silent =
        [
            .. Unavailable.Where(id => time.GetElapsedTime(ReceivedAt(id), now) >= UpdateTimeout)
                .OrderBy(ReceivedAt).Take(WokenMax),
        ];
        foreach (string id in silent) _receivedAt[id] = now;
        return silent;

        long ReceivedAt(string id) => _receivedAt.GetValueOrDefault(id, _since);
    }

    /// <summary>Describes the problems for the status of a stalled range.</summary>
    /// <param name="network">Name of the chain if it is a known network; otherwise null.</param>
    public string DescribeProblems(ulong chainId, string? network)
    {
        string named = string.Join("; ", ByImportance.Take(ProblemsListedMax).Select(static t => $"{t.PeerId} {t.Problem}"));
        if (_problems.Count > ProblemsListedMax) named += $"; and {_problems.Count - ProblemsListedMax} more";
        SourceFailure? failure = _problems.Values.Where(static t => t.IsOperators).Select(static t => t.Failure)
            .FirstOrDefault(static f => f is { Data: FetchedData.Blocks });
        if (failure is not null) return $"{named}. {failure.Error.Advice.TrimEnd('.')}";
        if (_usable.Count + _unconfirmed.Count > 0) return named;
        if (_gossipOnly.Count > 0)
        {
            const string Advice = "the connected peers only gossip new blocks, so add an execution RPC to chains[].endpoints";
            return named.Length > 0 ? $"{named}; {Advice}" : Advice;
        }

        if (_problems.Count == 0 || !_problems.Values.All(static t => t.IsOtherChain)) return named;
        return network is not null
            ? $"{named}; check that they serve {network}"
            : $"{named}; check that rollup.json is for the right chain: its `l2_chain_id` is {chainId}";
    }

    /// <returns>True if the set has changed.</returns>
    private static bool Set(Dictionary<string, AvailablePeer> peers, AvailablePeer peer, bool isMember)
    {
        if (!isMember) return peers.Remove(peer.Peer.Value);
        bool isChanged = !peers.TryGetValue(peer.Peer.Value, out AvailablePeer before) || before != peer;
        peers[peer.Peer.Value] = peer;
        return isChanged;
    }

    private bool SetProblem(PeerAvailabilityUpdate update)
    {
        if (update.Problem.Length == 0) return _problems.Remove(update.PeerId);
        bool isChanged = _problems.GetValueOrDefault(update.PeerId).Problem != update.Problem;
        _problems[update.PeerId] =
            new PeerProblem(update.PeerId, update.Problem, update.IsOperators) { Failure = update.Failure };
        return isChanged;
    }
}
