using System.Collections.Concurrent;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains.Peers;
using OpSync.Silo;
using OpSync.Silo.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.SiloKit;

/// <summary>
/// One silo run's connections to the scripted peers. Processes responses like the real links, without a network.
/// </summary>
internal sealed class ScriptedPeerLinks(
    ScriptedPeers peers, IGrainFactory grains, PeerRequestSender asker, FetchReporter reports, TimeProvider time)
    : IPeerLinks, IPeerRequestSender, IDisposable
{
    private readonly ConcurrentDictionary<PeerKey, ScriptedPeer> _connected = new();
    private readonly ConcurrentDictionary<
        (PeerKey Peer, ulong ChainId, string RangeId), (long Generation, CancellationTokenSource Source)> _tokens =
        new();
    private readonly PeerEpochs _epochs = new();
    private readonly CancellationTokenSource _stopping = new();

    public void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch)
    {
        if (!_epochs.Observe(peer, epoch)) return;
        peers.NoteLink(peer, "connect");
        if (peers.Find(peer) is not { } scripted) return;
        if (scripted.IsReachable) _connected[peer] = scripted;
        ReportState(peer);
    }

    public IReadOnlyList<string> Block(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom)
    {
        peers.NoteLink(peer, "banned");
        _connected.TryRemove(peer, out _);
        EndRequests(peer);
        return [.. knownFrom.Append("192.0.2.1").Distinct()];
    }

    public void Release(PeerKey peer, long epoch)
    {
        if (_epochs.Get(peer) <= epoch) EndRequests(peer);
    }

    public long GetEpoch(PeerKey peer) => _epochs.Get(peer);

    public bool IsGone(PeerKey peer) => false;

    public void Unblock(PeerKey peer) => peers.NoteLink(peer, "readmitted");

    public void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout, long epoch)
    {
        if (!_epochs.Observe(peer, epoch) || !_connected.TryGetValue(peer, out ScriptedPeer? scripted))
        {
            foreach (BlockRequest item in items) reports.ReportEnded(peer, range, item, FetchOutcome.OurFault, TimeSpan.Zero);
            return;
        }

        scripted.Count(items.Count);
        CancellationToken token = TokenOf(peer, range);
        foreach (BlockRequest[] some in scripted.Spans is null
            ? items.Select(i => new[] { i })
            : SpanPlan.Cut(items, new PeerLinkOptions()).Select(s => s.ToArray()))
        {
            asker.Start(SourceOf(scripted), range, some, timeout, token);
        }
    }

    public Task<PeerResponse> SendAsync(PeerKey source, ulong chainId, PeerRequest question, long epoch) =>
        _epochs.Observe(source, epoch) && _connected.TryGetValue(source, out ScriptedPeer? scripted)
            ? asker.QueryAsync(SourceOf(scripted), chainId, question) : Task.FromResult(new PeerResponse(FetchOutcome.NotAsked));

    public int CountOpen(PeerKey peer) => peers.Find(peer)?.Open ?? 0;

    public void Cancel(PeerKey peer, RangeKey range)
    {
        var key = (peer, range.ChainId, range.RangeId);
        if (_tokens.TryGetValue(key, out var known) && known.Generation <= range.Generation && _tokens.TryRemove(key, out _))
            known.Source.Cancel();
    }

    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds) => asker.Cancel(peer, range, requestIds);

    /// <summary>Simulates a lost connection.</summary>
    public void Lose(PeerKey peer)
    {
        _connected.TryRemove(peer, out _);
        ReportState(peer);
    }

    /// <summary>Notifies the peer grain of the link's state.</summary>
    private void ReportState(PeerKey peer) => DetachedWork.Run(() => ReportStateAsync(peer));

    public void Dispose() => _stopping.Cancel();

    private ScriptedPeerSource SourceOf(ScriptedPeer scripted) =>
        new(peers, scripted, time, range => TokenOf(new PeerKey(scripted.Id), range));

    private void EndRequests(PeerKey peer)
    {
        foreach (var (key, (_, source)) in _tokens)
        {
            if (key.Peer == peer && _tokens.TryRemove(key, out _)) source.Cancel();
        }
    }

    private async Task ReportStateAsync(PeerKey peer)
    {
        ulong[]? chains = peers.Find(peer) is null ? null : [TestChain.Id];
        bool headers = peers.Find(peer)?.Headers is not null;
        bool connected = _connected.ContainsKey(peer);
        try
        {
            await grains.GetPeer(peer.Value).LinkChanged(
                new LinkState(
                    connected, connected ? "" : "cannot be reached", chains is not null,
                    chains ?? [], "scripted", HeaderChains: headers ? [TestChain.Id] : null),
                _epochs.Get(peer));
        }
        catch (OrleansException)
        {
            // The silo was killed meanwhile.
        }
    }

    private CancellationToken TokenOf(PeerKey peer, RangeKey range)
    {
        (long Generation, CancellationTokenSource Source) mine = _tokens.AddOrUpdate(
            (peer, range.ChainId, range.RangeId),
            _ => (range.Generation, CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token)),
            (_, known) => known.Generation >= range.Generation
                ? known
                : (range.Generation, CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token)));
        return mine.Generation == range.Generation ? mine.Source.Token : new CancellationToken(canceled: true);
    }
}
