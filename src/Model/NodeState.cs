namespace OpSync.Model;

/// <summary>Status of a node that OpSync keeps at the tip.</summary>
public enum NodeState : byte
{
    /// <summary>OpSync is querying the node's heads.</summary>
    Starting = 0,

    /// <summary>The node is receiving blocks from OpSync or is in execution-layer sync.</summary>
    Syncing = 1,

    /// <summary>The node has every block that OpSync has.</summary>
    AtTip = 2,

    /// <summary>The node has blocks that OpSync does not have.</summary>
    Ahead = 3,

    /// <summary>OpSync has not yet stored the next block that the node needs.</summary>
    Waiting = 4,

    /// <summary>The endpoint does not respond.</summary>
    Unreachable = 5,

    /// <summary>The node responds but does not accept blocks. OpSync keeps retrying.</summary>
    Refusing = 6,

    /// <summary>Operator action is required: the node reported a block as invalid, or is on a different chain.</summary>
    Stopped = 7,

    /// <summary>An operator paused the node.</summary>
    Paused = 8,

    /// <summary>Another driver advances the node, and OpSync only monitors it.</summary>
    Standby = 9,
}
