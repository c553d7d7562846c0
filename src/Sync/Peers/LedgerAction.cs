namespace OpSync.Sync.Peers;

/// <summary>A decision about a peer. Values are persisted in ledgers.</summary>
public enum LedgerAction : byte
{
    /// <summary>The entry records an outcome, not a decision.</summary>
    None = 0,

    /// <summary>The peer was banned for misbehavior.</summary>
    Banned = 1,

    /// <summary>An operator blocked it.</summary>
    Blocked = 2,

    /// <summary>An operator lifted its ban and its block.</summary>
    Unblocked = 3,

    /// <summary>An operator protected it from bans.</summary>
    Protected = 4,

    /// <summary>An operator removed the protection.</summary>
    Unprotected = 5,

    /// <summary>A chain's rules changed, and the penalties under the previous rules were cleared.</summary>
    RulesChanged = 6,
}
