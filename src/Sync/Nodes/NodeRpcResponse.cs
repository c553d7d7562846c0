namespace OpSync.Sync.Nodes;

/// <summary>An answer of a node.</summary>
/// <param name="Text">The node's own words, or ours if it gave none.</param>
/// <param name="ExecutionTime">How long a client took to execute a block.</param>
public sealed record NodeRpcResponse(NodeStatusCode Status, string Text = "", TimeSpan ExecutionTime = default);
