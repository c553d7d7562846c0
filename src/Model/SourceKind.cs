namespace OpSync.Model;

/// <summary>The API that a trusted source supports.</summary>
public enum SourceKind : byte
{
    /// <summary>An op-node: <c>optimism_syncStatus</c>.</summary>
    OpNode = 0,

    /// <summary>An execution client: <c>eth_getBlockByNumber</c> with tags. It provides no L1 references.</summary>
    Execution = 1,

    /// <summary>
    /// An op-supernode, which acts as an op-node for each of its chains. It also detects blocks that are invalidated by other
    /// chains.
    /// </summary>
    Supernode = 2,
}
