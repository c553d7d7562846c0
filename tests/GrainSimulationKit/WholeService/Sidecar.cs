using OpSync.Codec.Primitives;
using OpSync.Gateway.Json;
using OpSync.Gateway.Views;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A replica's sidecar: the production <see cref="SidecarReadiness"/>, without HTTP.</summary>
internal sealed class Sidecar(ServiceWorld world, Replica replica)
{
    /// <summary>A sidecar that holds a drain or an exclusion restarts this often, and keeps only its stored state.</summary>
    private const int RestartSeconds = 20;

    private SidecarReadiness _readiness = new(maxLag: null);

    public ServingStatus Status { get; private set; } = ServingStatus.NoHead;

    public bool IsReady { get; private set; }

    /// <summary>The height that its requests report to the gateways.</summary>
    public ulong? ReadyHead => replica.Has(ServiceEventKind.WrongToken) ? null : _readiness.FindReadyHead(Status);

    /// <summary>Polls the gateways and the client once.</summary>
    public void Poll()
    {
        if (replica is { Plan.Origin: ReplicaOrigin.Dns, Address: null }) _readiness = new SidecarReadiness(maxLag: null);
        if (Status is ServingStatus.Drained or ServingStatus.ExcludedBranch && world.Now % RestartSeconds == 0)
            _readiness = new SidecarReadiness(maxLag: null, _readiness.State);

        GatewayObservation? gateway = GatewayObservation.Best(world.Instances.Select(ReadHealth));
        if (gateway is { IsDenied: false } && _readiness.NeedsChainHead) gateway = gateway with { ChainHead = ReadChainHead() };
        _readiness.OnGateway(gateway, world.Scheduler.Now);
        if (replica.Responds)
            _readiness.OnBranch(replica.Model.Head, _readiness.BranchHeight is { } height ? replica.Model.At(height) : null);

        ServingVerdict verdict = replica.Responds
            ? _readiness.OnHead(ToHead(replica.Model.Head), world.Scheduler.Wall)
            : new ServingVerdict(ServingStatus.Unreachable, "");
        Status = verdict.Status;
        IsReady = verdict.Passes;
    }

    private GatewayObservation? ReadHealth(Instance instance)
    {
        ReplicaView view = instance.Views[replica];
        if (!instance.IsListening || !view.HasResponse) return null;
        RecordRequest(instance.Gateway!, view);
        if (replica.Has(ServiceEventKind.WrongToken)) return new GatewayObservation(ServingStatus.Unknown) { IsDenied = true };
        if (view.FailOpenCheck is not { } health) return new GatewayObservation(ServingStatus.Unknown);

        bool isOutdated = health is { StaleFor: not null, Status: not (ServingStatus.Drained or ServingStatus.Restarting) };
        GatewayObservation observation = isOutdated
            ? GatewayObservation.Outdated(health.Status)
            : new GatewayObservation(health.Status, BestHead: BestHeadOf(health))
            {
                ReadyHeadAt = health.ReadyLag is { } lag ? world.Scheduler.Wall.AddSeconds(-lag) : null,
            };
        return observation with { IsDrained = health.Drained };
    }

    /// <summary>A wrong token is the sidecar's usual one, which the gateway no longer accepts.</summary>
    private void RecordRequest(ServiceProcess gateway, ReplicaView view) => gateway.Run(() =>
    {
        const string token = "sidecar";
        ProbeReporter reporter = gateway.Get<ProbeReporter>();
        if (replica.Has(ServiceEventKind.WrongToken)) reporter.OnRejected(replica.Name, token);
        else reporter.OnAuthorized(replica.Name, token, isFound: view.FailOpenCheck is not null);
        return Task.CompletedTask;
    });

    private TimedHead? BestHeadOf(NodeHealthJson health) => health is { BestHead: { } number, BestLag: { } lag }
        ? new TimedHead(number, world.Scheduler.Wall.AddSeconds(-lag))
        : null;

    private TimedHead? ReadChainHead()
    {
        BlockId? latest = world.Instances.Where(i => !i.IsStoreDown && !i.LacksDataOf(replica.Chain))
            .Select(i => i.Gateway?.FindHeads(replica.Chain)?.Stored).FirstOrDefault(static head => head is not null);
        return latest is { } block ? ToHead(block) : null;
    }

    private TimedHead ToHead(BlockId block) =>
        new(block.Number, DateTimeOffset.FromUnixTimeSeconds((long)replica.Chain.TimeOf(block)));
}
