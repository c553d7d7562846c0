using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Grains.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>The silo's links to peers and RPC endpoints, and their in-flight requests.</summary>
internal sealed class PeerLinks(
    SwarmHolder swarm, ChainRegistry chains, IEnumerable<ITransport> transports, IGrainFactory grains, SwarmBlocklist blocklist,
    PeerEpochs epochs, ClusterPeerIds own, PeerRequestSender sender,
    FetchReporter reports, IOptions<PeerLinkOptions> options, TimeProvider time,
    ILogger<PeerLinks> log, SwarmEventDispatcher? events = null) : IPeerLinks, IPeerRequestSender, ISwarmObserver
{
    /// <summary>Prefix of the protocols that identify an OpSync peer.</summary>
    private const string OwnProtocols = "/opsync/";

    /// <summary>Prefix of an OpSync peer's agent version.</summary>
    private const string OwnAgent = "opsync/";

    private const string GossipProtocols = "/meshsub/";

    /// <summary>Prefix of payload_by_number, for any chain.</summary>
    private const string RequestProtocols = "/opstack/req/";

    /// <summary>Maximum number of identify messages cached for connected peers that have no link yet.</summary>
    internal const int IdentifyCacheMax = 4_096;

    private readonly ConcurrentDictionary<PeerKey, SourceLink> _links = new();
    private readonly ConcurrentDictionary<PeerId, IdentifyInfo> _identifyCache = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly LowestRequestedHeights _requested = new();
    private volatile bool _closing;

    public void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch)
    {
        if (!epochs.Observe(peer, epoch) || GetOrCreate(peer) is not { } link) return;
        link.Epoch = epoch;
        link.Connect(addresses);
        if (link is not PeerLink dialled) return;
        if (_identifyCache.TryRemove(dialled.Id, out IdentifyInfo? info)) ApplyIdentify(dialled, info);
        foreach (IPAddress address in dialled.KnownAddresses) blocklist.ExemptAddress(address);
    }

    public long GetEpoch(PeerKey peer) => epochs.Get(peer);

    /// <summary>Returns the number of connected data sources whose grains are on this silo.</summary>
    public int CountConnected() => _links.Count(static link => link.Value.HasConnection);

    public bool IsGone(PeerKey peer) =>
        !transports.Any(t => t.Has(peer)) && !chains.Chains.Any(c => c.Options.Peers.Contains(peer.Value));

    public bool IsGossipOnly(PeerKey peer, ulong chainId)
    {
        if (_links.GetValueOrDefault(peer) is not PeerLink { Identify: { } info } link) return false;
        if (!Offers(GossipProtocols) || Offers(RequestProtocols)) return false;

        // Only the topics show the peer's chain. They are unknown while this silo does not subscribe to them itself.
        return BlockTopic.Versions.Any(v => events?.Gossip?.IsSubscriber(link.Id, BlockTopic.Name(chainId, v)) ?? true);

        bool Offers(string prefix) => info.Protocols.Any(p => p.StartsWith(prefix, StringComparison.Ordinal));
    }

    public IReadOnlyList<string> Block(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom)
    {
        if (_links.TryRemove(peer, out SourceLink? link)) link.Stop();
        if (!PeerId.TryParse(peer.Value, out PeerId? id)) return [];
        IEnumerable<IPAddress> from = Connections.Where(c => c.Peer == id).Select(c => c.RemoteIp)
            .Concat(knownFrom.Select(text => IPAddress.TryParse(text, out IPAddress? address) ? address : IPAddress.None)
                .Where(a => a != IPAddress.None));
        IReadOnlyList<IPAddress> closed = blocklist.Exclude(id, until, from, WantedAddresses(id).Contains);
        if (swarm.IsReady) swarm.Value.Disconnect(id, "banned");
        return [.. closed.Select(a => a.ToString())];
    }

    public void Release(PeerKey peer, long epoch)
    {
        if (!_links.TryGetValue(peer, out SourceLink? link) || link.Epoch > epoch) return;
        if (!_links.TryRemove(KeyValuePair.Create(peer, link))) return;
        link.Stop();

        // The peer does not identify again on the same connection, so cache the message in case its grain is reactivated.
        if (link is PeerLink { Identify: { } info } peerLink && _identifyCache.Count < IdentifyCacheMax
            && swarm.IsReady && swarm.Value.IsConnected(peerLink.Id))
        {
            _identifyCache[peerLink.Id] = info;
        }
    }

    public void Unblock(PeerKey peer)
    {
        if (PeerId.TryParse(peer.Value, out PeerId? id)) blocklist.Readmit(id);
    }

    public void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout, long epoch)
    {
        if (!epochs.Observe(peer, epoch))
        {
            foreach (BlockRequest item in items) reports.ReportEnded(peer, range, item, FetchOutcome.OurFault, TimeSpan.Zero);
            return;
        }

        if (_closing)
        {
            // Still fetch missing blocks above the lowest requested height. Otherwise the blocks below them could not be linked.
            ILookup<bool, BlockRequest> wanted = items.ToLookup(i => _requested.IsAbove(range, i.Number));
            foreach (BlockRequest item in wanted[false])
                reports.ReportEnded(peer, range, item, FetchOutcome.NotAsked, TimeSpan.Zero);
            items = [.. wanted[true]];
            if (items.Count == 0) return;
        }

        SourceLink? link = _links.GetValueOrDefault(peer);
        link?.Count(items.Count);
        if (link is null)
        {
            foreach (BlockRequest item in items) reports.ReportEnded(peer, range, item, FetchOutcome.NotAsked, TimeSpan.Zero);
            return;
        }

        foreach (BlockRequest item in items) _requested.Add(range, item.Number);

        // Start the requests within this call: a cancel that follows it must find them, even if nothing has been sent yet.
        CancellationToken token = link.TokenOf(range);
        if (link.SpanBlocksMax(range.ChainId) is > 1 and var blocksMax)
        {
            foreach (ArraySegment<BlockRequest> span in SpanPlan.Cut(
                items, options.Value with { SpanBlocksMax = blocksMax, SpanBytesMax = link.SpanBytesMax }))
            {
                sender.Start(link, range, [.. span], timeout, token);
            }
        }
        else
        {
            foreach (BlockRequest item in items) sender.Start(link, range, [item], timeout, token);
        }
    }

    /// <summary>True if a connected peer identifies as OpSync.</summary>
    public bool IsOpSync(PeerId peer) => IdentifyOf(peer) is { } info && IsOpSync(info);

    /// <summary>True if a connected peer advertises a chain's old blocks, whether or not it has a grain.</summary>
    public bool Serves(PeerId peer, ulong chainId) =>
        IdentifyOf(peer) is { } info && chains.Get(chainId).Protocols.Intersect(info.Protocols).Any();

    /// <summary>True if a peer is configured, or its grain keeps it connected to this silo.</summary>
    public bool IsWanted(PeerKey peer) => _links.ContainsKey(peer) || !IsGone(peer);

    /// <summary>Peers that are connected here and serve a chain.</summary>
    public IReadOnlyList<PeerKey> Serving(ulong chainId) =>
    [
        .. PeerLinksOnly.Where(l => l.Serves(chainId) && swarm.Value.IsConnected(l.Id)).Select(static l => l.Key),
        .. HostedElsewhere(info => chains.Get(chainId).Protocols.Intersect(info.Protocols).Any()),
    ];

    /// <summary>Peers that serve blocks and have a link here, connected or not.</summary>
    public IEnumerable<HostedPeer> Hosted => PeerLinksOnly.Select(static l => l.Hosted).OfType<HostedPeer>();

    /// <summary>Links to the peers that this silo has failed to dial.</summary>
    public IEnumerable<PeerLink> Unreachable => PeerLinksOnly.Where(static l => l.IsUnreachable);

    /// <summary>Returns true if a peer whose grain is on another silo is connected here and serves blocks.</summary>
    /// <param name="epoch">
    /// Epoch of that grain. Recording it ends an earlier activation here, which would keep the grain from arriving.
    /// </param>
    public bool PrepareTakeover(PeerKey peer, long epoch)
    {
        if (!PeerId.TryParse(peer.Value, out PeerId? id) || own.Contains(peer)) return false;
        if (!swarm.IsReady || !swarm.Value.IsConnected(id) || !chains.ChainIds.Any(chain => Serves(id, chain))) return false;
        epochs.Observe(peer, epoch);
        return true;
    }

    /// <summary>Other OpSync peers that are connected here and hold a chain.</summary>
    public IEnumerable<PeerKey> Holding(ulong chainId) =>
        PeerLinksOnly.Where(l => l.SupportsSpans(chainId) && swarm.Value.IsConnected(l.Id)).Select(static l => l.Key)
            .Concat(HostedElsewhere(info => info.Protocols.Contains(BulkProtocols.Payloads(chainId))));

    public async Task<PeerResponse> SendAsync(PeerKey source, ulong chainId, PeerRequest request, long epoch)
    {
        if (!epochs.Observe(source, epoch)) return new PeerResponse(FetchOutcome.OurFault);
        if (_links.TryGetValue(source, out SourceLink? link))
            return await sender.QueryAsync(link, chainId, request).ConfigureAwait(false);
        PeerResponse response = new(FetchOutcome.NotAsked);
        if (request.MustReport(response.Outcome)) reports.ReportEnded(source, chainId, request, response);
        return response;
    }

    public int CountOpen(PeerKey peer) => _links.TryGetValue(peer, out SourceLink? link) ? link.Open : 0;

    public CallMeter? FindMeter(PeerKey peer) => _links.GetValueOrDefault(peer)?.Meter;

    public void Cancel(PeerKey peer, RangeKey range)
    {
        _requested.Remove(range);
        if (_links.TryGetValue(peer, out SourceLink? link)) link.Cancel(range);
    }

    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds) => sender.Cancel(peer, range, requestIds);

    public void Connected(ConnectionInfo connection) => Find(connection.Peer)?.NotifyChanged();

    public void Disconnected(ConnectionInfo connection, string reason)
    {
        if (HasLeft(connection.Peer)) _identifyCache.TryRemove(connection.Peer, out _);
        Find(connection.Peer)?.Lost(reason);
    }

    public void Identified(PeerId peer, IdentifyInfo info)
    {
        if (Find(peer) is { } link)
        {
            ApplyIdentify(link, info);
            return;
        }

        if (_identifyCache.Count >= IdentifyCacheMax) return;
        _identifyCache[peer] = info;

        // A link may have been created concurrently and missed this entry, or the connection may have closed and left it behind.
        if (Find(peer) is { } late && _identifyCache.TryRemove(peer, out _)) ApplyIdentify(late, info);
        else if (HasLeft(peer)) _identifyCache.TryRemove(peer, out _);
    }

    /// <summary>Stops requesting blocks below those already requested.</summary>
    public void Close() => _closing = true;

    /// <summary>IP addresses of the peers that are wanted here, except one peer.</summary>
    public HashSet<IPAddress> WantedAddresses(PeerId except) =>
    [
        .. Connections.Where(c => c.Peer != except && Find(c.Peer) is not null).Select(c => c.RemoteIp),
        .. PeerLinksOnly.Where(l => l.Id != except).SelectMany(l => l.KnownAddresses),
    ];

    /// <summary>Permanently stops dialing and cancels all requests.</summary>
    public void Stop()
    {
        _stopping.Cancel();
        foreach (SourceLink link in _links.Values) link.Stop();
    }

    private IEnumerable<PeerLink> PeerLinksOnly => _links.Values.OfType<PeerLink>();

    /// <summary>Connected peers without a link that are configured or had their grain here. Other peers may have none.</summary>
    private IEnumerable<PeerKey> HostedElsewhere(Func<IdentifyInfo, bool> isWanted) =>
        from cached in _identifyCache
        where isWanted(cached.Value)
        let key = new PeerKey(cached.Key.ToString())
        where !own.Contains(key) && (epochs.Get(key) > 0 || !IsGone(key))
        select key;

    private SourceLink? GetOrCreate(PeerKey peer)
    {
        if (_links.TryGetValue(peer, out SourceLink? known)) return known;
        LinkContext context = new(
            grains, epochs, link => Release(link.Key, link.Epoch), options.Value, time, log, _stopping.Token);
        SourceLink? created = PeerId.TryParse(peer.Value, out PeerId? id)
            ? new PeerLink(peer, id, swarm, chains, own, context)
            : transports.Select(t => t.Link(peer, context)).FirstOrDefault(static link => link is not null);
        return created is null ? null : _links.GetOrAdd(peer, created);
    }

    private IReadOnlyList<ConnectionInfo> Connections => swarm.IsReady ? swarm.Value.Connections : [];

    private bool HasLeft(PeerId peer) => swarm.IsReady && !swarm.Value.IsConnected(peer);

    private void ApplyIdentify(PeerLink link, IdentifyInfo info)
    {
        link.Identify = info;
        HashSet<string> supported = [.. info.Protocols];
        link.Identified(
            [.. chains.Chains.Where(c => c.Protocols.Any(supported.Contains)).Select(c => c.Spec.ChainId)],
            [.. chains.ChainIds.Where(c => supported.Contains(BulkProtocols.Headers(c)))],
            [.. chains.ChainIds.Where(c => supported.Contains(BulkProtocols.Payloads(c)))],
            info.AgentVersion is { Length: > 64 } agent ? agent[..64] : info.AgentVersion,
            IsOpSync(info));
    }

    private static bool IsOpSync(IdentifyInfo info) =>
        info.AgentVersion.StartsWith(OwnAgent, StringComparison.Ordinal)
            || info.Protocols.Any(static p => p.StartsWith(OwnProtocols, StringComparison.Ordinal));

    private IdentifyInfo? IdentifyOf(PeerId peer) => Find(peer)?.Identify ?? _identifyCache.GetValueOrDefault(peer);

    private PeerLink? Find(PeerId peer) => _links.GetValueOrDefault(new PeerKey(peer.ToString())) as PeerLink;
}
