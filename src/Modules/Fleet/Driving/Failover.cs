namespace OpSync.Modules.Fleet.Driving;

/// <summary>A failover: the client's other driver stopped, and OpSync took over.</summary>
/// <param name="Count">Number of failovers so far, including this one.</param>
/// <param name="Block">Height at which the client's head had stalled.</param>
/// <param name="FailbackAt">When OpSync returned to standby; null while it still drives.</param>
/// <param name="FailbackBlock">Height of the client's head at that time.</param>
internal sealed record Failover(int Count, Instant At, ulong Block, Instant? FailbackAt = null, ulong? FailbackBlock = null)
{
    /// <summary>In an HA pair, true if the other instance stopped and false if the op-node did; null if unknown.</summary>
    public bool? IsFromPair { get; init; }
}
