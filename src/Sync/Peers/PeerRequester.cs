namespace OpSync.Sync.Peers;

/// <summary>Identifies the range or the reader on whose behalf requests are sent to a peer.</summary>
/// <param name="Id">Unique across chains.</param>
/// <param name="Priority">
/// Higher is more urgent. Each step multiplies the share by 4, up to 2 steps in either direction.
/// </param>
/// <param name="Caller">The caller whose share it uses.</param>
public readonly record struct PeerRequester(string Id, int Priority = 0, string Caller = "")
{
    /// <summary>
    /// True if the requester is receiving no blocks from the peer, or has received none yet. After its first request, it gets
    /// only leftover capacity.
    /// </summary>
    public bool IsUnproductive { get; init; }

    /// <summary>True for the receipts of the tip, and for a gap of the fleet unless it is unproductive.</summary>
    public bool IsFleet => !IsUnproductive && RangePriority.IsFleet(Priority);

    /// <summary>The order in which responses wait for memory. Unproductive requesters come after all others.</summary>
    public int MemoryPriority => IsUnproductive
        ? RangePriority.Lowest - FairShare.PriorityMax + Math.Clamp(Priority, -FairShare.PriorityMax, FairShare.PriorityMax)
        : Priority;

    /// <summary>
    /// True if a range may use a source in its misbehavior cooldown, for blocks that no other source serves. Otherwise all
    /// replicas would stall for the cooldown of their only supplier, and all callers for that of the only endpoint.
    /// </summary>
    /// <param name="isRpc">True for an RPC endpoint or a node of the fleet, which the operator has chosen.</param>
    public static bool MayUseLastResort(int priority, bool isRpc) => priority > 0 || isRpc;

    /// <summary>The requester for callers that do not share the peer.</summary>
    public static PeerRequester Sole => new("");
}
