using System.Net;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Yamux;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>The link to one libp2p peer. Maintains the connection and tracks the protocols that the peer supports.</summary>
internal sealed class PeerLink : SourceLink
{
    /// <summary>
    /// Maximum number of streams for blocks. A server accepts 64 streams, and up to 16 are for headers. Hundreds of blocks may be
    /// in flight, and after a capped response each of them needs its own stream.
    /// </summary>
    private const int BlockStreamsMax = 36;

    /// <summary>Additional streams that only the fleet's gaps use.</summary>
    private const int FleetStreams = 8;

    /// <summary>
    /// A nearby peer gets spans of this many times the size, which it reads with fewer statements. They exceed a stream's initial
    /// window, and so take up to three round trips.
    /// </summary>
    private const int NearbySpanFactor = 4;

    /// <summary>A peer is nearby once a response has begun within this time.</summary>
    private static readonly TimeSpan NearbyFirstByteMax = TimeSpan.FromMilliseconds(10);

    private readonly SwarmHolder _swarm;
    private readonly ChainRegistry _chainsServed;
    private readonly ClusterPeerIds _own;
    private readonly Lock _lock = new();
    private IReadOnlyList<string> _addresses = [];
    private string _problem = "not connected yet";
    private ulong[]? _chains;
    private ulong[] _headerChains = [];
    private ulong[] _spanChains = [];
    private string _agent = "";
    private bool _mayGrantMore;
    private volatile bool _isNearby;
    private int _dialsSinceIdentify;

    public PeerLink(PeerKey key, PeerId id, SwarmHolder swarm, ChainRegistry chains, ClusterPeerIds own, LinkContext context)
        : base(key, context)
    {
        Id = id;
        _swarm = swarm;
        _chainsServed = chains;
        _own = own;
    }

    public PeerId Id { get; }

    public override ExchangeSlots ExchangeSlots { get; } = new(BlockStreamsMax, FleetStreams);

    /// <summary>The peer's identify message on this connection, or null.</summary>
    public IdentifyInfo? Identify { get; set; }

    /// <summary>IP addresses at which the peer can be dialed. Host names are not resolved.</summary>
    public IEnumerable<IPAddress> KnownAddresses
    {
        get
        {
            foreach (string text in Volatile.Read(ref _addresses))
            {
                if (Multiaddr.TryParse(text, out Multiaddr? address) && address.IpAddress is { } ip) yield return ip;
            }
        }
    }

    /// <summary>Null unless the peer has advertised the blocks of a chain.</summary>
    public HostedPeer? Hosted =>
        _chains is { Length: > 0 } ? new HostedPeer(Key.Value, Volatile.Read(ref _addresses), _mayGrantMore, IsConnected) : null;

    /// <summary>
    /// True once a dial has failed and the next one has begun. A peer that is full disconnects right after the handshake, so only
    /// its identify message counts as success.
    /// </summary>
    public bool IsUnreachable => Volatile.Read(ref _dialsSinceIdentify) > 1 && !IsConnected;

    /// <remarks>
    /// Dials in the background, and again whenever the connection is lost. A new address is tried immediately, even during
    /// backoff.
    /// </remarks>
    public override void Connect(IReadOnlyList<string> addresses)
    {
        bool hasNewAddress;
        lock (_lock)
        {
            string[] unknown = [.. addresses.Except(_addresses)];
            hasNewAddress = unknown.Length > 0;
            Volatile.Write(ref _addresses, [.. unknown, .. addresses.Except(unknown)]);
        }

        if (hasNewAddress) Wake();
        Maintain();
    }

    /// <summary>True if the peer advertises the chain.</summary>
    public bool Serves(ulong chainId) => _chains is { } chains && Array.IndexOf(chains, chainId) >= 0;

    /// <summary>True if the peer advertises support for span requests on the chain.</summary>
    public bool SupportsSpans(ulong chainId) => Array.IndexOf(_spanChains, chainId) >= 0;

    public override int SpanBlocksMax(ulong chainId) => SupportsSpans(chainId) ? Options.SpanBlocksMax : 1;

    public override int SpanBytesMax => Options.SpanBytesMax * (_isNearby ? NearbySpanFactor : 1);

    public override void RecordFirstByte(TimeSpan after)
    {
        if (after <= NearbyFirstByteMax) _isNearby = true;
    }

