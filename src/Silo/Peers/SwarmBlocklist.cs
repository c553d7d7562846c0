using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Peers;

/// <summary>
/// Enforces the swarm's bans and blocks of peers, and the network blocks that an operator added at runtime. Thread-safe.
/// </summary>
/// <remarks>
/// A peer is blocked by its ID and by the addresses that it connected from. Other peers may share an address, so:
/// <code>
/// a loopback or private address    is never blocked because of a peer
/// an address of a wanted peer      is not blocked, or is unblocked
/// an operator's block              remains, whichever peers use the address
/// a configured rule                is never changed here
/// </code>
/// </remarks>
internal sealed class SwarmBlocklist(AccessList access)
{
    /// <summary>Maximum number of addresses blocked because of one peer.</summary>
    public const int AddressesMax = 8;

    private readonly Lock _lock = new();
    private readonly Dictionary<PeerId, (DateTimeOffset? Until, IPAddress[] From)> _excluded = [];
    private readonly Dictionary<IPNetwork, DateTimeOffset?> _blocked = [];
    // Rules added by this class. Only these may be removed; configured rules may not.
    private readonly HashSet<PeerId> _peersClosed = [];
    private readonly HashSet<IPNetwork> _networksClosed = [];

    /// <summary>Blocks a peer, replacing any earlier block of it.</summary>
    /// <param name="until">When the block expires, or null for never.</param>
    /// <param name="from">Addresses that the peer connected from.</param>
    /// <param name="isWanted">True for an address that a wanted peer uses.</param>
    /// <returns>The addresses that were blocked.</returns>
    public IReadOnlyList<IPAddress> Exclude(
        PeerId peer, DateTimeOffset? until, IEnumerable<IPAddress> from, Func<IPAddress, bool> isWanted)
    {
        IPAddress[] closed =
            [.. from.Select(Normalize).Where(PublicAddress.IsPublic).Distinct().Where(a => !isWanted(a)).Take(AddressesMax)];
        lock (_lock)
        {
            IPAddress[] before = _excluded.TryGetValue(peer, out var known) ? known.From : [];
            _excluded[peer] = (until, closed);
            foreach (IPAddress address in before) Update(address);
            foreach (IPAddress address in closed) Update(address);
            if (!_peersClosed.Contains(peer) && access.HasBlock(peer)) return closed;
            _peersClosed.Add(peer);
            access.BlockPeer(peer, until);
        }

        return closed;
    }

    /// <summary>Unblocks a peer.</summary>
    public void Readmit(PeerId peer)
    {
        lock (_lock)
        {
            if (!_excluded.Remove(peer, out var known)) return;
            if (_peersClosed.Remove(peer)) access.UnblockPeer(peer);
            foreach (IPAddress address in known.From) Update(address);
        }
    }

    /// <summary>
    /// Unblocks an address because a wanted peer uses it. Blocked peers remain blocked by ID, and operator blocks remain in
    /// effect.
    /// </summary>
    public void ExemptAddress(IPAddress address)
    {
        IPAddress plain = Normalize(address);
        lock (_lock)
        {
            foreach ((PeerId peer, (DateTimeOffset? until, IPAddress[] from)) in
                _excluded.Where(e => e.Value.From.Contains(plain)).ToArray())
            {
                _excluded[peer] = (until, [.. from.Where(a => !a.Equals(plain))]);
            }

            Update(plain);
        }
    }

    /// <summary>Blocks a network, replacing any earlier block of exactly this network.</summary>
    public void Block(IPNetwork network, DateTimeOffset? until)
    {
        lock (_lock)
        {
            _blocked[network] = until;
            Update(network);
        }
    }

    /// <summary>Removes the block of exactly this network.</summary>
    public void Unblock(IPNetwork network)
    {
        lock (_lock)
        {
            if (_blocked.Remove(network)) Update(network);
        }
    }

    /// <summary>Removes expired peer and network blocks.</summary>
    public void RemoveExpired(DateTimeOffset now)
    {
        lock (_lock)
        {
            foreach (PeerId peer in _excluded.Where(e => e.Value.Until <= now).Select(e => e.Key).ToArray()) Readmit(peer);
            foreach (IPNetwork network in _blocked.Where(b => b.Value <= now).Select(b => b.Key).ToArray()) Unblock(network);
        }
    }

    private void Update(IPAddress address) =>
        Update(NetworkText.Of(address, address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128));

    /// <summary>
    /// Recomputes whether a network is blocked. An operator's block applies until it expires. A single address also stays blocked
    /// until the last peer block that includes it expires.
    /// </summary>
    private void Update(IPNetwork network)
    {
        DateTimeOffset? until =
            _blocked.TryGetValue(network, out DateTimeOffset? operators) ? operators : DateTimeOffset.MinValue;
        foreach ((DateTimeOffset? end, IPAddress[] from) in _excluded.Values)
        {
            if (until is null) break;
            if (NetworkText.IsAddress(network) && from.Contains(network.BaseAddress) && (end is null || end > until)) until = end;
        }

        if (until == DateTimeOffset.MinValue)
        {
            if (_networksClosed.Remove(network)) access.UnblockNetwork(network);
        }
        else if (_networksClosed.Contains(network) || !access.HasBlock(network))
        {
            _networksClosed.Add(network);
            access.BlockNetwork(network, until);
        }
    }

    private static IPAddress Normalize(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
