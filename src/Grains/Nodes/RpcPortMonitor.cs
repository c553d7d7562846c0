using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Polls the port that a client's users call. It runs beside the driver, so that a busy port delays no block.</summary>
internal sealed class RpcPortMonitor(NodeServices silo, RpcPortHistory history)
{
    /// <summary>Maximum distance between the heads of a client's two ports.</summary>
    private static readonly TimeSpan HeadTolerance = TimeSpan.FromSeconds(5);

    private readonly RpcPortTracker _tracker = new(history);

    public RpcPortHistory History => _tracker.History;

    public RpcPortStatus Status => _tracker.Status;

    /// <summary>The port's head while the Engine API is up but rejects OpSync's credentials; otherwise null.</summary>
    public BlockId? Head { get; private set; }

    /// <param name="engineHead">The last head that the Engine API reported or accepted.</param>
    public async Task PollAsync(
        NodeAddress engine, ChainSpec chain, BlockId? engineHead, bool isUnauthorized, CancellationToken stop)
    {
        if (NodePorts.RpcOf(engine) is not { } rpc || History == RpcPortHistory.Contradicted) return;
        (BlockId? polled, NodeRpcResponse? error) = await silo.ReadHeadAsync(rpc, checksChain: isUnauthorized, stop);
        ulong tolerance = chain.BlocksIn(HeadTolerance, engineHead?.Number ?? chain.Genesis.Number);
        bool isPlausible = polled is { } head && engineHead is { } known
            && !RpcPortTracker.Contradicts(head, known, known, tolerance);
        if (error is not null || (isPlausible && !isUnauthorized))
        {
            Head = null;
            _tracker.OnPolled(error);
            return;
        }

        (BlockId? current, NodeRpcResponse? engineError) = await silo.ReadHeadAsync(engine, checksChain: false, stop);
        if (current is { } before && await ContradictsAsync(engine, rpc, before, tolerance, stop)) _tracker.OnContradiction();
        else _tracker.OnPolled(error: null);
        bool isEngineUp = engineError is null or { Status: NodeStatusCode.Forbidden };
        Head = isUnauthorized && isEngineUp && Status == RpcPortStatus.Responding ? polled : null;
    }

    /// <summary>Reads the port between two reads of the Engine API, because the head moves fast during a catch-up.</summary>
    private async Task<bool> ContradictsAsync(
        NodeAddress engine, NodeAddress rpc, BlockId before, ulong tolerance, CancellationToken stop) =>
        await silo.ReadHeadAsync(rpc, checksChain: false, stop) is { Block: { } head }
        && await silo.ReadHeadAsync(engine, checksChain: false, stop) is { Block: { } after }
        && RpcPortTracker.Contradicts(head, before, after, tolerance);
}
