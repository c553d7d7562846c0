namespace OpSync.Model;

/// <summary>A peer's precedence in peer selection, set by the operator.</summary>
public enum PeerPreference : byte
{
    /// <summary>Selected by speed, like any other peer.</summary>
    Usual = 0,

    /// <summary>Selected before other peers, as long as it has a free slot and is fast enough.</summary>
    First = 1,

    /// <summary>Used only for blocks that no other peer serves.</summary>
    Last = 2,
}
