using System.Net;
using System.Net.Sockets;
using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Swarms;

/// <summary>Admission decision for an accepted socket.</summary>
/// <param name="Refusal">The exceeded limit; null if admitted.</param>
/// <param name="Handshake">Must be passed to <see cref="ConnectionTable.EndHandshake"/>.</param>
/// <param name="Displaced">A handshake evicted after its grace period; the caller aborts it.</param>
internal readonly record struct Admission(string? Refusal, Handshake? Handshake, Handshake? Displaced);

/// <summary>Tracks all connections of a swarm and enforces their limits. Thread-safe.</summary>
internal sealed class ConnectionTable(SwarmOptions options, TimeProvider time) : ILimitSource
{
    /// <summary>What one host or subnet uses; handshakes are included in connections.</summary>
    private readonly record struct Use(int Connections, int Handshakes);

    /// <summary>
    /// A subnet is dominant if it has this many times the connections of the candidate's subnet and also exceeds the share below.
    /// </summary>
    private const int DominantSubnetFactor = 4;

    /// <summary>
    /// Divisor of the inbound limit that gives that share. A dominant subnet loses a connection even if none is idle.
    /// </summary>
    private const int DominantSubnetDivisor = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<PeerId, List<Connection>> _byPeer = [];   // lists from oldest to newest, never empty
    private readonly Dictionary<IPAddress, Use> _byHost = [];             // inbound only, as are the subnets
    private readonly Dictionary<IPAddress, Use> _bySubnet = [];
    private readonly HashSet<PeerId> _protected = [];
    private readonly LinkedList<Handshake> _handshakes = [];              // from oldest to newest
    private readonly HandshakeRateLimiter _rateLimiter = new(options, time);
    private int _inbound;    // established, as is the next
    private int _outbound;

    /// <summary>Whether a dial could still end in a connection.</summary>
    public bool HasRoom
    {
        get
        {
            lock (_gate)
                return _inbound + _outbound < options.ConnectionsMax;
        }
    }

    /// <summary>Decides whether to admit an accepted socket before reading from it, cheapest check first.</summary>
    /// <param name="isAllowlisted">
    /// True to skip the limits per address and subnet, because a whole fleet may be behind one NAT address.
    /// </param>
    public Admission Admit(Socket socket, IPAddress address, bool isAllowlisted = false)
    {
        lock (_gate)
        {
            IPAddress subnet = AddressScope.Subnet(address);
            Use host = _byHost.GetValueOrDefault(AddressScope.Host(address));
            if (!isAllowlisted && Exceeded(host, _bySubnet.GetValueOrDefault(subnet)) is { } limit)
                return new Admission(limit, null, null);
            if (_rateLimiter.TryTake(subnet) is { } rate)
                return new Admission(rate, null, null);
            if (IsFull && FindEvictable(subnet, SubnetConnections(subnet) + 1) is null)
                return new Admission(nameof(options.InboundConnectionsMax), null, null);

            // Honest peers finish well within the grace period, so half-open connections cannot hold all handshake slots.
            Handshake? displaced = null;
            if (_handshakes.Count >= options.HandshakesMax)
            {
                displaced = _handshakes.First!.Value;
                if (time.GetElapsedTime(displaced.StartedAt) < options.HandshakeGrace)
                    return new Admission(nameof(options.HandshakesMax), null, null);
                Uncount(displaced, succeeded: false);
            }
            Handshake handshake = new(socket, address, time.GetTimestamp());
            handshake.ListNode = _handshakes.AddLast(handshake);
            Change(address, 1, 1);
            return new Admission(null, handshake, displaced);
        }
    }

    /// <summary>Ends an admitted socket's handshake. Releases its slot on failure.</summary>
    public void EndHandshake(Handshake handshake, bool succeeded)
    {
        lock (_gate)
            Uncount(handshake, succeeded);
    }

    /// <summary>
    /// Releases the per-address count that <see cref="Admit"/> took for a connection handed to another protocol.
    /// </summary>
    public void Leave(IPAddress address)
    {
        lock (_gate)
            Change(address, -1, 0);
    }

