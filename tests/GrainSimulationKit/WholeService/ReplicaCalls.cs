using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>An instance's calls to one port of a replica, with the errors that its JSON-RPC client returns.</summary>
internal sealed class ReplicaCalls(
    ServiceWorld world, Instance instance, NodeAddress node, WriteAttempt attempt, CancellationToken stop) : INodeCalls
{
    /// <summary>After the head, a poll queries the safe block, the finalized block and the sync status.</summary>
    private const int FurtherCallsPerPoll = 3;

    private static readonly TimeSpan SlowUploadTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Time until the network reports that no pod has an address.</summary>
    private static readonly TimeSpan NoRouteDelay = TimeSpan.FromSeconds(3);

    private static readonly NodeRpcResponse Reset = new(NodeStatusCode.Unreachable, "connection reset");

    private static readonly NodeRpcResponse Refused =
        new(NodeStatusCode.Unreachable, "connection refused") { IsConnectionRefused = true };

    private readonly Replica? _replica = world.ClientAt(AddressOf(node));

    /// <summary>Valid once <see cref="ConnectAsync"/> has succeeded.</summary>
    private Replica Target => _replica!;

    private SimEngineCalls Client => field ??= new SimEngineCalls(Target.Model)
    {
        Server = new ResolvedNodeEndpoint(AddressOf(node), node.Url.Port),
        Pass = work => work > TimeSpan.Zero ? WaitAsync(work) : Task.CompletedTask,
    };

    private bool IsRpc => node.Url.Port == Replica.RpcPort;

    /// <summary>True for the calls of a client's second node, to which the settings of its first do not apply.</summary>
    private bool IsAlias => node.Url.Host.EndsWith(ConfigFiles.Alias, StringComparison.Ordinal);

    private bool IsCached => IsRpc && Target.Plan.IsCached;

    private TimeSpan RoundTrip => _replica?.Find(ServiceEventKind.SlowLink, instance) is { } slow
        ? Latency + (world.Plan.Timing.BlockTime * (slow.Size / 8_000.0))
        : Latency;

    public async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync()
    {
        if (await ConnectAsync() is { } error) return (null, error);

        (NodeHeads? heads, NodeRpcResponse? failure) = await Client.GetHeadsAsync();
        if (heads is null) return (null, failure);
        if (node.Url.Port == Replica.OpNodePort) return (heads with { Client = ClientName.OpNode }, null);
        if (!IsRpc)
        {
            Target.EngineCalls[instance.Index] += FurtherCallsPerPoll;
            await WaitAsync(FurtherCallsPerPoll * RoundTrip);
            (NodeHeads? later, _) = await Client.GetHeadsAsync();
            heads = (later ?? heads) with { Unsafe = heads.Unsafe, Reported = heads.Reported };
        }

        return (IsCached ? heads with { Unsafe = Target.CachedHead, Reported = Target.CachedHead } : heads, null);
    }

    public async Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number)
    {
        if (await ConnectAsync() is { } error) return (null, error);
        return number is null && IsCached ? (Target.CachedHead, null) : await Client.BlockAsync(number);
    }

    public async Task<NodeRpcResponse> PushAsync(BlockLink block, BlockId? following)
    {
        TimeSpan sentAt = world.Scheduler.Now;
        if (await BeginWriteAsync() is { } error) return error;

        // op-reth's queries return only canonical blocks.
        Task<NodeRpcResponse> call = ExecuteAsync(block, following, sentAt);
        bool ShowsBlock() => Target.Plan.Client == ClientKind.Reth
            ? Target.Model.At(block.Id.Number) == block.Id
            : Target.Model.Find(block.Id.Hash) is not null;
        return await MonitorAsync(call, ShowsBlock) ?? await call;
    }

    public async Task<NodeStepResult> DoAsync(NodeStep step)
    {
        BlockId? safeAtCall = _replica?.Model.Safe;
        if (await BeginWriteAsync() is { } error) return new NodeStepResult.Failed(error);

        NodeStep.UpdateForkchoice update = (NodeStep.UpdateForkchoice)step;
        Task<NodeStepResult> call = UpdateAsync(update, safeAtCall);
        bool ShowsHeads() => Target.Model.Head == update.Head
            && !new HeadTags(update.Tags.Safe, update.Tags.Finalized)
                .Changes(new NodeHeads(update.Head, Target.Model.Safe, Target.Model.Finalized));
        return await MonitorAsync(call, ShowsHeads) is { } timeout ? new NodeStepResult.Failed(timeout) : await call;
    }

    /// <summary>A call that is abandoned continues, as in a real client.</summary>
    private Task<NodeRpcResponse?> MonitorAsync(Task call, Func<bool> showsEffect)
    {
        WriteMonitor monitor = new(attempt, instance.Host.Time, ConnectAsync)
        {
            HasTakenEffect = async () => await ConnectAsync() is null && showsEffect(),
        };
        return monitor.WaitAsync(call);
    }

    private async Task<NodeRpcResponse> ExecuteAsync(BlockLink block, BlockId? following, TimeSpan sentAt)
    {
        await WaitWhileBusyAsync();
        if (Target.Has(ServiceEventKind.LostUpload, instance)) await WaitForeverAsync();

        TimeSpan work = Target.Model.Find(block.Id.Hash) is null ? Target.ExecutionTime : Latency;
        if (Target.Has(ServiceEventKind.SlowUpload, instance)) work += SlowUploadTime;
        await WaitAsync(work);
        if (!Target.IsUp) return Reset;
        NodeRpcResponse response = await Client.PushAsync(block, following);
        if (Target.LosesResponse(isForkchoice: false)) await WaitForeverAsync();
        return response with { ExecutionTime = world.Scheduler.Now - sentAt };
    }

    private async Task<NodeStepResult> UpdateAsync(NodeStep.UpdateForkchoice update, BlockId? safeAtCall)
    {
        await WaitWhileBusyAsync();
        (BlockId? safe, BlockId? finalized) = update.Tags;
        if (world.Plan.Sabotage == Sabotage.G1) finalized = safe;
        if (world.Plan.Sabotage == Sabotage.Driver) safe = update.Head;
        if (world.Plan.Sabotage == Sabotage.G2) (safe, finalized) = (null, null);
        if (world.Plan.Sabotage == Sabotage.G3 && world.Now % 20 < 2) safe = Target.Model.Finalized;

        world.Drivers.OnForkchoiceUpdate(instance, Target, update, safe);
        TimeSpan work = Target.CountReplaced(update.Head) * SimEngineCalls.Replacing;
        Target.BusyUntil = world.Scheduler.Now + work;
        await Client.Pass(work);
        if (!Target.IsUp) return new NodeStepResult.Failed(Reset);

        NodeRpcResponse response = world.Heads.OnForkchoiceUpdate(instance, Target, finalized, safeAtCall, Apply);
        if (Target.LosesResponse(isForkchoice: true)) await WaitForeverAsync();
        return new NodeStepResult.ForkchoiceUpdated(response);

        NodeRpcResponse Apply() => Target.Model.Choose(update.Head, safe, finalized);
    }

    private static string AddressOf(NodeAddress node) => node.Url.Host.Replace(ConfigFiles.Alias, "", StringComparison.Ordinal);

    private async Task<NodeRpcResponse?> BeginWriteAsync()
    {
        stop.ThrowIfCancellationRequested();
        if (_replica is not null) world.Control.OnWrite(instance, _replica, IsAlias);
        return await ConnectAsync();
    }

    private async Task WaitWhileBusyAsync()
    {
        while (Target.BusyUntil > world.Scheduler.Now) await WaitAsync(Target.BusyUntil - world.Scheduler.Now + Latency);
    }

    private Task WaitForeverAsync() => new TaskCompletionSource().Task.WaitAsync(stop);

    private async Task<NodeRpcResponse?> ConnectAsync()
    {
        await WaitAsync(_replica is null ? NoRouteDelay : RoundTrip);
        if (_replica is null) return new NodeRpcResponse(NodeStatusCode.Unreachable, "no route to host");

        if (!IsRpc) Target.EngineCalls[instance.Index]++;
        NodeRpcResponse? error = IsRpc ? FindPortError() : FindEngineError();
        if (error is { Status: NodeStatusCode.Timeout }) await WaitAsync(QueryTimeout);

        // A pod can be replaced during the call, which then shows nothing about its new address.
        bool hasSameAddress = world.ClientAt(AddressOf(node)) == Target;
        if (Target.Index is not null && hasSameAddress && !IsAlias) instance.Views[Target].OnCall(IsRpc, error);
        return error;
    }

    private NodeRpcResponse? FindPortError()
    {
        if (world.Plan.Sabotage == Sabotage.G4) return null;
        if (Target.IsPortClosed) return Refused;
        if (Target.Has(ServiceEventKind.PortHanging)) return new NodeRpcResponse(NodeStatusCode.Timeout);

        bool isStuck = world.Plan.Sabotage == Sabotage.G11
            && Target.Events.Any(e => e.Kind == ServiceEventKind.PortFailing && e.At <= world.Now);
        return isStuck || Target.Has(ServiceEventKind.PortFailing)
            ? new NodeRpcResponse(NodeStatusCode.Failed, "HTTP 502")
            : null;
    }

    private NodeRpcResponse? FindEngineError()
    {
        if (Target.Has(ServiceEventKind.EngineLost, instance)) return new NodeRpcResponse(NodeStatusCode.Timeout);
        if (!Target.IsUp) return Refused;

        bool isAuthorized = node.Url.Port == Replica.OpNodePort || node.JwtSecret?.Bytes.ToArray()[0] == Target.Secret;
        return isAuthorized ? null : new NodeRpcResponse(NodeStatusCode.Forbidden, "HTTP 401");
    }

    private Task WaitAsync(TimeSpan time) => Task.Delay(time, instance.Host.Time, stop);
}
