namespace OpSync.Sync.Nodes;

/// <summary>A node's response.</summary>
/// <param name="Text">The node's message, or OpSync's if it gave none.</param>
/// <param name="ExecutionTime">How long a client took to execute a block.</param>
public sealed record NodeRpcResponse(NodeStatusCode Status, string Text = "", TimeSpan ExecutionTime = default);
