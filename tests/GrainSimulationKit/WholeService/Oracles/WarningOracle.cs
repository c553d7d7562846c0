using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G10 and G11: each warning has an injected cause that can explain it, and ends after the faults.</summary>
internal sealed class WarningOracle(ServiceWorld world)
{
    /// <summary>Seconds after its end in which an event can still begin a problem, such as a client's catch-up.</summary>
    private const int AftermathSeconds = 60;

    /// <summary>The same for a source's lag, which can show only with the next batch.</summary>
    private const int BatchSeconds = 300;

    /// <summary>The documented seconds after which a graceful restart has overrun.</summary>
    private const int StopSecondsMax = 300;

    private static readonly ServiceEventKind[] Reorgs = [ServiceEventKind.Reorg, L1Reorg, DeepReorg, BranchReturn, InvalidBlock];
    private static readonly ServiceEventKind[] PortFaults = [PortClosed, PortFailing, PortHanging];
    private static readonly ServiceEventKind[] Slowness = [SlowClient, BusyClient, SlowLink, SlowUpload, LostUpload];
    private static readonly ServiceEventKind[] SourceOutages = [SourceLost, SourceRestart, SourceResync];
    private static readonly ServiceEventKind[] SourceStalls = [SourceFrozen, SourceLosesL1];

    private static readonly ServiceEventKind[] StoreFaults =
        [StoreOutage, StoreHung, DiskFull, HeadGrainDown, SiloIsolated, FlakyStore, ChainDataLost];

    private static readonly ServiceEventKind[] ClientStops =
        [Crash, Restore, UncleanCrash, Reindex, FalseRejection, MissedHardfork, RotateSecret, OpNodeRestart];

    /// <summary>For each incident, the events that can cause it. Planned work causes none.</summary>
    private static readonly Dictionary<string, ServiceEventKind[]> Causes = new()
    {
        ["chainSilent"] = [Halt, ClockJump, .. SourceOutages, .. Reorgs, .. StoreFaults],
        ["chainBehind"] = [.. SourceOutages, .. Reorgs, .. StoreFaults],
        ["tipUnknown"] = [.. SourceOutages, .. StoreFaults],
        ["chainNotLoaded"] = [BrokenRollup],
        ["unreadable"] = StoreFaults,
        ["storeFull"] = [DiskFull],
        ["storeUnstable"] = [FlakyStore, StoreOutage, StoreHung, DiskFull, SiloIsolated],
        ["gossipSilent"] = [GossipOutage],
        ["databaseUnavailable"] = [StoreOutage, StoreHung, SiloIsolated],
        ["configurationNotApplied"] = StoreFaults,
        ["dnsFailing"] = [DnsOutage],
        ["clockOff"] = [ClockJump],
        ["noPeers"] = [.. SourceOutages, .. Reorgs],
        ["peerUnreachable"] = [.. SourceOutages, .. Reorgs],
        ["sourceSilent"] = SourceOutages,
        ["sourceStopped"] = [.. SourceStalls, SourceRestart, SourceResync, .. Reorgs],
        ["sourceLate"] = [.. SourceStalls, SourceSlow, SourceRestart, SourceResync, .. Reorgs],
        ["sourceElsewhere"] = Reorgs,
        ["sourcesDiffer"] = Reorgs,
        ["finalityHeld"] = [FalseRejection, MissedHardfork],
        ["pairSilent"] = [Kill, Partition, .. StoreFaults],
        ["pairMismatch"] = [ObserveService, DnsOutage, .. StoreFaults],
        ["sidecarRejected"] = [WrongToken],
        ["nodeNotInDns"] = [Unpublished],
        ["nodeTwice"] = [ListedTwice],
        ["nodeUnknown"] = StoreFaults,
        ["nodeUnreachable"] = [.. ClientStops, EngineLost, LostUpload],
        ["nodePausedUnreachable"] = [.. ClientStops, EngineLost],
        ["nodeCrashLoop"] = ClientStops,
        ["secretInMemory"] = [RotateSecret],
        ["nodeRefusing"] = [RotateSecret],
        ["nodeRpcClosed"] = PortFaults,
        ["nodeRpcUnknown"] = PortFaults,
        ["nodeStopped"] = [FalseRejection, MissedHardfork, UncleanCrash, DeadDatabase, .. Reorgs],
        ["nodeDiverged"] = [DeadDatabase, .. Reorgs],
        ["nodeFinalityConflict"] = [DeadDatabase],
        ["nodeTooSlow"] = Slowness,
        ["nodeSecondDriver"] = [DuplicateActivation],
        ["nodeStalled"] = [DeadOpNode, SlowClient, ObserveNode, ObserveService, .. Reorgs],
        ["nodeFailover"] = [DeadOpNode, SlowClient, Kill, EngineLost, Partition, FalseRejection, UncleanCrash, .. Reorgs],
        ["nodeBehind"] =
        [
            DeadOpNode, DeadDatabase, ObserveNode, ObserveService, Reindex,
            .. Slowness, .. SourceOutages, .. Reorgs, .. StoreFaults,
        ],
    };

