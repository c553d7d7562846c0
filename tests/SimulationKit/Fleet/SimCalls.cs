using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Fleet;

/// <summary>The calls of a simulated node, without JSON and HTTP.</summary>
internal abstract class SimCalls : INodeCalls
{
    private static readonly NodeRpcResponse Unreachable = new(NodeStatusCode.Unreachable);

    private int _deaths;

    /// <summary>True while the node can be reached.</summary>
    public bool IsUp { get; set; } = true;

    /// <summary>Waits for the call latency plus the given processing time.</summary>
    public Func<TimeSpan, Task> Pass { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Returns the failure of a block query, as from a proxy, or null. The latest block has no height.</summary>
    public Func<ulong?, NodeRpcResponse?> LookupFault { get; set; } = static _ => null;

    /// <summary>Kills the node. In-flight calls get no response, even if the node is back by then.</summary>
    public void Die() => (IsUp, _deaths) = (false, _deaths + 1);

    public Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync() =>
        CallAsync<(NodeHeads?, NodeRpcResponse?)>(() => ((Look(), null), default), (null, Unreachable));

    public Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number) =>
        CallAsync<(BlockId?, NodeRpcResponse?)>(() => (LookUp(number), default), (null, Unreachable));

    public Task<NodeRpcResponse> PushAsync(BlockLink block, BlockId? following) =>
        CallAsync(() => Take(block), Unreachable);

    public Task<NodeStepResult> DoAsync(NodeStep step) => CallAsync(() => Do(step), new NodeStepResult.Failed(Unreachable));

    /// <summary>Returns the node's heads, or null if it has none.</summary>
    protected abstract NodeHeads? Look();

    /// <summary>Returns false if the node cannot report this block.</summary>
    protected abstract bool Tells(ulong? number);

    /// <param name="number">Null for the latest block.</param>
    protected abstract BlockId? At(ulong? number);

    protected abstract (NodeRpcResponse Answer, TimeSpan Work) Take(BlockLink block);

    protected abstract (NodeStepResult Reply, TimeSpan Work) Do(NodeStep step);

    private (BlockId? Block, NodeRpcResponse? Error) LookUp(ulong? number)
    {
        if (LookupFault(number) is { } fault) return (null, fault);
        if (!Tells(number)) return (null, new NodeRpcResponse(NodeStatusCode.Pruned));
        return At(number) is { } block ? (block, null) : (null, new NodeRpcResponse(NodeStatusCode.Lacking));
    }

    private async Task<T> CallAsync<T>(Func<(T Answer, TimeSpan Work)> call, T lost)
    {
        int deaths = _deaths;
        (T answer, TimeSpan work) = IsUp ? call() : (lost, default);
        await Pass(work);
        return deaths == _deaths ? answer : lost;
    }
}

/// <summary>The Engine API of a <see cref="ClientModel"/>.</summary>
internal sealed class SimEngineCalls(ClientModel model) : SimCalls
{
    /// <summary>Extra execution time for a side-chain block. Unverified.</summary>
    private static readonly TimeSpan SideBlock = TimeSpan.FromMilliseconds(300);

    /// <summary>Time that a client needs per reorged block. Unverified.</summary>
    public static readonly TimeSpan Replacing = TimeSpan.FromMilliseconds(200);

    /// <summary>The reported client version; null if there is none.</summary>
    public NodeSoftwareInfo? Program { get; set; }

    /// <summary>
    /// The client's address. Two clients of one implementation can invalidate a block only from different machines.
    /// </summary>
    public ResolvedNodeEndpoint? Server { get; init; }

    /// <summary>Called with the heads before each forkchoice update.</summary>
    public Action<NodeStep.UpdateForkchoice> OnForkchoiceUpdate { get; init; } = static _ => { };

    /// <summary>True if queries for the safe and finalized blocks fail.</summary>
    public bool FailsTagQueries { get; init; }

    protected override NodeHeads Look()
    {
        model.Work();
        NodeHeads heads = new(model.Head, Read(model.Safe), Read(model.Finalized), model.Progress, model.Name, Server, Program);
        bool isPruned = (heads.Safe, heads.Finalized) != (model.Safe, model.Finalized);
        return heads with { AreTagsKnown = !FailsTagQueries && !isPruned };

        BlockId? Read(BlockId? tag) => !FailsTagQueries && tag is { } block && model.Tells(block.Number) ? tag : null;
    }

    protected override bool Tells(ulong? number) => model.Tells(number ?? model.Head.Number);

    protected override BlockId? At(ulong? number) => model.At(number ?? model.Head.Number);

    protected override (NodeRpcResponse Answer, TimeSpan Work) Take(BlockLink block)
    {
        int sides = model.SidePayloads;
        return (model.NewPayload(block.Id, block.ParentHash), (model.SidePayloads - sides) * SideBlock);
    }

    protected override (NodeStepResult Reply, TimeSpan Work) Do(NodeStep step)
    {
        NodeStep.UpdateForkchoice heads = (NodeStep.UpdateForkchoice)step;
        OnForkchoiceUpdate(heads);
        (BlockId? safe, BlockId? finalized) = heads.Tags;
        return (new NodeStepResult.ForkchoiceUpdated(model.Choose(heads.Head, safe, finalized)), model.Replaced * Replacing);
    }
}

/// <summary>The RPC of an <see cref="OpNodeModel"/>.</summary>
/// <param name="reset">Resets the node and returns the time that it then spends reading L1.</param>
internal sealed class SimOpNodeCalls(OpNodeModel model, Func<TimeSpan> reset) : SimCalls
{
    /// <summary>True if the node does not report its execution client's blocks. op-node still reports the latest one.</summary>
    public bool IsSilent { get; init; }

    protected override NodeHeads? Look()
    {
        model.Work();
        BlockId? head = model.Name.Length > 0 || !IsSilent ? model.Executed : model.HasSafe ? model.Head : null;
        return head is { } newest ? new NodeHeads(newest, Client: model.Name) { Reported = model.Head ?? newest } : null;
    }

    protected override bool Tells(ulong? number) => !IsSilent;

    protected override BlockId? At(ulong? number) => model.At(number ?? model.Executed.Number);

    protected override (NodeRpcResponse Answer, TimeSpan Work) Take(BlockLink block)
    {
        model.Take(block.Id, block.ParentHash);
        return (new NodeRpcResponse(NodeStatusCode.Valid), default);
    }

    /// <summary>Resets op-node. The other implementations have no reset method.</summary>
    protected override (NodeStepResult Reply, TimeSpan Work) Do(NodeStep step) =>
        (new NodeStepResult.WasReset(), model.Name.Length > 0 ? reset() : default);
}
