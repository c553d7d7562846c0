namespace OpSync.Sync.Peers;

/// <summary>The state of a peer's grain at the time of a step.</summary>
public readonly record struct PeerFacts(bool HasAddress, PeerEpochStatus Epoch);

/// <summary>Whether an activation's fencing token allows it to use the peer's link.</summary>
public enum PeerEpochStatus : byte
{
    /// <summary>The activation has not written yet. Its first write stores its epoch.</summary>
    Unwritten,

    Held,

    /// <summary>Another activation may have taken over. Only a successful write shows that none has.</summary>
    InDoubt,
}
