namespace OpSync.Model;

/// <summary>A peer that a range may send requests to.</summary>
/// <param name="InFlightMax">Maximum number of in-flight requests for this range, at least 1.</param>
/// <param name="Origin">The peer's network origin.</param>
/// <param name="Pardons">Number of times its penalties were cleared. An increase makes the peer usable again immediately.</param>
/// <param name="Headers">True if it serves headers, and consecutive blocks in one response.</param>
/// <param name="Order">Its precedence in peer selection.</param>
/// <param name="ServesRuns">True if it serves consecutive blocks in one response, even without headers.</param>
public readonly record struct AvailablePeer(
    PeerKey Peer, int InFlightMax, PeerOrigin Origin = default, long Pardons = 0, bool Headers = false,
    PeerPreference Order = PeerPreference.Usual, bool ServesRuns = false);
