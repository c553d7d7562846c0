namespace OpSync.Sync.Nodes.Pair;

/// <summary>The role of the other instance of an HA pair for one client.</summary>
public enum PairRole
{
    /// <summary>There is no such instance, it is unreachable, or its report is inconclusive.</summary>
    Unknown,

    Driving,

    Standby,

    /// <summary>The instance has announced a graceful stop, and sends nothing more.</summary>
    Stopped,
}
