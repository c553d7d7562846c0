using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Maps a failed call to a node state and an actionable message.</summary>
internal static class NodeErrorMessages
{
    /// <summary>Returns the state and the message.</summary>
    /// <param name="kind">The API through which the node receives blocks.</param>
    /// <param name="at">The block concerned, or null.</param>
    public static (NodeState State, string Text) Explain(NodeKind kind, NodeRpcResponse response, BlockId? at)
    {
        string block = at is { } b ? $"block {b.Number}" : "a call";
        string detail = response.Text.Length == 0 ? "" : $" Response: {response.Text.TrimEnd('.', '\n')}.";
        return response.Status switch
        {
            NodeStatusCode.Unreachable => (NodeState.Unreachable, DescribeUnreachable(response.Text)),
            NodeStatusCode.Timeout => (NodeState.Unreachable, $"Node timed out on {block}. {AdviseOnTimeout(kind)}"),
            NodeStatusCode.Forbidden when response.Text.Contains("missing", StringComparison.OrdinalIgnoreCase) => (
                NodeState.Refusing, "Node requires a JWT secret. Specify its file with --jwt-secret or nodes[].jwtSecret."),
            NodeStatusCode.Forbidden => (NodeState.Refusing,
                $"Authentication failed. Compare the JWT secret and the clocks on both sides.{detail}"),
            NodeStatusCode.HostRejected => (NodeState.Refusing,
                $"Node rejects the host name {response.Text}. Start it with --authrpc.vhosts={response.Text}, "
                    + "or use its IP address."),
            NodeStatusCode.NoMethod when kind == NodeKind.Engine => (NodeState.Refusing,
                $"No Engine API at this URL. The Engine API has its own port, usually 8551.{detail}"),
            NodeStatusCode.NoMethod when at is null => (NodeState.Refusing,   // not a payload call
                "Node or its proxy does not serve optimism_rollupConfig or optimism_syncStatus, which OpSync requires."
                    + detail),
            NodeStatusCode.NoMethod =>
                (NodeState.Refusing, $"Node does not accept payloads. Start op-node with --rpc.enable-admin.{detail}"),
            NodeStatusCode.TooLarge when kind == NodeKind.OpNode => (NodeState.Refusing,
                $"op-node limits requests to 5 MiB, and {block} is larger. It must get the block by gossip or from L1, "
                    + "unless OpSync drives its execution client directly."),
            NodeStatusCode.TooLarge => (NodeState.Refusing,
                $"Node or its proxy rejects {block} as too large.{detail}"),
            NodeStatusCode.ChainMismatch => (NodeState.Stopped, response.Text),
            NodeStatusCode.NotReady => (NodeState.Waiting, response.Text),
            NodeStatusCode.HardforkMismatch => (NodeState.Refusing,
                $"Hardfork mismatch at {block}. Upgrade the node, or correct the hardfork times in its genesis.{detail}"),
            NodeStatusCode.BadHeads => (NodeState.Refusing,
                $"Node rejects the safe and finalized heads of the trusted source. It may be on another branch.{detail}"),
            _ => (NodeState.Refusing, $"Node failed on {block}. {AdviseOnFailure(kind)}{detail}"),
        };
    }

    /// <summary>As <see cref="Explain"/>, for a client's regular JSON-RPC port, which has other flags and no JWT.</summary>
    public static (NodeState State, string Text) ExplainRpcPort(NodeRpcResponse response) => response.Status switch
    {
        NodeStatusCode.Forbidden or NodeStatusCode.NoMethod => (NodeState.Refusing,
            "The rpc URL rejects eth_ calls. Use the client's regular JSON-RPC port, usually 8545, and check any proxy."),
        NodeStatusCode.HostRejected => (NodeState.Refusing,
            $"Node rejects the host name {response.Text}. Start it with --http.vhosts={response.Text}, or use its IP address."),
        _ => Explain(NodeKind.Engine, response, null),
    };

    /// <summary>An op-node stores no blocks, so its disk is an unlikely cause.</summary>
    private static string AdviseOnTimeout(NodeKind kind) => kind == NodeKind.OpNode
        ? "Start the op-node if it has stopped, or else check whether its host is overloaded."
        : "Check whether its host is overloaded or its disk is full.";

    /// <summary>A stopped op-node behind a proxy causes an HTTP error instead of a refused connection.</summary>
    private static string AdviseOnFailure(NodeKind kind) => kind == NodeKind.OpNode
        ? "Start the op-node if it has stopped, or else check its log."
        : "Check its log and its free disk space.";

    private static string DescribeUnreachable(string cause)
    {
        string text = cause.Length == 0 ? "Node is unreachable." : $"Node is unreachable: {cause.TrimEnd('.')}.";
        bool hasAdvice = cause.Contains(": ", StringComparison.Ordinal);
        return hasAdvice ? text : $"{text} Check that it is running and that its URL is correct.";
    }
}
