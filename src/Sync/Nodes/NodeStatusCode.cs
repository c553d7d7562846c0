namespace OpSync.Sync.Nodes;

/// <summary>What an answer means.</summary>
public enum NodeStatusCode
{
    /// <summary>The block is there and right.</summary>
    Valid,

    /// <summary>The node lacks something below the block, or fetches blocks by itself.</summary>
    Syncing,

    /// <summary>The node keeps the block and has not checked it.</summary>
    Accepted,

    /// <summary>The node calls the block wrong.</summary>
    Invalid,

    /// <summary>The heads do not fit together, or the node does not know them (-38002).</summary>
    BadHeads,

    /// <summary>The node does not know the layout: it follows other forks.</summary>
    HardforkMismatch,

    /// <summary>Nobody answers at its address.</summary>
    Unreachable,

    /// <summary>No answer in time.</summary>
    Timeout,

    /// <summary>The endpoint denied access.</summary>
    Forbidden,

    /// <summary>It has no such method.</summary>
    NoMethod,

    /// <summary>It is a node of another chain, or of another kind. The text says so.</summary>
    ChainMismatch,

    /// <summary>It does not answer to the host name of its URL.</summary>
    HostRejected,

    /// <summary>It does not take requests of this size.</summary>
    TooLarge,

    /// <summary>It does not give up so many blocks (-38006).</summary>
    TooDeep,

    /// <summary>It or OpSync is not ready. The text says why.</summary>
    NotReady,

    /// <summary>It has no such block. An error, or a height that it has pruned, does not say that.</summary>
    Lacking,

    /// <summary>It failed for another reason.</summary>
    Failed,
}
