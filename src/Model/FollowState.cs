namespace OpSync.Model;

/// <summary>Sync state of a chain's stored blocks relative to its tip.</summary>
public enum FollowState : byte
{
    /// <summary>No signer or trusted source provides a tip, or following is disabled for the chain.</summary>
    Off = 0,

    /// <summary>The tip is not known yet.</summary>
    Waiting = 1,

    /// <summary>Blocks are missing below the latest trusted block, or that block is too old to be the tip.</summary>
    Behind = 2,

    /// <summary>Nothing is missing. The next block will show whether this is the tip.</summary>
    CaughtUp = 3,

    /// <summary>New blocks arrive as they are produced, without requests to peers.</summary>
    Live = 4,
}
