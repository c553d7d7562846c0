namespace OpSync.Model;

/// <summary>How far a node is while a fleet is restarted, one node after the other.</summary>
public enum RollingRestartStage : byte
{
    /// <summary>Its turn has yet to come.</summary>
    Waiting = 0,

    /// <summary>Balancers are told to leave it. Its script has not begun.</summary>
    Leaving = 1,

    /// <summary>Its script may run.</summary>
    Away = 2,

    /// <summary>Its script ended well. It has to be at the tip for a while.</summary>
    Returning = 3,

    /// <summary>It is back.</summary>
    Done = 4,

    /// <summary>Its script failed.</summary>
    Failed = 5,

    /// <summary>Its script ended well, and it did not come back to the tip.</summary>
    Absent = 6,
}
