using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Ranges;

// Tracks which of a chain's peers are available to its ranges.
internal sealed partial class ChainGrain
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
    /// A peer grain sends an update every 10 seconds. After this long without one, its silo may have died. An unavailable peer
    /// gets no requests, so nothing else would reactivate its grain.
    /// </summary>
    private static readonly TimeSpan UpdateTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Maximum number of peer grains activated per review, least recently updated first.</summary>
    private const int WokenMax = 16;

    private readonly Dictionary<string, AvailablePeer> _usable = [];
    private readonly SortedDictionary<string, PeerProblem> _problems = new(StringComparer.Ordinal);   // by peer id
    private readonly HashSet<string> _unconfirmed = [];
    private readonly Dictionary<string, long> _lastSequence = [];
    private readonly Dictionary<string, long> _receivedAt = [];   // by peer id: time of the last update or activation
    private readonly long _since = time.GetTimestamp();

    public async Task<PeerReport> AddPeer(string peerId, string[] addresses, bool configured)
    {
        PeerReport report = await GrainFactory.GetPeer(peerId).Configure(new PeerSetup(ChainId, addresses, configured));

        // Persist the peer here: its own update may be lost in a crash, and then its grain would never be activated.
        Touch(peerId);
        await WriteAsync();
        return report;
    }

    public async Task<bool> ForgetPeer(string peerId)
    {
        if (!Document.Peers.Contains(peerId)) return false;
        bool changed = Drop(peerId);
        await WriteAsync();
        if (changed) await NotifyRangesAsync();
        return true;
    }

    public async Task PeerChanged(PeerAvailabilityUpdate update)
    {
        // Ignore an out-of-order update, which is stale.
        long last = _lastSequence.GetValueOrDefault(update.PeerId);
        if (update.Sequence != 0 && update.Sequence < last && last - update.Sequence < ReorderWindowMs) return;
        _lastSequence[update.PeerId] = update.Sequence;
        bool known = Touch(update.PeerId);
        bool wasBanned = Document.BannedPeers.Remove(update.PeerId);
        if (update.BannedUntil is not null) Document.BannedPeers.Add(update.PeerId);
        if (!known || wasBanned != update.BannedUntil is not null) await WriteAsync();

        AvailablePeer available = new(
            new PeerKey(update.PeerId), update.InFlightMax, Origin: new PeerOrigin(update.Site, update.IsOperators),
            Pardons: update.Pardons, Headers: update.Headers,
            Order: update.Order);
        bool changed = _unconfirmed.Remove(update.PeerId);
        if (!update.Usable) changed |= _usable.Remove(update.PeerId);
        else if (!_usable.TryGetValue(update.PeerId, out AvailablePeer before) || before != available) changed = true;
        if (update.Usable) _usable[update.PeerId] = available;
        changed |= (_problems.GetValueOrDefault(update.PeerId).Problem ?? "") != update.Problem;
        if (update.Problem.Length > 0)
            _problems[update.PeerId] = new PeerProblem(update.PeerId, update.Problem, update.IsOperators);
        else _problems.Remove(update.PeerId);
        if (changed) await NotifyRangesAsync();
    }

    /// <summary>Marks a peer as the most recently updated one.</summary>
    /// <returns>True if it was already known.</returns>
    private bool Touch(string peerId)
    {
        _receivedAt[peerId] = time.GetTimestamp();
        bool known = Document.Peers.Remove(peerId);
        if (Document.Peers.Count >= PeersMax) Drop(Document.Peers[0]);
        Document.Peers.Add(peerId);
        return known;
    }

    /// <returns>True if the peer was part of the ranges' context.</returns>
    private bool Drop(string peerId)
    {
        Document.Peers.Remove(peerId);
        Document.BannedPeers.Remove(peerId);
        _lastSequence.Remove(peerId);
        _receivedAt.Remove(peerId);
        return _usable.Remove(peerId) | _unconfirmed.Remove(peerId) | _problems.Remove(peerId);
    }

    /// <summary>Activates the grains of unavailable peers that have sent no update for a long time.</summary>
    private async Task WakePeersAsync()
    {
        long now = time.GetTimestamp();
        string[] stale =
        [
            .. UnavailablePeers.Where(id => time.GetElapsedTime(ReceivedAt(id), now) >= UpdateTimeout)
                .OrderBy(ReceivedAt).Take(WokenMax),
        ];
        foreach (string id in stale) _receivedAt[id] = now;
        await Task.WhenAll(stale.Select(WakeAsync));

        long ReceivedAt(string id) => _receivedAt.GetValueOrDefault(id, _since);

        async Task WakeAsync(string id)
        {
            try
            {
                await GrainFactory.GetPeer(id).GetReport();
            }
            catch (Exception e) when (TransientErrors.IsTransient(e))
            {
                Log.CallFailed(log, "peer", e);
            }
        }
    }

    /// <summary>Known peers that are temporarily unavailable.</summary>
    private IEnumerable<string> UnavailablePeers =>
        Document.Peers.Where(id => !_usable.ContainsKey(id) && !_unconfirmed.Contains(id) && !Document.BannedPeers.Contains(id));

    /// <summary>
    /// The peers that ranges may use. Includes peers with no update since this activation started; a request activates their
    /// grains.
    /// </summary>
    private AvailablePeer[] AvailablePeers =>
    [
        .. _usable.Values.Concat(_unconfirmed.Select(static id => new AvailablePeer(new PeerKey(id), 1)))
            .OrderBy(static o => o.Peer)
    ];

    private string DescribePeerProblems()
    {
        string named = string.Join("; ", _problems.Values.Take(ProblemsListedMax).Select(static t => $"{t.PeerId} {t.Problem}"))
            + (_problems.Count > ProblemsListedMax ? $"; and {_problems.Count - ProblemsListedMax} more" : "");
        bool isOtherChain = _usable.Count + _unconfirmed.Count == 0 && _problems.Count > 0
            && _problems.Values.All(static t => t.Problem == PeerAvailabilityUpdate.OtherChain);
        if (!isOtherChain) return named;
        return stores.SpecOf(ChainId)?.Network is { } network
            ? $"{named}; check that they serve {network}"
            : $"{named}; check that rollup.json is for the right chain: its `l2_chain_id` is {ChainId}";
    }
}
