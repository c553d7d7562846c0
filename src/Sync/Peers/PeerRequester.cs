namespace OpSync.Sync.Peers;

/// <summary>Identifies the range on whose behalf requests are sent to a peer.</summary>
/// <param name="Id">The range's ID, unique across chains.</param>
/// <param name="Priority">
/// Higher is more urgent. Each step multiplies the share by 4, up to 2 steps in either direction, except for
/// <see cref="LowestPriority"/>.
/// </param>
/// <param name="Caller">The caller whose share the range uses.</param>
public readonly record struct PeerRequester(string Id, int Priority = 0, string Caller = "")
{
    /// <summary>Priorities at or below this value mark unproductive requesters, which get only leftover capacity.</summary>
    public const int LowestPriority = -1_000_000;

    /// <summary>True if the requester is receiving no blocks.</summary>
    public bool IsUnproductive => Priority <= LowestPriority;

    /// <summary>True for a gap of the fleet, unless it is unproductive.</summary>
    public bool IsFleet => RangePriority.IsFleet(Priority);

    /// <summary>The priority before <see cref="UnproductivePriority"/> was applied.</summary>
    public int OwnPriority => IsUnproductive ? Priority - LowestPriority + FairShare.PriorityMax : Priority;

    /// <summary>
    /// True if a range of this priority may use a peer in its misbehavior cooldown, for blocks that no other peer serves. New
    /// blocks have such a priority, and all replicas would stall for the cooldown of their only supplier.
    /// </summary>
    public static bool MayUseLastResort(int priority) => priority > 0;

    /// <summary>
    /// Returns the priority for a requester that is receiving no blocks or has received none yet. Its first request keeps the
    /// original priority.
    /// </summary>
    public static int UnproductivePriority(int priority) =>
        LowestPriority - FairShare.PriorityMax + Math.Clamp(priority, -FairShare.PriorityMax, FairShare.PriorityMax);

    /// <summary>The requester for callers that do not share the peer.</summary>
    public static PeerRequester Sole => new("");
}