    /// <summary>Adds a connection. Returns false if no slot is available.</summary>
    /// <param name="connection">An inbound connection is already counted for its address by <see cref="Admit"/>.</param>
    /// <param name="replaced">
    /// The evicted connection, which the caller closes: the peer's oldest if the peer is at its limit, or the least useful if all
    /// slots are taken.
    /// </param>
    public bool TryAdd(Connection connection, out Connection? replaced)
    {
        replaced = null;
        lock (_gate)
        {
            bool known = _byPeer.TryGetValue(connection.Info.Peer, out List<Connection>? list);

            // An evicted connection that is still closing cannot free a second slot.
            if (known && list!.Count(static c => c.IsCounted) >= options.ConnectionsPerPeerMax)
            {
                replaced = list!.Find(static c => c.IsCounted);
            }
            else if (connection.Info.IsInbound && IsFull)
            {
                IPAddress subnet = AddressScope.Subnet(connection.Info.RemoteIp);
                replaced = FindEvictable(subnet, SubnetConnections(subnet));   // counted since it was admitted
                if (replaced is null)
                    return false;
            }
            else if (!connection.Info.IsInbound && _inbound + _outbound >= options.ConnectionsMax)
            {
                return false;
            }
            if (replaced is not null)
                Uncount(replaced);
            if (!known)
                _byPeer.Add(connection.Info.Peer, list = []);
            list!.Add(connection);
            if (connection.Info.IsInbound)
                _inbound++;
            else
                _outbound++;
            return true;
        }
    }

    public void Remove(Connection connection)
    {
        lock (_gate)
        {
            List<Connection> list = _byPeer[connection.Info.Peer];
            list.Remove(connection);
            if (list.Count == 0)
                _byPeer.Remove(connection.Info.Peer);
            Uncount(connection);
            if (connection.Info.IsInbound)
                Change(connection.Info.RemoteIp, -1, 0);
        }
    }

    /// <summary>Protects a peer's connections from eviction by other peers, or removes the protection.</summary>
    public void Protect(PeerId peer, bool isProtected)
    {
        lock (_gate)
        {
            if (isProtected)
                _protected.Add(peer);
            else
                _protected.Remove(peer);
        }
    }

    /// <summary>The peer's newest connection that is not ending; one with a free stream is preferred.</summary>
    public Connection? Newest(PeerId peer)
    {
        lock (_gate)
        {
            if (!_byPeer.TryGetValue(peer, out List<Connection>? list))
                return null;
            Connection? full = null;
            for (int i = list.Count - 1; i >= 0; i--)
            {
                if (list[i].Session.CanOpen)
                    return list[i];
                if (!list[i].Session.IsClosing)
                    full ??= list[i];
            }
            return full;
        }
    }

    /// <summary>The connections of one peer, or all, as they are now.</summary>
    public List<Connection> Snapshot(PeerId? peer = null)
    {
        lock (_gate)
        {
            if (peer is not null)
                return _byPeer.TryGetValue(peer, out List<Connection>? list) ? [.. list] : [];
            return [.. _byPeer.Values.SelectMany(static list => list)];
        }
    }

    public IEnumerable<LimitUse> Measure()
    {
        lock (_gate)
        {
            return
            [
                new(nameof(options.ConnectionsMax), _inbound + _outbound, options.ConnectionsMax),
                new(nameof(options.InboundConnectionsMax), _inbound, options.InboundConnectionsMax),
                new(
                    nameof(options.ConnectionsPerAddressMax),
                    Largest(_byHost, static u => u.Connections), options.ConnectionsPerAddressMax),
                new(
                    nameof(options.ConnectionsPerSubnetMax),
                    Largest(_bySubnet, static u => u.Connections), options.ConnectionsPerSubnetMax),
                new(nameof(options.HandshakesMax), _handshakes.Count, options.HandshakesMax),
                new(
                    nameof(options.HandshakesPerAddressMax),
                    Largest(_byHost, static u => u.Handshakes), options.HandshakesPerAddressMax),
                new(
                    nameof(options.HandshakesPerSubnetMax),
                    Largest(_bySubnet, static u => u.Handshakes), options.HandshakesPerSubnetMax),
            ];
        }

        static int Largest(Dictionary<IPAddress, Use> uses, Func<Use, int> count) => uses.Count == 0 ? 0 : uses.Values.Max(count);
    }