    private readonly Dictionary<string, Replica> _replicasByName = [];
    private readonly HashSet<(Instance, long Id, string Code)> _explained = [];
    private readonly Dictionary<ulong, int> _lastOutageAt = [];
    private readonly int[] _lastDivergedAt = new int[world.Chains.Length];
    private readonly Dictionary<Instance, int> _stoppedAt = [];   // the start of its latest downtime
    private readonly HashSet<Instance> _down = [];
    private readonly int _repairedAt = world.Plan.Events.Select(static e => e.End).DefaultIfEmpty().Max();
    private bool _hasCaughtUp;

    /// <summary>Seconds after the last event for which all replicas have been at the tip, without an incident.</summary>
    public int RecoveredFor { get; private set; }

    public void OnSecond()
    {
        foreach (Instance instance in world.Instances)
        {
            if (instance.IsListening) _down.Remove(instance);
            else if (_down.Add(instance)) _stoppedAt[instance] = world.Now;
        }

        foreach ((int index, TrueChain chain) in world.Chains.Index())
        {
            if (HasDivergedNode(chain)) _lastDivergedAt[index] = world.Now;
        }

        foreach (Replica replica in world.Replicas)
        {
            if (_replicasByName.TryAdd(replica.Name, replica)) _replicasByName[world.Operator[replica].AliasName] = replica;
        }

        foreach (Instance instance in world.Instances.Where(static i => i.IsListening))
        {
            foreach (TrueChain chain in world.Chains.Where(instance.FailsAllReplicasOf)) _lastOutageAt[chain.Id] = world.Now;
            foreach (Incident incident in instance.Incidents) Check(instance, incident);
        }

        CheckCatchUp();
        bool hasRecovered = world.Now >= _repairedAt && Array.TrueForAll(world.Replicas, static r => r.IsAtTip)
            && world.Instances.TrueForAll(i => i.IsListening && i.Incidents.All(DescribesSetup));
        RecoveredFor = hasRecovered ? RecoveredFor + 1 : 0;
    }

    private bool DescribesSetup(Incident incident) =>
        world.Plan.HasTwoNetworks && incident is { Code: "pairMismatch", Level: Severity.Notice };

    private void Check(Instance instance, Incident incident)
    {
        if (world.Now - _repairedAt >= 900 && !DescribesSetup(incident)) Fail("G11", "stays open");

        bool isNewWarning = incident.Level > Severity.Notice && _explained.Add((instance, incident.Id, incident.Code));
        if (isNewWarning && !HasCause(instance, incident)) Fail("G10", "has no cause");

        void Fail(string guarantee, string rule) =>
            world.Violations.Fail(guarantee, $"{incident.Code} {rule}", $"{incident.Node} at {instance}: {incident.Text}");
    }

    private bool HasCause(Instance instance, Incident warning)
    {
        int began = (int)(warning.Began - ServiceWorld.TimeAt(0)).TotalSeconds;

        // Even planned work can leave a chain without a replica. G4 checks that each of them fails for a reason.
        if (warning.Code == "noReplicaServing") return _lastOutageAt.GetValueOrDefault(warning.ChainId!.Value) >= began;

        if (warning.Code == "pairSilent" && _down.Any(i => world.Now - _stoppedAt[i] > StopSecondsMax)) return true;

        // A failover just before a stop is reported at the next start.
        if (warning.Code == "nodeFailover" && began == instance.StartedAt) began = _stoppedAt.GetValueOrDefault(instance);

        ServiceEvent[] recent = Array.FindAll(world.Plan.Events, e => e.At <= world.Now && FindLastEffect(e, warning) > began);

        // An instance that is down itself misses the other's announcement of a stop.
        ServiceEvent[] restarts = Array.FindAll(recent, static e => e.Kind == GracefulRestart);
        bool mayMissStop = restarts.Any(a => restarts.Any(b => a.Instance != b.Instance && Overlap(a, b)));
        if (world.Coverage.Exempts("G10", Exemption.UnannouncedWork, warning.Code == "pairSilent" && mayMissStop)) return true;

        Replica? replica = _replicasByName.GetValueOrDefault(warning.Node ?? "");
        if (warning.Code == "nodeSecondDriver" && replica?.Plan is { Driver: NodeSetup.SoleDriver, HasOpNode: true }) return true;

        // The conflict can only be found once OpSync has finalized that height, however long ago it arose.
        bool hasDeadFinality = replica is { IsOnCanonicalChain: false, Model.Finalized: { } finalized }
            && !replica.Chain.IsCanonical(finalized);
        if (warning.Code == "nodeFinalityConflict" && hasDeadFinality) return true;

        ServiceEventKind[] causes = FindCauses(warning, replica);
        bool canFollowStop = causes.Contains(Crash) || causes.Contains(DeadOpNode);
        recent = Array.FindAll(recent, e => CanAffect(e, instance, warning, replica));
        bool isAlias = replica is not null && warning.Node == world.Operator[replica].AliasName;
        if (recent.Any(e => causes.Contains(e.Kind))) return true;
        if (isAlias && warning.Code == "nodeRefusing") return world.Operator[replica!].AliasSecret != replica!.Secret;
        if (warning.Code == "nodeRefusing") return replica is not null && AwaitsNewSecret(instance, replica);
        if (!canFollowStop) return false;

        ServiceEvent[] stops =
        [
            .. recent.Where(static e => e.Kind is Maintenance or ReplacePod),
            .. world.Operator.Stops.Where(e => e.Replica == replica?.Index && e.End + AftermathSeconds > began),
        ];
        return world.Coverage.Exempts("G10", Exemption.ListedTwice, isAlias && stops is not [])
            || world.Coverage.Exempts("G10", Exemption.UnannouncedWork, stops.Any(stop => IsUnannounced(stop, instance)));
    }

