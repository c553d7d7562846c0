namespace OpSync.Model;

/// <summary>A node's stage in a rolling restart.</summary>
public enum RollingRestartStage : byte
{
    /// <summary>The node is waiting to be restarted.</summary>
    Waiting = 0,

    /// <summary>Draining: load balancers are signaled to remove the node. Its script has not started.</summary>
    Leaving = 1,

    /// <summary>Restarting: the node's script may run.</summary>
    Away = 2,

    /// <summary>Catching up: the script succeeded, and the node must stay at the tip for the minimum ready time.</summary>
    Returning = 3,

    /// <summary>The node is back in service.</summary>
    Done = 4,

    /// <summary>Its script failed.</summary>
    Failed = 5,

    /// <summary>The script succeeded, but the node did not return to the tip.</summary>
    Absent = 6,
}
