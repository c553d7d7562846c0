using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Simulation.WholeService;

/// <summary>OpSync's calls to one port of a <see cref="Replica"/>, with the errors that its JSON-RPC client returns.</summary>
internal sealed class ReplicaCalls(ServiceWorld world, Replica replica, int port, CancellationToken stop) : INodeCalls
{
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    private readonly SimEngineCalls _client = new(replica.Model)
    {
        Server = new ResolvedNodeEndpoint(replica.Name, port),
        Pass = work => work > TimeSpan.Zero ? Task.Delay(work, world.Time, stop) : Task.CompletedTask,
    };

    private bool IsCached => port == Replica.RpcPort && replica.Plan.IsCached;

    public async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync()
    {
        if (await ConnectAsync() is { } error) return (null, error);

        (NodeHeads? heads, NodeRpcResponse? failure) = await _client.GetHeadsAsync();
        if (heads is null) return (null, failure);
        if (port == Replica.OpNodePort) return (heads with { Client = ClientName.OpNode }, null);
        return (IsCached ? heads with { Unsafe = replica.CachedHead, Reported = replica.CachedHead } : heads, null);
    }

    public async Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number)
    {
        if (await ConnectAsync() is { } error) return (null, error);
        return number is null && IsCached ? (replica.CachedHead, null) : await _client.BlockAsync(number);
    }

    public async Task<NodeRpcResponse> PushAsync(BlockLink block, BlockId? following)
    {
        stop.ThrowIfCancellationRequested();
        world.Oracles.OnWrite(replica, finalized: null);
        if (await ConnectAsync() is { } error) return error;

        TimeSpan work = replica.Model.Find(block.Id.Hash) is null ? replica.ExecutionTime : Latency;
        await Task.Delay(work, world.Time, stop);
        if (!replica.IsUp) return new NodeRpcResponse(NodeStatusCode.Unreachable, "connection reset");
        return await _client.PushAsync(block, following) with { ExecutionTime = work };
    }

    public async Task<NodeStepResult> DoAsync(NodeStep step)
    {
        stop.ThrowIfCancellationRequested();
        world.Oracles.OnWrite(replica, (step as NodeStep.UpdateForkchoice)?.Tags.Finalized);
        return await ConnectAsync() is { } error ? new NodeStepResult.Failed(error) : await _client.DoAsync(step);
    }

    private async Task<NodeRpcResponse?> ConnectAsync()
    {
        await Task.Delay(Latency, world.Time, stop);
        bool isRpc = port == Replica.RpcPort;
        if (isRpc ? replica.IsPortClosed : !replica.IsUp)
        {
            return new NodeRpcResponse(NodeStatusCode.Unreachable, "connection refused") { IsConnectionRefused = true };
        }

        if (replica.Has(isRpc ? ServiceEventKind.PortHanging : ServiceEventKind.EngineLost))
        {
            await Task.Delay(QueryTimeout, world.Time, stop);
            return new NodeRpcResponse(NodeStatusCode.Timeout);
        }

        if (isRpc && replica.Has(ServiceEventKind.PortFailing)) return new NodeRpcResponse(NodeStatusCode.Failed, "HTTP 502");

        replica.HasPortResponded |= isRpc;
        return null;
    }
}
