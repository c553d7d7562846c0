namespace OpSync.Model;

/// <summary>The priorities of ranges. Higher is more urgent, and the fleet's gaps are above every caller.</summary>
public static class RangePriority
{
    /// <summary>A caller's priority is at most this, and at least its negative.</summary>
    public const int CallerMax = 100;

    /// <summary>Priority with which a range that receives no blocks competes for memory.</summary>
    public const int Lowest = -CallerMax - 1;

    /// <summary>Priority of a gap for which the fleet's nodes wait.</summary>
    public const int Fleet = CallerMax + 1;

    /// <summary>Priority of the lowest part of a long gap, which the nodes need first.</summary>
    public const int FleetNext = Fleet + 1;

    /// <summary>Priority of the receipts of new blocks, which are few and must not wait for a long gap.</summary>
    public const int Tip = FleetNext + 1;

    /// <summary>Returns true for the priority of a gap of the fleet, or of the tip.</summary>
    public static bool IsFleet(int priority) => priority >= Fleet;
}
