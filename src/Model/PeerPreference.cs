namespace OpSync.Model;

/// <summary>When a peer is asked, compared with the others. The operator decides.</summary>
public enum PeerPreference : byte
{
    /// <summary>By its speed, like any other.</summary>
    Usual = 0,

    /// <summary>Before the others, as long as it has room and is fast enough.</summary>
    First = 1,

    /// <summary>Only for blocks that no other peer gives.</summary>
    Last = 2,
}
