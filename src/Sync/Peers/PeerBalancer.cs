using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Decides which of a silo's peers to offer to other silos, and which offers to accept. Not thread-safe.</summary>
/// <remarks>
/// A peer moves only to a silo that has at least 2 fewer. That silo decides, and counts the peers that are on their way. Each
/// move thus makes the silos more even, however old the figures in their reports are, and the moves come to an end. Hashing
/// would not suffice: it rarely spreads a few peers evenly.
/// </remarks>
public sealed class PeerBalancer
{
    /// <summary>A disconnected peer still counts for this long, so that a flapping connection moves no other peer.</summary>
    public static readonly TimeSpan DisconnectGracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>Time before a peer is offered to the same silo again, after its first failure to move there.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>Maximum time for which an accepted peer counts before it arrives.</summary>
    public static readonly TimeSpan ReservationTimeout = TimeSpan.FromSeconds(30);

    private const int DifferenceMin = 2;

    private static readonly Backoff RetryBackoff = new(RetryDelay, TimeSpan.FromMinutes(30));

    private readonly Dictionary<string, TimeSpan> _reservedAt = [];
    private readonly Dictionary<(string Peer, string Silo), (TimeSpan RetryAt, int Count)> _failures = [];
    private Dictionary<string, (HostedPeer Peer, TimeSpan ConnectedAt)> _hosted = [];

    /// <summary>Number of this silo's peers. One that may yet arrive is no reason to give another away.</summary>
    public int Count => _hosted.Count;

    /// <summary>Replaces the list of this silo's peers.</summary>
    public void Observe(IEnumerable<HostedPeer> peers, TimeSpan now)
    {
        Dictionary<string, (HostedPeer Peer, TimeSpan ConnectedAt)> hosted = [];
        foreach (HostedPeer peer in peers)
        {
            if (peer.IsConnected) hosted[peer.Id] = (peer, now);
            else if (_hosted.TryGetValue(peer.Id, out var known) && now - known.ConnectedAt < DisconnectGracePeriod)
                hosted[peer.Id] = (peer, known.ConnectedAt);
        }

        _hosted = hosted;
        foreach ((string id, TimeSpan at) in _reservedAt)
        {
            if (hosted.ContainsKey(id) || now - at >= ReservationTimeout) _reservedAt.Remove(id);
        }
    }

    /// <summary>Returns the next offer, or null. Prefers moves that have not failed, and then the emptiest silo.</summary>
    /// <param name="silos">The <see cref="Count"/> of each other silo that can take over peers.</param>
    public (HostedPeer Peer, string Silo)? Propose(IReadOnlyDictionary<string, int> silos, TimeSpan now)
    {
        foreach ((string Peer, string Silo) move in _failures.Keys)
        {
            if (!_hosted.ContainsKey(move.Peer) || !silos.ContainsKey(move.Silo)) _failures.Remove(move);
        }

        var moves =
            from silo in silos
            where Count - silo.Value >= DifferenceMin
            from peer in _hosted.Values.Select(static h => h.Peer)
            let retryAt = _failures.GetValueOrDefault((peer.Id, silo.Key)).RetryAt
            where peer.IsConnected && retryAt <= now
            orderby retryAt, silo.Value
            select ((HostedPeer, string)?)(peer, silo.Key);
        return moves.FirstOrDefault();
    }

    /// <summary>Records that a silo did not reach a peer, or that the peer did not leave in time.</summary>
    public void OnMoveFailed(string peer, string silo, TimeSpan now)
    {
        int count = _failures.GetValueOrDefault((peer, silo)).Count;
        _failures[(peer, silo)] = (now + RetryBackoff.After(count), count + 1);
    }

    /// <summary>Returns true if this silo should take over an offered peer, which then counts against further offers.</summary>
    /// <param name="senderCount">The <see cref="Count"/> of the offering silo.</param>
    public bool TryReserve(string peer, int senderCount, TimeSpan now) =>
        senderCount - (Count + _reservedAt.Count) >= DifferenceMin && _reservedAt.TryAdd(peer, now);

    /// <summary>Ends the reservation of a peer that this silo does not reach.</summary>
    public void CancelReservation(string peer) => _reservedAt.Remove(peer);
}
