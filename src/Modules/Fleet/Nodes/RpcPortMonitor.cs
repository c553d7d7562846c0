using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Polls the port that a client's users call. It runs beside the driver, so that a busy port delays no block.</summary>
internal sealed class RpcPortMonitor(NodeServices silo, RpcPortHistory history)
{
    /// <summary>Number of polls, a second apart, for which a proxy may cache the latest block.</summary>
    private const int CachedPollsMax = 5;

    /// <summary>Number of polls without a new block after which a head is stalled, whatever the block time.</summary>
    private const int StillPollsMin = 30;

    /// <summary>Maximum distance between the heads of a client's two ports.</summary>
    private static readonly TimeSpan HeadTolerance = TimeSpan.FromSeconds(5);

    private readonly RpcPortTracker _tracker = new(history);
    private readonly List<(long Poll, BlockId Id)> _recentHeads = [];
    private long _polls;
    private int _pollsUntilStill;

    public RpcPortHistory History => _tracker.History;

    public RpcPortStatus Status => _tracker.Status;

    public bool IsFailing => _tracker.IsFailing;

    public bool MayBeFailing => _tracker.MayBeFailing;

    public bool IsRateLimited => _tracker.IsRateLimited;

    /// <summary>The port's head while the Engine API is unreachable or rejects OpSync's credentials; otherwise null.</summary>
    public BlockId? Head { get; private set; }

    /// <summary>True if <see cref="Head"/> has risen recently.</summary>
    public bool IsHeadAdvancing => _pollsUntilStill > 0;

    /// <param name="engineHead">The last head that the Engine API reported or accepted.</param>
    public async Task PollAsync(
        NodeAddress engine, ChainSpec chain, BlockId? engineHead, bool isUnauthorized, CancellationToken stop)
    {
        if (NodePorts.RpcOf(engine) is not { } rpc) return;
        _polls++;
        _recentHeads.RemoveAll(h => h.Poll <= _polls - CachedPollsMax);
        RecordEngineHead(engineHead);
        bool isUncompared = isUnauthorized || engineHead is null;
        (BlockId? polled, NodeRpcResponse? error) = await silo.ReadHeadAsync(rpc, checksChain: isUncompared, stop);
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
        if (current is not { } before || IsReorging(before)) _tracker.OnUnverified();
        else if (await ContradictsAsync(engine, rpc, before, tolerance + ProgressTo(before), stop)) _tracker.OnContradiction();
        else _tracker.OnPolled(error: null);

        RecordEngineHead(current);   // a driver that waits for a slow call has an old head
        bool isEngineLost = engineError is { Status: NodeStatusCode.Unreachable or NodeStatusCode.Timeout };
        bool isEngineUp = engineError is null or { Status: NodeStatusCode.Forbidden };
        bool usesPort = isUnauthorized ? isEngineUp : isEngineLost;
        _pollsUntilStill = polled?.Number > Head?.Number ? StillPollsMin : Math.Max(_pollsUntilStill - 1, 0);
        Head = usesPort && Status == RpcPortStatus.Responding ? polled : null;
    }

    private void RecordEngineHead(BlockId? head)
    {
        if (head is { } known) _recentHeads.Add((_polls, known));
    }

    /// <summary>Returns how far the client has advanced recently. During a catch-up, a cached head trails by that much.</summary>
    private ulong ProgressTo(BlockId head) =>
        head.Number - _recentHeads.Select(static h => h.Id.Number).Append(head.Number).Min();

    /// <summary>True if the head has recently fallen or changed its branch. A cache may then still have the old one.</summary>
    private bool IsReorging(BlockId head) => _recentHeads.Exists(h => h.Id.Number >= head.Number && h.Id != head);

    /// <summary>Reads the port between two reads of the Engine API, because the head moves fast during a catch-up.</summary>
    private async Task<bool> ContradictsAsync(
        NodeAddress engine, NodeAddress rpc, BlockId before, ulong tolerance, CancellationToken stop) =>
        await silo.ReadHeadAsync(rpc, checksChain: false, stop) is { Block: { } head }
        && await silo.ReadHeadAsync(engine, checksChain: false, stop) is { Block: { } after }
        && RpcPortTracker.Contradicts(head, before, after, tolerance);
}
