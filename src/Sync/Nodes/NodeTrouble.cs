using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Says what a failed answer means for a person, and what to do.</summary>
public static class NodeTrouble
{
    /// <summary>The state and the text.</summary>
    /// <param name="kind">How the node takes blocks.</param>
    /// <param name="at">The block that it is about, or null.</param>
    public static (NodeState State, string Text) Explain(NodeKind kind, NodeAnswer answer, BlockId? at)
    {
        string block = at is { } b ? $"block {b.Number}" : "a call";
        string words = answer.Text.Length == 0 ? "" : $" It says: {answer.Text.TrimEnd('.', '\n')}.";
        return answer.Status switch
        {
            NodeStatusCode.Unreachable => (NodeState.Unreachable,
                answer.Text.Contains(": ", StringComparison.Ordinal)   // it says why, or what to do
                    ? $"It cannot be reached: {answer.Text.TrimEnd('.')}."
                    : $"It does not answer{(answer.Text.Length == 0 ? "" : $": {answer.Text.TrimEnd('.')}")}. "
                        + "Is it running, and is its URL right?"),
            NodeStatusCode.Late => (NodeState.Unreachable,
                $"It did not answer to {block} in time. Is its machine too busy, or its disk full?"),
            NodeStatusCode.Forbidden when answer.Text.Contains("missing", StringComparison.OrdinalIgnoreCase) => (
                NodeState.Refusing, "It wants a JWT secret: name its file with --jwt-secret, or in nodes[].jwtSecret."),
            NodeStatusCode.Forbidden => (NodeState.Refusing,
                $"It does not let us in. Compare the JWT secret on both sides, and the clocks.{words}"),
            NodeStatusCode.OtherHost => (NodeState.Refusing,
                $"It does not answer to the host name {answer.Text}: start it with --authrpc.vhosts={answer.Text}, "
                    + "or name it by its IP address."),
            NodeStatusCode.NoMethod when kind == NodeKind.Engine => (NodeState.Refusing,
                $"It has no Engine API there: that has a port of its own, usually 8551.{words}"),
            NodeStatusCode.NoMethod when at is null => (NodeState.Refusing,   // no block was handed over
                "It, or a proxy before it, lacks optimism_rollupConfig or optimism_syncStatus, which every op-node has."
                    + words),
            NodeStatusCode.NoMethod => (NodeState.Refusing, $"It takes no blocks: start op-node with --rpc.enable-admin.{words}"),
            NodeStatusCode.TooLarge when kind == NodeKind.OpNode => (NodeState.Refusing,
                $"op-node takes no request above 5 MiB, and {block} is larger. It gets that one by gossip, from L1, or if its "
                    + "execution client is fed in its place."),
            NodeStatusCode.TooLarge => (NodeState.Refusing,
                $"It, or a proxy before it, does not take a request as large as {block}.{words}"),
            NodeStatusCode.OtherChain => (NodeState.Stopped, answer.Text),
            NodeStatusCode.NotReady => (NodeState.Waiting, answer.Text),
            NodeStatusCode.OtherForks => (NodeState.Refusing,
                $"It follows other forks at {block}: update it, or correct the fork times of its genesis.{words}"),
            NodeStatusCode.BadHeads => (NodeState.Refusing,
                $"It does not accept the safe and finalized heads of the trusted source: is it on another fork?{words}"),
            _ => (NodeState.Refusing, $"It fails at {block}. Look at its log, and whether its disk is full.{words}"),
        };
    }
}
