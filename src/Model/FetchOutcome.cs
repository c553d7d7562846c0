namespace OpSync.Model;

/// <summary>The outcome of one request to one peer, including fault attribution. Values are persisted in ledgers.</summary>
/// <remarks>
/// Only <see cref="Malformed"/> and <see cref="HashMismatch"/> count as misbehavior: nothing else proves that the peer is at
/// fault.
/// </remarks>
public enum FetchOutcome : byte
{
    /// <summary>
    /// A well-formed block at the requested height, with its hash recomputed. Not yet verified to be on the chain.
    /// </summary>
    Good = 1,

    /// <summary>
    /// The peer reports that it does not have the block, or that the height cannot exist yet (result codes 1 and 2).
    /// </summary>
    NotFound = 2,

    /// <summary>The peer, or the local token bucket for it, rejected the request because of a rate limit.</summary>
    RateLimited = 3,

    /// <summary>No complete response arrived before the deadline.</summary>
    Timeout = 4,

    /// <summary>Result code 3, a stream reset or a lost connection: no block, but no proof of misbehavior.</summary>
    Failed = 5,

    /// <summary>
    /// The encoding is invalid, the block number differs, or the stated hash does not match the recomputed one.
    /// </summary>
    Malformed = 6,

    /// <summary>A well-formed block whose hash differs from a trusted hash of chain rank.</summary>
    HashMismatch = 7,

    /// <summary>The peer does not support the protocol.</summary>
    Unsupported = 8,

    /// <summary>A local failure: OpSync canceled the request, ran out of memory budget or shut down.</summary>
    OurFault = 9,

    /// <summary>The request was never sent because there was no connection. Treated as if it had not been made.</summary>
    NotAsked = 10,
}
