using OpSync.Sync.Peers;

namespace OpSync.Sync.Fetching;

/// <summary>
/// The silo's connections to peers. Grains own the policy, and this service owns the sockets. No method waits for the network:
/// events are reported to the peer's grain, and request outcomes also to the range's grain.
/// </summary>
/// <remarks>
/// A peer is controlled by the activation of its grain with the highest known epoch, which acts as a fencing token. Commands from
/// older activations are ignored: two may briefly coexist after a freeze, and only one silo may send requests to a server.
/// </remarks>
public interface IPeerLinks
{
    /// <summary>Maintains a connection to the peer: dials it, and redials with backoff if the connection is lost.</summary>
    /// <param name="addresses">Multiaddrs to try in order.</param>
    /// <param name="epoch">Epoch of the calling activation.</param>
    void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch);

    /// <summary>
    /// Called when the controlling activation leaves this silo. Ends the peer's in-flight requests and stops dialing, unless a
    /// later activation has taken over. The connection stays open.
    /// </summary>
    /// <param name="epoch">Epoch of the activation that left.</param>
    void Release(PeerKey peer, long epoch);

    /// <summary>Closes the connection, stops dialing, and blocks connections from the peer and its IP addresses.</summary>
    /// <param name="until">When the block expires; null for never.</param>
    /// <param name="knownFrom">The peer's known IP addresses.</param>
    /// <returns>
    /// All IP addresses that are blocked with the peer. Excludes addresses that do not identify a party (loopback and private
    /// ones) and the addresses of wanted peers.
    /// </returns>
    IReadOnlyList<string> Block(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom);

    /// <summary>Returns the highest epoch that this silo has seen for a peer, or 0.</summary>
    long GetEpoch(PeerKey peer) => 0;

    /// <summary>Returns true for a data source that is not in this silo's configuration.</summary>
    bool IsGone(PeerKey peer);

    /// <summary>Returns true for a connected peer that gossips a chain's new blocks but serves no old ones.</summary>
    bool IsGossipOnly(PeerKey peer, ulong chainId) => false;

    /// <summary>Ends <see cref="Block"/>. The peer is not dialled before <see cref="Connect"/>.</summary>
    void Unblock(PeerKey peer);

    /// <summary>Starts requests in the given order, each subject to its own deadline and the silo's byte budget.</summary>
    /// <param name="timeout">The response timeout. A response that arrives shortly after it is still used.</param>
    /// <param name="epoch">
    /// Epoch of the calling activation. Requests from an older activation end immediately as a local fault.
    /// </param>
    void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout, long epoch);

    /// <summary>Returns the number of in-flight requests to the peer.</summary>
    int CountOpen(PeerKey peer);

    /// <summary>Returns the meter of an RPC endpoint or a node of the fleet; null for any other source.</summary>
    CallMeter? FindMeter(PeerKey peer) => null;

    /// <summary>Cancels a range's in-flight requests to a peer, for this generation and all earlier ones.</summary>
    void Cancel(PeerKey peer, RangeKey range);

    /// <summary>
    /// Cancels individual in-flight requests of a range, which end as a local fault. Unknown and completed requests are ignored.
    /// </summary>
    void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds);
}
