using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>The quarantine's response to one promotion.</summary>
/// <param name="Block">The block to promote.</param>
/// <param name="Outcome">The outcome.</param>
public readonly record struct PromoteReply(BlockId Block, PromoteOutcome Outcome);

/// <summary>Result of a promotion.</summary>
public enum PromoteOutcome : byte
{
    /// <summary>Passed to the store writer; an acknowledgment follows.</summary>
    Queued = 1,

    /// <summary>The quarantine does not hold it (lost with its silo, or evicted): fetch it again unless it is stored.</summary>
    Missing = 2,

    /// <summary>The store writer's queue is full: retry later.</summary>
    Busy = 3,

    /// <summary>The call failed or timed out: retry later.</summary>
    Unknown = 4,

    /// <summary>The block is already durable and canonical.</summary>
    Stored = 5,
}
