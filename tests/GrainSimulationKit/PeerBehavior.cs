namespace OpSync.GrainSimulationKit;

/// <summary>A peer's behavior. Values from <see cref="WrongNumber"/> on are malicious.</summary>
internal enum PeerBehavior
{
    /// <summary>Serves the blocks it has, within its rate limits.</summary>
    Honest,

    /// <summary>Accepts requests and never responds.</summary>
    Silent,

    /// <summary>Sends a few bytes at a time and never finishes.</summary>
    Trickling,

    /// <summary>Truncates every response.</summary>
    Truncating,

    /// <summary>Reports every block as not found.</summary>
    Absent,

    /// <summary>Returns a server error for every second block.</summary>
    Failing,

    /// <summary>Sends the block above the one asked for.</summary>
    WrongNumber,

    /// <summary>Sends malformed bytes for every second height.</summary>
    Junk,

    /// <summary>Sends well-formed blocks that link to nothing.</summary>
    Garbage,

    /// <summary>Serves a different, internally consistent chain.</summary>
    Fork,

    /// <summary>Serves canonical blocks at even heights and another branch at odd ones.</summary>
    HalfFork,

    /// <summary>Serves a different chain with the payload layout of a later hardfork.</summary>
    NewerFork,
}
