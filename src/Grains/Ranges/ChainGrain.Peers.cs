using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Ranges;

// The peers of a chain: which of them its ranges may ask.
internal sealed partial class ChainGrain
{
    /// <summary>Peers a chain remembers; the one heard of longest ago is forgotten first.</summary>
    private const int PeersMax = 1_024;

    /// <summary>Most unusable peers that a range hears of by name.</summary>
    private const int ProblemsListedMax = 8;

    /// <summary>A notice whose number is behind the last one by less than this was overtaken. If it is further behind, the clock
    /// of the peer's silo was set back. In milliseconds.</summary>
    private const long ReorderWindowMs = 30_000;

    /// <summary>The grain of a peer tells how that stands every ten seconds. After this time without a word, its silo may have
    /// died. Nobody asks a peer that was away then, so nothing else would wake its grain.</summary>
    private static readonly TimeSpan UpdateTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Grains of peers that are woken in one review, the longest silent first.</summary>
    private const int WokenMax = 16;

    private readonly Dictionary<string, AvailablePeer> _usable = [];
    private readonly SortedDictionary<string, PeerProblem> _problems = new(StringComparer.Ordinal);   // by peer id
    private readonly HashSet<string> _unconfirmed = [];
    private readonly Dictionary<string, long> _lastSequence = [];
    private readonly Dictionary<string, long> _receivedAt = [];   // by peer id: when it was heard of last, or woken
    private readonly long _since = time.GetTimestamp();

    public async Task<PeerReport> AddPeer(string peerId, string[] addresses, bool configured)
    {
        PeerReport report = await GrainFactory.GetPeer(peerId).Configure(new PeerSetup(ChainId, addresses, configured));

        // The peer's own notice may be lost in a crash. Then nobody would ever wake its grain.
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
        // An overtaken notice tells what is no longer true.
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

    /// <summary>Notes a peer as the one that was heard of last.</summary>
    /// <returns>True if it was known before.</returns>
    private bool Touch(string peerId)
    {
        _receivedAt[peerId] = time.GetTimestamp();
        bool known = Document.Peers.Remove(peerId);
        if (Document.Peers.Count >= PeersMax) Drop(Document.Peers[0]);
        Document.Peers.Add(peerId);
        return known;
    }

    /// <returns>True if ranges knew of the peer.</returns>
    private bool Drop(string peerId)
    {
        Document.Peers.Remove(peerId);
        Document.BannedPeers.Remove(peerId);
        _lastSequence.Remove(peerId);
        _receivedAt.Remove(peerId);
        return _usable.Remove(peerId) | _unconfirmed.Remove(peerId) | _problems.Remove(peerId);
    }

    /// <summary>Wakes the grains of peers that were away when they were heard of last, and that is long ago.</summary>
    private async Task WakePeersAsync()
    {
        long now = time.GetTimestamp();
        string[] stale =
        [
            .. UnavailablePeers.Where(id => time.GetElapsedTime(ReceivedAt(id), now) >= UpdateTimeout).OrderBy(ReceivedAt).Take(WokenMax),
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

    /// <summary>Known peers that cannot be asked now, and may be later.</summary>
    private IEnumerable<string> UnavailablePeers =>
        Document.Peers.Where(id => !_usable.ContainsKey(id) && !_unconfirmed.Contains(id) && !Document.BannedPeers.Contains(id));

    /// <summary>Who may be asked. Of some nothing was heard since this activation began: asking wakes them.</summary>
    private AvailablePeer[] AvailablePeers =>
        [.. _usable.Values.Concat(_unconfirmed.Select(static id => new AvailablePeer(new PeerKey(id), 1))).OrderBy(static o => o.Peer)];

    private string DescribePeerProblems()
    {
        string named = string.Join("; ", _problems.Values.Take(ProblemsListedMax).Select(static t => $"{t.PeerId} {t.Problem}"))
            + (_problems.Count > ProblemsListedMax ? $"; and {_problems.Count - ProblemsListedMax} more" : "");
        bool isOtherChain = _usable.Count + _unconfirmed.Count == 0 && _problems.Count > 0
            && _problems.Values.All(static t => t.Problem == PeerAvailabilityUpdate.OtherChain);
        if (!isOtherChain) return named;
        return stores.SpecOf(ChainId)?.Network is { } network
            ? $"{named}; do they serve another chain than {network}?"
            : $"{named}; is rollup.json that of another chain? Its `l2_chain_id` is {ChainId}";
    }
}
