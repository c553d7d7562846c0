namespace OpSync.Model;

/// <summary>Whether a replica serves its users, or why it does not.</summary>
public enum ServingStatus : byte
{
    /// <summary>There is no current observation, because of a fault of OpSync.</summary>
    Unknown = 0,

    /// <summary>The replica responds with a current head.</summary>
    Serving = 1,

    /// <summary>No replica of the chain is current, and this one is among the best.</summary>
    FailOpen = 2,

    /// <summary>The head is too old or too far behind.</summary>
    Behind = 3,

    /// <summary>The replica has not reported a head.</summary>
    NoHead = 4,

    /// <summary>The Engine API does not respond.</summary>
    Unreachable = 5,

    /// <summary>The JSON-RPC port refuses connections, or fails every request.</summary>
    RpcClosed = 6,

    /// <summary>The head is on a branch that fork choice has excluded.</summary>
    ExcludedBranch = 7,

    /// <summary>An operator has drained the replica.</summary>
    Drained = 8,

    /// <summary>A rolling restart has drained the replica.</summary>
    Restarting = 9,
}
