namespace OpSync.Model;

/// <summary>The reason why a peer's policy did not accept a request.</summary>
public enum RefusalReason : byte
{
    /// <summary>All requests were accepted.</summary>
    None = 0,

    /// <summary>Its token bucket is empty.</summary>
    RateLimited = 1,

    /// <summary>As many requests as allowed are in flight.</summary>
    InFlightFull = 2,

    /// <summary>The peer is in cooldown after misbehavior, a timeout or a failed dial.</summary>
    Resting = 3,

    /// <summary>It is banned, or blocked by an operator.</summary>
    Banned = 4,

    /// <summary>There is no connection, and none can be established at the moment.</summary>
    NotConnected = 5,

    /// <summary>The peer does not support the protocol.</summary>
    Unsupported = 6,

    /// <summary>The grain call failed or took too long.</summary>
    Unreachable = 7,
}
