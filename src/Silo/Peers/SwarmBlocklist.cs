using System.Net;
using System.Net.Sockets;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Peers;

/// <summary>Keeps out of the swarm the peers that are banned or blocked, and the networks that an operator blocked while the
/// service runs. Thread-safe.</summary>
/// <remarks>
/// A peer is kept out by its id, and by the addresses it came from. But others may use the same address:
/// <code>
/// a loopback or private address    is never closed on account of a peer
/// an address of a wanted peer      is not closed, or is opened again
/// what an operator blocked         stays closed, whoever uses it
/// a rule of the configuration      is never changed here
/// </code>
/// </remarks>
internal sealed class SwarmBlocklist(AccessList access)
{
    /// <summary>Most addresses that are closed on account of one peer.</summary>
    public const int AddressesMax = 8;

    private readonly Lock _lock = new();
    private readonly Dictionary<PeerId, (DateTimeOffset? Until, IPAddress[] From)> _excluded = [];
    private readonly Dictionary<IPNetwork, DateTimeOffset?> _blocked = [];
    // Rules made here. Only these may be taken back, and not those of the configuration.
    private readonly HashSet<PeerId> _peersClosed = [];
    private readonly HashSet<IPNetwork> _networksClosed = [];

    /// <summary>Keeps a peer out. This replaces an earlier exclusion of the same peer.</summary>
    /// <param name="until">When the exclusion ends, or null for never.</param>
    /// <param name="from">Addresses that the peer came from.</param>
    /// <param name="isWanted">True for an address that a wanted peer uses.</param>
    /// <returns>The addresses that are closed.</returns>
    public IReadOnlyList<IPAddress> Exclude(PeerId peer, DateTimeOffset? until, IEnumerable<IPAddress> from, Func<IPAddress, bool> isWanted)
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

    /// <summary>Ends the exclusion of a peer.</summary>
    public void Readmit(PeerId peer)
    {
        lock (_lock)
        {
            if (!_excluded.Remove(peer, out var known)) return;
            if (_peersClosed.Remove(peer)) access.UnblockPeer(peer);
            foreach (IPAddress address in known.From) Update(address);
        }
    }

    /// <summary>Opens an address again, because a wanted peer uses it. The excluded peers stay out by their ids, and what an
    /// operator blocked stays closed.</summary>
    public void ExemptAddress(IPAddress address)
    {
        IPAddress plain = Normalize(address);
        lock (_lock)
        {
            foreach ((PeerId peer, (DateTimeOffset? until, IPAddress[] from)) in _excluded.Where(e => e.Value.From.Contains(plain)).ToArray())
            {
                _excluded[peer] = (until, [.. from.Where(a => !a.Equals(plain))]);
            }

            Update(plain);
        }
    }

    /// <summary>Keeps a network out. This replaces an earlier block of exactly this network.</summary>
    public void Block(IPNetwork network, DateTimeOffset? until)
    {
        lock (_lock)
        {
            _blocked[network] = until;
            Update(network);
        }
    }

    /// <summary>Ends the block of exactly this network.</summary>
    public void Unblock(IPNetwork network)
    {
        lock (_lock)
        {
            if (_blocked.Remove(network)) Update(network);
        }
    }

    /// <summary>Forgets exclusions and blocks whose time is over.</summary>
    public void RemoveExpired(DateTimeOffset now)
    {
        lock (_lock)
        {
            foreach (PeerId peer in _excluded.Where(e => e.Value.Until <= now).Select(e => e.Key).ToArray()) Readmit(peer);
            foreach (IPNetwork network in _blocked.Where(b => b.Value <= now).Select(b => b.Key).ToArray()) Unblock(network);
        }
    }

    private void Update(IPAddress address) => Update(NetworkText.Of(address, address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128));

    /// <summary>Closes or opens a network, as it should be now. An operator's block closes it until the block ends. A single
    /// address also stays closed until the last exclusion that names it ends.</summary>
    private void Update(IPNetwork network)
    {
        DateTimeOffset? until = _blocked.TryGetValue(network, out DateTimeOffset? operators) ? operators : DateTimeOffset.MinValue;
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
