namespace OpSync.Sync.Peers;

/// <summary>The sanction that a report caused for a peer. A higher value is more severe.</summary>
public enum PeerSanction : byte
{
    None = 0,

    /// <summary>The peer is in cooldown and gets no new requests for a while.</summary>
    CooledDown = 1,

    /// <summary>The peer is banned: disconnect it and persist the ban immediately.</summary>
    Banned = 2,
}
