using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>The memory that an activation of a node grain passes to its successor.</summary>
/// <param name="Report">The last status, which is shown until the successor has polled the node.</param>
/// <param name="WasActive">True if OpSync was the node's active driver, so the successor need not start on standby.</param>
/// <param name="Rejected">The block for which the node returned INVALID. It may not be stored yet.</param>
[GenerateSerializer, Immutable, Alias("opsync.node-handoff")]
public sealed record NodeHandoff(
    [property: Id(0)] NodeReport Report, [property: Id(1)] bool WasActive, [property: Id(2)] BlockId? Rejected);
