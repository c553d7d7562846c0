namespace OpSync.Model;

/// <summary>A peer that a range may ask.</summary>
/// <param name="InFlightMax">Requests it may have open for this range, 1 or more.</param>
/// <param name="Origin">Where it comes from.</param>
/// <param name="Pardons">How often its lies were forgiven. Once more than before: it may be asked at once, whatever it did.</param>
/// <param name="Headers">True if it gives headers, and consecutive blocks in one answer.</param>
/// <param name="Order">When it is asked, compared with the others.</param>
public readonly record struct AvailablePeer(
    PeerKey Peer, int InFlightMax, PeerOrigin Origin = default, long Pardons = 0, bool Headers = false,
    PeerPreference Order = PeerPreference.Usual);
