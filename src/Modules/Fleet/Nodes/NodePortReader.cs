using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Reads the head from either port of a node, independently of its driver.</summary>
internal static class NodePortReader
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <param name="checksChain">True to fail for a node of another chain, which takes further calls.</param>
    public static async Task<NodeStepResult.Latest> ReadHeadAsync(
        this NodeServices silo, NodeAddress port, bool checksChain, CancellationToken stop)
    {
        NodeStep step = checksChain || port.Kind == NodeKind.OpNode ? new NodeStep.GetHeads() : new NodeStep.GetLatest();
        using CancellationTokenSource deadline = new(Timeout, silo.Time);
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, stop);
        try
        {
            return await silo.Links.DoAsync(port, step with { Store = StoreAccess.None }, end.Token) switch
            {
                NodeStepResult.Latest latest => latest,
                NodeStepResult.HeadsReported reported => new NodeStepResult.Latest(reported.Heads.Unsafe, null),
                NodeStepResult.Failed failed => new NodeStepResult.Latest(null, failed.Response),
                _ => new NodeStepResult.Latest(null, new NodeRpcResponse(NodeStatusCode.NotReady)),
            };
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new NodeStepResult.Latest(null, new NodeRpcResponse(NodeStatusCode.Timeout));
        }
    }
}