    private bool IsFull => _inbound >= options.InboundConnectionsMax || _inbound + _outbound >= options.ConnectionsMax;

    private string? Exceeded(Use host, Use subnet)
    {
        if (host.Connections >= options.ConnectionsPerAddressMax)
            return nameof(options.ConnectionsPerAddressMax);
        if (subnet.Connections >= options.ConnectionsPerSubnetMax)
            return nameof(options.ConnectionsPerSubnetMax);
        if (host.Handshakes >= options.HandshakesPerAddressMax)
            return nameof(options.HandshakesPerAddressMax);
        return subnet.Handshakes >= options.HandshakesPerSubnetMax ? nameof(options.HandshakesPerSubnetMax) : null;
    }

    private int SubnetConnections(IPAddress subnet) => _bySubnet.GetValueOrDefault(subnet).Connections;

    /// <summary>
    /// Selects the inbound connection to evict: the longest idle one in the subnet with the most connections. Subnets with fewer
    /// connections than the candidate's are exempt, so attackers in a few subnets can neither block others nor displace existing
    /// peers by reconnecting. Activity alone does not protect a slot, since it costs only an occasional request: if none is idle,
    /// a connection of a dominant subnet is evicted.
    /// </summary>
    /// <param name="candidateCount">Number of connections from the candidate's subnet, including the candidate.</param>
    private Connection? FindEvictable(IPAddress candidateSubnet, int candidateCount)
    {
        Connection? found = null;
        Connection? used = null;
        int foundSubnetCount = 0;
        int usedSubnetCount = 0;
        foreach (List<Connection> list in _byPeer.Values)
        {
            foreach (Connection connection in list)
            {
                if (!connection.Info.IsInbound || !connection.IsCounted || _protected.Contains(connection.Info.Peer))
                    continue;
                IPAddress subnet = AddressScope.Subnet(connection.Info.RemoteIp);
                int sameSubnet = subnet.Equals(candidateSubnet) ? candidateCount : SubnetConnections(subnet);
                if (sameSubnet >= DominantSubnetFactor * candidateCount
                    && sameSubnet > options.InboundConnectionsMax / DominantSubnetDivisor
                    && (used is null || sameSubnet > usedSubnetCount))
                {
                    used = connection;
                    usedSubnetCount = sameSubnet;
                }

                if (sameSubnet < candidateCount
                    || connection.IdleTime < (sameSubnet > candidateCount ? options.CrowdGrace : options.IdleGrace))
                {
                    continue;
                }

                if (found is null || sameSubnet > foundSubnetCount
                    || (sameSubnet == foundSubnetCount && connection.IdleTime > found.IdleTime))
                {
                    found = connection;
                    foundSubnetCount = sameSubnet;
                }
            }
        }
        return found ?? used;
    }

    private void Uncount(Handshake handshake, bool succeeded)
    {
        if (handshake.ListNode is not { } node)
            return;
        handshake.ListNode = null;
        _handshakes.Remove(node);
        Change(handshake.Address, succeeded ? 0 : -1, -1);
    }

    /// <summary>Releases the connection's slot. Idempotent.</summary>
    private void Uncount(Connection connection)
    {
        if (!connection.IsCounted)
            return;
        connection.IsCounted = false;
        if (connection.Info.IsInbound)
            _inbound--;
        else
            _outbound--;
    }

    private void Change(IPAddress address, int connections, int handshakes)
    {
        Change(_byHost, AddressScope.Host(address), connections, handshakes);
        Change(_bySubnet, AddressScope.Subnet(address), connections, handshakes);
    }

    private static void Change(Dictionary<IPAddress, Use> uses, IPAddress key, int connections, int handshakes)
    {
        Use use = uses.GetValueOrDefault(key);
        use = new Use(use.Connections + connections, use.Handshakes + handshakes);
        if (use == default)
            uses.Remove(key);
        else
            uses[key] = use;
    }
}
