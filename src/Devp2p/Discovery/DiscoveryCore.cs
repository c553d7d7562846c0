using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>
/// The discv5 state machine, without I/O: takes datagrams and the time, and produces datagrams and records. Not thread-safe.
/// </summary>
/// <remarks>After each step the owner sends and clears <see cref="Outbox"/>, and collects the discovered records.</remarks>
internal sealed class DiscoveryCore : IDisposable
{
    /// <summary>Fraction by which the interval between lookups grows after each lookup.</summary>
    private const double LookupIntervalGrowth = 0.1;

    /// <summary>Ports up to this one belong to system services, which an attacker could make this node flood.</summary>
    private const int SystemPortMax = 1024;

    private readonly DiscoveryOptions _options;
    private readonly RandomNumberGenerator _random;
    private readonly SessionLayer _sessions;
    private readonly NodeTable _table;
    private readonly PacketRateLimiter _rateLimiter;
    private readonly RecordCache _records = new();
    private readonly Bootstrap _bootstrap = new();
    private readonly EndpointVote _vote4 = new();
    private readonly EndpointVote _vote6 = new();
    private List<NodeRecord> _found = [];
    private Lookup? _lookup;
    private TimeSpan _lookupAt;
    private TimeSpan _lookupInterval;
    private TimeSpan _checkAt;
    private bool _needsPeers;

    /// <param name="key">The node key. The caller retains ownership.</param>
    public DiscoveryCore(NodeKey key, LocalRecord local, DiscoveryOptions options, RandomNumberGenerator random)
    {
        Local = local;
        _options = options;
        _random = random;
        _lookupInterval = options.SearchPauseMin;
        _table = new NodeTable(key.PublicKey.Id, options.RecheckTime);
        _rateLimiter = new PacketRateLimiter(options.PacketRatePerHost, options.PacketBurstPerHost);
        _sessions = new SessionLayer(key, local, _table, options, random);
    }

    public List<(UdpAddress To, byte[] Packet)> Outbox => _sessions.Outbox;

    public LocalRecord Local { get; }

    public DiscoveryStatus Status => new(_table.Count, _table.Verified.Count(), _sessions.Count);

    /// <summary>The records of the nodes in the routing table that have responded.</summary>
    public IEnumerable<NodeRecord> TableRecords => _table.Verified.Select(static n => n.Record);

    /// <summary>Makes the next lookup start soon and sample widely. Call this repeatedly while peers are needed.</summary>
    public void AccelerateSearch(TimeSpan now)
    {
        _needsPeers = true;
        _lookupInterval = _options.SearchPauseMin;
        if (_lookupAt > now + _lookupInterval) _lookupAt = now + _lookupInterval;
    }

    /// <summary>Returns the records discovered since the previous call. All have a valid signature.</summary>
    public IReadOnlyList<NodeRecord> TakeFound()
    {
        if (_found.Count == 0) return [];
        List<NodeRecord> found = _found;
        _found = [];
        return found;
    }

    /// <summary>Adds a bootnode or updates its address. It is queried at the next tick.</summary>
    public void AddBootnode(NodeContact node)
    {
        if (node.Key.Id != Local.Record.Id) _bootstrap.Add(node);
    }

    /// <summary>Processes a datagram, modifying it in place.</summary>
    public void Receive(Span<byte> datagram, UdpAddress from, TimeSpan now)
    {
        if (!_rateLimiter.TryTake(from, now))
        {
            Metrics.Refused(nameof(_options.PacketRatePerHost));
            return;
        }

        if (_sessions.Receive(datagram, from, now) is not { } received) return;
        Handle(received, from, now);
        if (received.Record is { } record) AddRecord(record, from, now);
    }

    /// <summary>Handles timeouts and scheduled requests. Call several times per second.</summary>
    public void Tick(TimeSpan now)
    {
        while (_sessions.Calls.FindExpired(now) is { } expired) End(expired, expired.Packets > 0, now);
        foreach (NodeContact node in _bootstrap.TakeDue(_sessions.Calls.CanRequest, now))
            SendRequest(node, CallPurpose.Record, [0], now);
        if (_checkAt <= now && _table.FindDue(now) is { } due && _sessions.Calls.CanRequest(due.Record.Id))
        {
            _checkAt = now + _options.CheckPause;
            SendRequest(due.Contact, CallPurpose.Check, [], now);
        }

        Search(now);
    }

    public void Dispose() => _sessions.Dispose();

    private void Handle(ReceivedMessage received, UdpAddress from, TimeSpan now)
    {
        if (!MessageReader.TryRead(received.Message, out MessageReader message)) return;
        switch (message.Type)
        {
            case MessageType.Ping:
                _sessions.SendResponse(received.Session, MessageWriter.Pong(message.Id, Local.Record.Seq, from));
                break;
            case MessageType.TalkRequest:
                _sessions.SendResponse(received.Session, MessageWriter.TalkResponse(message.Id));
                break;
            case MessageType.FindNode:
                HandleFindNode(received.Session, ref message);
                break;
            case MessageType.Pong or MessageType.Nodes:
                if (_sessions.Calls.Find(received.Session.Key, message.Id) is { } call) HandleResponse(call, ref message, now);
                break;
        }
    }

