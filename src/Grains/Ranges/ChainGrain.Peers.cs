using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Storing;

namespace OpSync.Grains.Ranges;

// The peers of a chain: which of them its ranges may ask.
internal sealed partial class ChainGrain
{
    /// <summary>Peers a chain remembers; the one heard of longest ago is forgotten first.</summary>
    private const int PeersMax = 1_024;

    /// <summary>Most unusable peers that a range hears of by name.</summary>
    private const int TroubleNamed = 8;

    /// <summary>A notice whose number is behind the last one by less than this was overtaken. If it is further behind, the clock
    /// of the peer's silo was set back. In milliseconds.</summary>
    private const long OvertakenMax = 30_000;

    /// <summary>The grain of a peer tells how that stands every ten seconds. After this time without a word, its silo may have
    /// died. Nobody asks a peer that was away then, so nothing else would wake its grain.</summary>
    private static readonly TimeSpan SilentMax = TimeSpan.FromSeconds(30);

    /// <summary>Grains of peers that are woken in one review, the longest silent first.</summary>
    private const int WokenMax = 16;

    private readonly Dictionary<string, PeerOffer> _usable = [];
    private readonly SortedDictionary<string, PeerTrouble> _trouble = new(StringComparer.Ordinal);   // by peer id
    private readonly HashSet<string> _unheard = [];
    private readonly Dictionary<string, long> _noticed = [];
    private readonly Dictionary<string, long> _heardAt = [];   // by peer id: when it was heard of last, or woken
    private readonly long _since = time.GetTimestamp();

    public async Task<PeerReport> AddPeer(string peerId, string[] addresses, bool configured)
    {
        PeerReport report = await GrainFactory.GetPeer(peerId).Configure(new PeerSetup(ChainId, addresses, configured));

        // The peer's own notice may be lost in a crash. Then nobody would ever wake its grain.
        Remember(peerId);
        await WriteAsync();
        return report;
    }

    public async Task<bool> ForgetPeer(string peerId)
    {
        if (!Document.Peers.Contains(peerId)) return false;
        bool changed = Drop(peerId);
        await WriteAsync();
        if (changed) await TellRangesAsync();
        return true;
    }

    public async Task PeerChanged(PeerNotice notice)
    {
        // An overtaken notice tells what is no longer true.
        long last = _noticed.GetValueOrDefault(notice.PeerId);
        if (notice.Sequence != 0 && notice.Sequence < last && last - notice.Sequence < OvertakenMax) return;
        _noticed[notice.PeerId] = notice.Sequence;
        bool known = Remember(notice.PeerId);
        bool wasBanned = Document.BannedPeers.Remove(notice.PeerId);
        if (notice.BannedUntil is not null) Document.BannedPeers.Add(notice.PeerId);
        if (!known || wasBanned != notice.BannedUntil is not null) await WriteAsync();

        PeerOffer offer = new(
            new PeerKey(notice.PeerId), notice.InFlightMax, Origin: new PeerOrigin(notice.Site, notice.IsOperators),
            Pardons: notice.Pardons, Headers: notice.Headers,
            Order: notice.Order);
        bool changed = _unheard.Remove(notice.PeerId);
        if (!notice.Usable) changed |= _usable.Remove(notice.PeerId);
        else if (!_usable.TryGetValue(notice.PeerId, out PeerOffer before) || before != offer) changed = true;
        if (notice.Usable) _usable[notice.PeerId] = offer;
        changed |= (_trouble.GetValueOrDefault(notice.PeerId).Problem ?? "") != notice.Problem;
        if (notice.Problem.Length > 0)
            _trouble[notice.PeerId] = new PeerTrouble(notice.PeerId, notice.Problem, notice.IsOperators);
        else _trouble.Remove(notice.PeerId);
        if (changed) await TellRangesAsync();
    }

    /// <summary>Notes a peer as the one that was heard of last.</summary>
    /// <returns>True if it was known before.</returns>
    private bool Remember(string peerId)
    {
        _heardAt[peerId] = time.GetTimestamp();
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
        _noticed.Remove(peerId);
        _heardAt.Remove(peerId);
        return _usable.Remove(peerId) | _unheard.Remove(peerId) | _trouble.Remove(peerId);
    }

    /// <summary>Wakes the grains of peers that were away when they were heard of last, and that is long ago.</summary>
    private async Task WakePeersAsync()
    {
        long now = time.GetTimestamp();
        string[] silent =
        [
            .. AwayPeers.Where(id => time.GetElapsedTime(HeardAt(id), now) >= SilentMax).OrderBy(HeardAt).Take(WokenMax),
        ];
        foreach (string id in silent) _heardAt[id] = now;
        await Task.WhenAll(silent.Select(WakeAsync));

        long HeardAt(string id) => _heardAt.GetValueOrDefault(id, _since);

        async Task WakeAsync(string id)
        {
            try
            {
                await GrainFactory.GetPeer(id).GetReport();
            }
            catch (Exception e) when (Outage.Is(e))
            {
                Log.CallFailed(log, "peer", e);
            }
        }
    }

    /// <summary>Known peers that cannot be asked now, and may be later.</summary>
    private IEnumerable<string> AwayPeers =>
        Document.Peers.Where(id => !_usable.ContainsKey(id) && !_unheard.Contains(id) && !Document.BannedPeers.Contains(id));

    /// <summary>Who may be asked. Of some nothing was heard since this activation began: asking wakes them.</summary>
    private PeerOffer[] Offers =>
        [.. _usable.Values.Concat(_unheard.Select(static id => new PeerOffer(new PeerKey(id), 1))).OrderBy(static o => o.Peer)];

    private string DescribeTrouble()
    {
        string named = string.Join("; ", _trouble.Values.Take(TroubleNamed).Select(static t => $"{t.PeerId} {t.Problem}"))
            + (_trouble.Count > TroubleNamed ? $"; and {_trouble.Count - TroubleNamed} more" : "");
        bool isOtherChain = _usable.Count + _unheard.Count == 0 && _trouble.Count > 0
            && _trouble.Values.All(static t => t.Problem == PeerNotice.OtherChain);
        if (!isOtherChain) return named;
        return stores.SpecOf(ChainId)?.Network is { } network
            ? $"{named}; do they serve another chain than {network}?"
            : $"{named}; is rollup.json that of another chain? Its `l2_chain_id` is {ChainId}";
    }
}
