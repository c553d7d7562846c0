namespace OpSync.Modules.Fleet.Driving;

/// <summary>Classification of a node's response.</summary>
internal enum NodeStatusCode
{
    /// <summary>The block is valid.</summary>
    Valid,

    /// <summary>The node is missing an ancestor of the block, or is in EL sync.</summary>
    Syncing,

    /// <summary>The node accepted the block without validating it.</summary>
    Accepted,

    /// <summary>The node rejected the block.</summary>
    Invalid,

    /// <summary>The forkchoice state is inconsistent or unknown to the node (-38002).</summary>
    BadHeads,

    /// <summary>The node rejected the payload format, because its hardfork times differ.</summary>
    HardforkMismatch,

    /// <summary>The node is unreachable.</summary>
    Unreachable,

    /// <summary>The call timed out.</summary>
    Timeout,

    /// <summary>The endpoint denied access.</summary>
    Forbidden,

    /// <summary>The node does not support the method.</summary>
    NoMethod,

    /// <summary>The node is on another chain or of another kind; see the text.</summary>
    ChainMismatch,

    /// <summary>The node rejects the host name of its URL.</summary>
    HostRejected,

    /// <summary>The request is too large for the node.</summary>
    TooLarge,

    /// <summary>The reorg is too deep for the node (-38006).</summary>
    TooDeep,

    /// <summary>The node or OpSync is not ready; see the text.</summary>
    NotReady,

    /// <summary>The node does not have the block. An error or a pruned height does not imply this.</summary>
    Lacking,

    /// <summary>The node cannot report the block, because it has pruned it or its state.</summary>
    Pruned,

    /// <summary>The call failed for another reason.</summary>
    Failed,
}