    private void HandleFindNode(Session session, ref MessageReader message)
    {
        Span<int> distances = stackalloc int[NodeDistance.BitsMax + 1];
        if (!message.TryReadDistances(distances, out int count)) return;
        IEnumerable<NodeRecord> records = distances[..count].ToArray()
            .SelectMany(distance => distance == 0 ? [Local.Record] : _table.At(distance, session.Key.Address.Reach));
        NodesResponse.Send(_sessions, session, message.Id, records.Take(NodesResponse.RecordsMax));
    }

    private void HandleResponse(Call call, ref MessageReader message, TimeSpan now)
    {
        bool isPong = message.Type == MessageType.Pong;
        if (isPong != (call.Purpose == CallPurpose.Check)) return;
        if (!isPong && !NodesResponse.Receive(call, ref message, _records)) return;
        End(call, hasResponse: true, now);
        if (isPong && message.TryReadSeq(out ulong seq) && message.TryReadAddress(out UdpAddress seen))
        {
            bool isChanged = seq > _table.Find(call.Node.Key.Id)?.Record.Seq;
            if (isChanged && _sessions.Calls.CanRequest(call.Node.Key.Id)) SendRequest(call.Node, CallPurpose.Record, [0], now);
            CountVote(call.Node.Address, seen, now);
        }

        Search(now);
    }

    /// <summary>Counts a node's report of our external address. Updates the local record if a majority agrees.</summary>
    private void CountVote(UdpAddress voter, UdpAddress seen, TimeSpan now)
    {
        if (_options.Advertise is not null) return;
        EndpointVote vote = seen.IsIp4 ? _vote4 : _vote6;
        if (vote.Count(voter, seen, now, 2 * _options.RecheckTime)?.ToEndPoint() is not { } agreed) return;
        if (agreed.Equals(Local.Record.GetUdp(agreed.AddressFamily))) return;
        Local.Change(entries => entries.SetEndpoint(agreed.Address, agreed.Port, _options.TcpPort));
    }

    private void SendRequest(NodeContact node, CallPurpose purpose, int[] distances, TimeSpan now)
    {
        Span<byte> random = stackalloc byte[RequestId.LengthMax];
        _random.GetBytes(random);
        RequestId id = new(BinaryPrimitives.ReadUInt64BigEndian(random), random.Length);
        byte[] message = purpose == CallPurpose.Check
            ? MessageWriter.Ping(id, Local.Record.Seq) : MessageWriter.FindNode(id, distances);
        _sessions.Send(new Call(node, purpose, id, message, distances), now);
    }

    /// <summary>Completes a request after a response or a timeout.</summary>
    private void End(Call call, bool hasResponse, TimeSpan now)
    {
        NodeContact node = call.Node;
        _sessions.Calls.Remove(call);
        foreach (NodeRecord record in call.Records)
            if (AddRecord(record, node.Address, now) is { } named && call.Purpose == CallPurpose.Lookup) _lookup?.Add(named);
        if (hasResponse)
        {
            _table.MarkVerified(node.SessionKey, isChecked: call.Purpose == CallPurpose.Check, now);
            if (call.Purpose == CallPurpose.Record) _bootstrap.OnResponse(node.Key.Id, now);
        }
        else
        {
            _table.Fail(node.SessionKey, now);
            _bootstrap.OnTimeout(node.Key.Id, now);
        }

        if (call.Purpose == CallPurpose.Lookup) _lookup?.End(node.Key.Id, hasResponse);
    }

    /// <summary>Adds a record received from the node itself or from another node.</summary>
    /// <returns>The node's contact, or null if it has no usable address.</returns>
    private NodeContact? AddRecord(NodeRecord record, UdpAddress source, TimeSpan now)
    {
        IPEndPoint? endpoint = record.GetUdp();
        if (_options.Listen.AddressFamily != AddressFamily.InterNetwork) endpoint ??= record.GetUdp(AddressFamily.InterNetworkV6);
        if (record.Id == Local.Record.Id || endpoint is null || endpoint.Port <= SystemPortMax) return null;

        // Ignore private addresses advertised by a public node.
        UdpAddress address = UdpAddress.From(endpoint);
        if (address.Reach == AddressReach.None || address.Reach < source.Reach) return null;
        _table.Add(record, address, now);
        _found.Add(record);
        return new NodeContact(record.PublicKey, address);
    }

    /// <summary>Runs lookups for random IDs, one at a time, to discover the nodes along each path.</summary>
    private void Search(TimeSpan now)
    {
        if (_lookup is null)
        {
            if (now < _lookupAt || (_table.Count == 0 && !_bootstrap.Live.Any())) return;
            Span<byte> random = stackalloc byte[Hash32.Size];
            _random.GetBytes(random);
            Hash32 target = new(random);

            // A bootnode whose record has no address is not in the table, but can still return nodes.
            IEnumerable<NodeContact> start = _table.Closest(target, Lookup.Width).Select(static n => n.Contact);
            _lookup = new Lookup(target, start.Concat(_bootstrap.Live)) { IsSampling = _needsPeers };
            _needsPeers = false;
        }

        while (_lookup.TakeNext(_sessions.Calls.CanRequest) is { } node)
            SendRequest(node, CallPurpose.Lookup, _lookup.DistancesFrom(node.Key.Id), now);
        if (!_lookup.IsDone) return;
        _lookup = null;
        _lookupAt = now + _lookupInterval;
        _lookupInterval = TimeSpan.FromTicks(
            Math.Min((long)(_lookupInterval.Ticks * (1 + LookupIntervalGrowth)), _options.SearchPauseMax.Ticks));
    }
}