    public override async Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken)
    {
        // The advertised protocols matter only if the request has a fallback. Identify may not have completed yet, and a peer
        // without the protocol rejects it anyway.
        bool isSupported = Identify?.Protocols.Contains(request.ProtocolsOf(chain.ChainId).FirstOrDefault("")) == true;
        if (!isSupported) request = request.Fallback ?? request;
        IReadOnlyList<string> protocols = request.ProtocolsOf(chain.ChainId);
        if (protocols.Count == 0) return new PeerResponse(FetchOutcome.Unsupported);
        ExchangeLimits limits = Options.Limits(reservation) with
        {
            ResponseSizeMax = request.SizeMax,
            ExpectedSize = request.SizeExpected,
        };
        ExchangeResult result = await Exchange.RequestAsync(
            _swarm.Value, Id, protocols, request.Write(), limits, cancellationToken).ConfigureAwait(false);
        using PooledResponse? response = result.Response;
        if (response is null) return new PeerResponse(FetchOutcomes.From(result.Outcome));
        ParsedResponse found = request.Check(response.Memory.Span, chain);
        if (found.Fault.IsMalformed()) Log.Malformed(Logger, Key.Value, request.Height, found.Fault.ToString());
        return FetchOutcomes.From(found);
    }

    public override IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        CancellationToken cancellationToken) => count == 1
        ? Libp2pSpanReader.ReadOneAsync(
            _swarm.Value, Id, _chainsServed.Get(range.ChainId).Protocols, first, reservation, Options.Limits(reservation),
            cancellationToken)
        : Libp2pSpanReader.ReadSpanAsync(
            _swarm.Value, Id, range.ChainId, new PayloadsRequest(first, first + (ulong)count - 1, bytesMax), reservation,
            Options.Limits(reservation), Logger, cancellationToken);

    /// <summary>Handles a lost connection: redials and notifies the grain.</summary>
    public void Lost(string reason)
    {
        _problem = Describe(reason);
        _isNearby = false;
        Wake();
        NotifyChanged();
    }

    /// <summary>Records the capabilities from the peer's identify message.</summary>
    public void Identified(ulong[] chains, ulong[] headerChains, ulong[] spanChains, string agent, bool mayGrantMore)
    {
        _chains = chains;
        _headerChains = headerChains;
        _spanChains = spanChains;
        _agent = agent;
        _mayGrantMore = mayGrantMore;
        Volatile.Write(ref _dialsSinceIdentify, 0);
        NotifyChanged();
    }

    protected override bool BacksOffAfterDisconnect => true;

    protected override TimeSpan RetryMax => IsConfigured ? Options.StaticRedialMax : Options.RedialMax;

    protected override LinkState State
    {
        get
        {
            bool connected = IsConnected;
            return new LinkState(
                connected, connected ? "" : _problem, _chains is not null, _chains ?? [], _agent, _mayGrantMore, _headerChains,
                connected ? Site : null);
        }
    }

    protected override void OnStopped()
    {
        lock (_lock)
        {
            if (_swarm.IsReady) _swarm.Value.Protect(Id, isProtected: false);
        }
    }

    private bool IsConfigured => _chainsServed.Chains.Any(c => c.Options.Peers.Contains(Key.Value));

    /// <summary>A connection to another silo of this cluster carries only gossip, so it does not count.</summary>
    private bool IsConnected => _swarm.IsReady && _swarm.Value.IsConnected(Id) && !_own.Contains(Key);

    /// <summary>The subnet that the peer is connected from.</summary>
    private string? Site =>
        _swarm.Value.Connections.FirstOrDefault(c => c.Peer == Id) is { } connection
            ? AddressScope.Subnet(connection.RemoteIp).ToString() : null;

    protected override async Task<TimeSpan?> ReachAsync()
    {
        while (!_swarm.IsReady) await Task.Delay(TimeSpan.FromMilliseconds(20), Time, Stopped).ConfigureAwait(false);
        Protect();
        return IsConnected || await DialAsync().ConfigureAwait(false) ? null : TimeSpan.Zero;
    }

    /// <summary>
    /// Protects this connection, inbound or outbound, from eviction in favor of unknown peers. Does nothing after
    /// <see cref="SourceLink.Stop"/>.
    /// </summary>
    private void Protect()
    {
        lock (_lock)
        {
            if (!Stopped.IsCancellationRequested) _swarm.Value.Protect(Id);
        }
    }

    private async Task<bool> DialAsync()
    {
        if (_own.Contains(Key))
        {
            _problem = "is a silo of this service, which has the same blocks";
            return false;
        }

        List<Multiaddr> addresses = [];
        foreach (string text in Volatile.Read(ref _addresses))
        {
            if (Multiaddr.TryParse(text, out Multiaddr? address)) addresses.Add(address);
        }

        Interlocked.Increment(ref _dialsSinceIdentify);
        DialResult result;
        try
        {
            result = await _swarm.Value.DialAsync(Id, addresses, mayUseReserve: IsConfigured, Stopped).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Keep redialing, whatever this attempt failed with.
            _problem = e.Message;
            Log.DialFailed(Logger, Key.Value, _problem);
            return false;
        }

        if (result.IsConnected) return true;
        _problem = Describe(result);
        Log.DialFailed(Logger, Key.Value, _problem);
        return false;
    }

    /// <summary>Describes why a connection ended, as a phrase that follows the peer's name.</summary>
    private static string Describe(string reason) => Enum.TryParse(reason, out YamuxEnd end) ? end switch
    {
        YamuxEnd.RemoteClose or YamuxEnd.RemoteGoAway => "closed the connection",
        YamuxEnd.Silent or YamuxEnd.WriteStalled => "stopped responding",
        YamuxEnd.None or YamuxEnd.LocalClose or YamuxEnd.ChannelBroken => "is no longer connected",
        _ => $"violated the connection protocol ({reason})",
    } : reason;

    private static string Describe(DialResult result)
    {
        string what = result.Outcome switch
        {
            DialOutcome.Unreachable => "cannot be reached",
            DialOutcome.Timeout => "timed out while connecting",
            DialOutcome.WrongPeer => "has a different peer id at this address",
            DialOutcome.SecurityFailed => "failed the security handshake",
            DialOutcome.MuxerFailed => "no common stream muxer",
            DialOutcome.Forbidden => "is blocked by a rule of this silo",
            DialOutcome.SelfDial => "is this process itself",
            _ => result.Outcome.ToString(),
        };
        return result.Detail is { Length: > 0 } detail ? $"{what} ({detail})" : what;
    }
}
