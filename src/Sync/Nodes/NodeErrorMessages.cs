using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Says what a failed answer means for a person, and what to do.</summary>
public static class NodeErrorMessages
{
    /// <summary>The state and the text.</summary>
    /// <param name="kind">How the node takes blocks.</param>
    /// <param name="at">The block that it is about, or null.</param>
    public static (NodeState State, string Text) Explain(NodeKind kind, NodeRpcResponse response, BlockId? at)
    {
        string block = at is { } b ? $"block {b.Number}" : "a call";
        string detail = response.Text.Length == 0 ? "" : $" It says: {response.Text.TrimEnd('.', '\n')}.";
        return response.Status switch
        {
            NodeStatusCode.Unreachable => (NodeState.Unreachable,
                response.Text.Contains(": ", StringComparison.Ordinal)   // it says why, or what to do
                    ? $"It cannot be reached: {response.Text.TrimEnd('.')}."
                    : $"It does not answer{(response.Text.Length == 0 ? "" : $": {response.Text.TrimEnd('.')}")}. "
                        + "Is it running, and is its URL right?"),
            NodeStatusCode.Timeout => (NodeState.Unreachable,
                $"It did not answer to {block} in time. Is its machine too busy, or its disk full?"),
            NodeStatusCode.Forbidden when response.Text.Contains("missing", StringComparison.OrdinalIgnoreCase) => (
                NodeState.Refusing, "It wants a JWT secret: name its file with --jwt-secret, or in nodes[].jwtSecret."),
            NodeStatusCode.Forbidden => (NodeState.Refusing,
                $"It does not let us in. Compare the JWT secret on both sides, and the clocks.{detail}"),
            NodeStatusCode.HostRejected => (NodeState.Refusing,
                $"It does not answer to the host name {response.Text}: start it with --authrpc.vhosts={response.Text}, "
                    + "or name it by its IP address."),
            NodeStatusCode.NoMethod when kind == NodeKind.Engine => (NodeState.Refusing,
                $"It has no Engine API there: that has a port of its own, usually 8551.{detail}"),
            NodeStatusCode.NoMethod when at is null => (NodeState.Refusing,   // no block was handed over
                "It, or a proxy before it, lacks optimism_rollupConfig or optimism_syncStatus, which every op-node has."
                    + detail),
            NodeStatusCode.NoMethod =>
                (NodeState.Refusing, $"It takes no blocks: start op-node with --rpc.enable-admin.{detail}"),
            NodeStatusCode.TooLarge when kind == NodeKind.OpNode => (NodeState.Refusing,
                $"op-node takes no request above 5 MiB, and {block} is larger. It gets that one by gossip, from L1, or if its "
                    + "execution client is fed in its place."),
            NodeStatusCode.TooLarge => (NodeState.Refusing,
                $"It, or a proxy before it, does not take a request as large as {block}.{detail}"),
            NodeStatusCode.ChainMismatch => (NodeState.Stopped, response.Text),
            NodeStatusCode.NotReady => (NodeState.Waiting, response.Text),
            NodeStatusCode.HardforkMismatch => (NodeState.Refusing,
                $"It follows other forks at {block}: update it, or correct the fork times of its genesis.{detail}"),
            NodeStatusCode.BadHeads => (NodeState.Refusing,
                $"It does not accept the safe and finalized heads of the trusted source: is it on another fork?{detail}"),
            _ => (NodeState.Refusing, $"It fails at {block}. Look at its log, and whether its disk is full.{detail}"),
        };
    }
}