    /// <summary>A rotation lasts until the command with the new secret is acknowledged, which a store outage delays.</summary>
    private bool AwaitsNewSecret(Instance instance, Replica replica) => replica.Plan.Origin == ReplicaOrigin.Command
        && replica.Events.Any(e => e.Kind == RotateSecret && e.At <= world.Now)
        && world.Control.FindDefinition(instance, replica) is null;

    /// <summary>A planned stop is an outage to an instance that cannot learn of its drain or its new pod.</summary>
    private bool IsUnannounced(ServiceEvent work, Instance instance) =>
        Array.Exists(world.Plan.Events, fault => HidesStart(fault, work) && fault.Kind switch
        {
            DnsOutage => work.Kind == ReplacePod,
            Partition => work.Kind != ReplacePod,
            _ when work.Kind == ReplacePod && !fault.AffectsInstance(instance.Index) => false,
            Kill => true,
            _ => fault.Kind is not (ChainDataLost or HeadGrainDown) && StoreFaults.Contains(fault.Kind),
        });

    /// <summary>Maintenance needs one command. The others have steps throughout, or DNS caches that expire later.</summary>
    private static bool HidesStart(ServiceEvent fault, ServiceEvent work) =>
        Overlap(fault, work.Kind == Maintenance ? work with { Seconds = Replica.StopDelay } : work);

    private static bool Overlap(ServiceEvent a, ServiceEvent b) => a.At <= b.End && b.At <= a.End;

    /// <summary>Returns the second from which an event begins no problem. A reorg lasts until all nodes follow it.</summary>
    private int FindLastEffect(ServiceEvent e, Incident warning)
    {
        int end = Reorgs.Contains(e.Kind) ? Math.Max(e.End, _lastDivergedAt[e.Chain]) : e.End;

        // After execution-layer sync, a source derives nothing until the L1 origin of its mark has its confirmations.
        if (e.Kind == SourceResync) end += world.Plan.Sources[e.Source!.Value].LateSeconds;
        return end + (warning.Code == "sourceLate" ? BatchSeconds : AftermathSeconds);
    }

    private bool HasDivergedNode(TrueChain chain) =>
        world.Instances.Exists(i => i.IsListening && world.Heads.AwaitsHigherBranch(i, chain))
        || world.Clients.Any(r => r.Chain == chain && !r.IsOnCanonicalChain)
        || world.OpNodes.Any(n => n.Chain == chain && !chain.IsCanonical(n.Model.Executed))
        || world.Sources.Any(s => s.Chain == chain && !chain.IsCanonical(s.Node.Executed.Ref.Id));

    private static ServiceEventKind[] FindCauses(Incident warning, Replica? replica)
    {
        ServiceEventKind[] causes = Causes.GetValueOrDefault(warning.Code, []);
        if (!causes.Intersect(ClientStops).Any()) return causes;

        // A listed source stops with its client, and a client without an Engine API has only its RPC port.
        if (warning.Node is "source" or "source-client") return [.. causes.Except(ClientStops), SourceLost];
        return replica is { Plan.HasOnlyRpc: true } ? [.. causes, .. PortFaults] : causes;
    }

    private bool CanAffect(ServiceEvent e, Instance instance, Incident warning, Replica? replica)
    {
        bool hasChain = e.TargetsChain || e.TargetsReplica;
        if (hasChain && warning.ChainId is { } chain && world.Chains[e.Chain].Id != chain) return false;
        bool isSource = warning.Node is "source" or "source-client";
        if (e.TargetsReplica && (isSource || replica?.Events.Contains(e) == false)) return false;
        if (e.Source is { } source && !world.Plan.Sources[source].IsUsedBy(instance.Index)) return false;

        bool canBeRemote = warning.Code is "pairSilent" or "pairMismatch" or "nodeFailover" or "nodeBehind";
        return canBeRemote || e.AffectsInstance(instance.Index);
    }

    private void CheckCatchUp()
    {
        if (world.Now < world.QuietSince || _hasCaughtUp) return;

        if (world.Replicas.All(static r => r.IsUp && r.IsNearTip && TrafficOracle.IsCurrent(r))) _hasCaughtUp = true;
        else if (world.Now >= world.QuietSince + 290) world.Violations.Fail("G11", "the clients do not catch up", "");
    }
}
