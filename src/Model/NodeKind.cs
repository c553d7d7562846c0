namespace OpSync.Model;

/// <summary>The API through which a node receives blocks.</summary>
public enum NodeKind : byte
{
    /// <summary>An execution client, by the Engine API.</summary>
    Engine = 0,

    /// <summary>An op-node, by <c>admin_postUnsafePayload</c>.</summary>
    OpNode = 1,
}

/// <summary>How an execution client that is far behind obtains its blocks. The names match op-node's.</summary>
public enum NodeSyncMode : byte
{
    /// <summary>OpSync sends every block.</summary>
    ConsensusLayer = 0,

    /// <summary>
    /// The client syncs from its own peers, and OpSync sends only the tip. If the client makes no progress, OpSync sends the
    /// blocks.
    /// </summary>
    ExecutionLayer = 1,
}
