using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>The quarantine's answer to one promotion.</summary>
/// <param name="Block">The block to promote.</param>
/// <param name="Outcome">What happens to it.</param>
public readonly record struct PromoteReply(BlockId Block, PromoteOutcome Outcome);

/// <summary>What the quarantine did with a promotion.</summary>
public enum PromoteOutcome : byte
{
    /// <summary>Handed to the store writer; an acknowledgement follows.</summary>
    Queued = 1,

    /// <summary>The quarantine does not hold it (lost with its silo, or evicted): fetch it again unless it is stored.</summary>
    Missing = 2,

    /// <summary>The store writer is full: repeat later.</summary>
    Busy = 3,

    /// <summary>The call failed or timed out: repeat later.</summary>
    Unknown = 4,

    /// <summary>It is durable and canonical already.</summary>
    Stored = 5,
}
