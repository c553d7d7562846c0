namespace OpSync.Modules.Fleet.Driving;

/// <summary>A period in which an observed client's head did not advance, and OpSync would have taken over.</summary>
/// <param name="Block">Height of the client's head.</param>
/// <param name="At">When the client was first seen at that head.</param>
/// <param name="EndedAt">Null while the stall lasts.</param>
internal sealed record NodeStall(ulong Block, Instant At, Instant? EndedAt = null);
