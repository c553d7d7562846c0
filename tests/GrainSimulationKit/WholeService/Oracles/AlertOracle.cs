using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService.Sources;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G9: each lasting fault has its own incident.</summary>
/// <remarks>Faults that OpSync normally compensates, such as a slow link, need one once a replica lags or diverges.</remarks>
internal sealed class AlertOracle(ServiceWorld world)
{
    private const int Deadline = 120;

    /// <summary>The documented time for a fault that only a trend shows, such as a slow client.</summary>
    private const int SlowDeadline = 300;

    /// <summary>The documented time for something that is far behind, and moves without progress.</summary>
    private const int ProgressDeadline = 600;

    /// <summary>The documented distance to L1 from which a source is far behind.</summary>
    private const int FarBehindSeconds = 300;

    /// <summary>Seconds by which a constant lag varies between blocks.</summary>
    private const int LagJitter = 4;

    private const int GossipNoticeSeconds = 600;

    /// <summary>The documented time for the first response of a discovered pod.</summary>
    private const int PodStartSeconds = 300;

    /// <summary>The documented time after which the graceful restart of an instance has overrun.</summary>
    private const int GracefulStopSeconds = 300;

    /// <summary>The documented seconds by which a restart delays an incident, beyond its own length.</summary>
    private const int RestartSeconds = 30;

    /// <summary>For each fault that lasts, the incidents of which one must open, and the seconds until then.</summary>
    public static readonly Dictionary<ServiceEventKind, (int Seconds, string[] Codes)> Expected = new()
    {
        [Halt] = (Deadline, ["chainSilent"]),
        [SourceLost] = (Deadline, ["sourceSilent"]),
        [SourceRestart] = (Deadline, ["sourceSilent"]),
        [InvalidBlock] = (Deadline, ["chainSilent", "nodeStopped"]),
        [GossipOutage] = (Deadline, ["gossipSilent"]),
        [OpNodeRestart] = (Deadline, ["nodeUnreachable"]),
        [FlakyStore] = (Deadline, ["storeUnstable"]),
        [SourceFrozen] = (SlowDeadline, ["sourceStopped", "sourceLate"]),
        [SourceSlow] = (ProgressDeadline, ["sourceLate"]),
        [SourceLosesL1] = (Deadline, ["sourceStopped"]),
        [ChainDataLost] = (Deadline, ["unreadable"]),
        [BrokenRollup] = (Deadline, ["chainNotLoaded"]),
        [StoreOutage] = (Deadline, ["databaseUnavailable", "unreadable"]),
        [StoreHung] = (Deadline, ["databaseUnavailable", "unreadable"]),
        [SiloIsolated] = (Deadline, ["databaseUnavailable", "unreadable"]),
        [HeadGrainDown] = (Deadline, ["unreadable"]),
        [DiskFull] = (Deadline, ["storeFull"]),
        [DnsOutage] = (Deadline, ["dnsFailing"]),
        [Kill] = (Deadline, ["pairSilent"]),
        [Partition] = (Deadline, ["pairSilent"]),
        [SlowClient] = (2 * Deadline, ["nodeTooSlow", "nodeBehind"]),
        [Crash] = (Deadline, ["nodeUnreachable"]),
        [Restore] = (Deadline, ["nodeUnreachable"]),
        [UncleanCrash] = (Deadline, ["nodeUnreachable"]),
        [Unpublished] = (Deadline + 30, ["nodeNotInDns"]),
        [FalseRejection] = (Deadline, ["nodeStopped"]),
        [MissedHardfork] = (Deadline, ["nodeStopped"]),
        [DeadOpNode] = (Deadline, ["nodeFailover", "nodeStalled"]),
        [EngineLost] = (Deadline, ["nodeUnreachable"]),
        [PortClosed] = (Deadline, ["nodeRpcClosed", "nodeUnreachable"]),
        [PortFailing] = (Deadline, ["nodeRpcClosed", "nodeUnreachable"]),
        [PortHanging] = (Deadline, ["nodeRpcClosed", "nodeUnreachable"]),
        [WrongToken] = (Deadline + 30, ["sidecarRejected"]),
        [ListedTwice] = (Deadline, ["nodeTwice"]),
    };

    private static readonly ServiceEventKind[] Slowness = [SlowClient, BusyClient, SlowLink, SlowUpload, LostUpload];

    /// <summary>The seconds for which an instance could observe a fault, its last start, and the last count.</summary>
    private readonly Dictionary<(object Fault, Replica?, Instance), (int Seconds, int StartedAt, int At)> _observed = [];

    private readonly HashSet<(object Fault, Replica?, Instance)> _visible = [];

    /// <summary>The second in which each instance last accepted requests.</summary>
    private readonly Dictionary<Instance, int> _listenedAt = [];

    private readonly HashSet<(Instance, TrueChain)> _served = [];

    /// <summary>Each replica's lag in each of the last <see cref="Deadline"/> seconds.</summary>
    private readonly Dictionary<Replica, Queue<long>> _lags =
        world.Replicas.ToDictionary(static r => r, static _ => new Queue<long>());

    public void OnSecond()
    {
        Exempts(Exemption.NoInstance, !world.Instances.Exists(static i => i.IsListening));
        CheckFaults();
        foreach ((Replica replica, Queue<long> lags) in _lags)
        {
            lags.Enqueue(replica.Lag);
            if (lags.Count > Deadline) lags.Dequeue();
        }

        foreach (Instance instance in world.Instances.Where(static i => i.IsListening))
        {
            foreach (TrueChain chain in world.Chains) CheckOutage(instance, chain);
            foreach (Replica replica in world.Replicas) CheckReplica(instance, replica);
            _listenedAt[instance] = world.Now;
            if (world.Plan.Deployment == Deployment.Pair) CheckPartner(instance, world.Instances[1 - instance.Index]);
        }
    }

    /// <summary>Checks an instance that stays down, also after its stop has ended, as when it cannot open its store.</summary>
    private void CheckPartner(Instance instance, Instance partner)
    {
        int stoppedAt = _listenedAt.GetValueOrDefault(partner);
        bool wasGraceful = Array.Exists(
            world.Plan.Events,
            e => e.Kind == GracefulRestart && e.AffectsInstance(partner.Index) && e.At <= stoppedAt + 1
                && stoppedAt <= e.End + RestartSeconds);
        int seconds = CountObservedSeconds(instance, (partner, stoppedAt), replica: null, !partner.IsListening);
        if (seconds <= Deadline - RestartSeconds) return;
        if (Exempts(Exemption.PlannedStop, wasGraceful && seconds <= GracefulStopSeconds)) return;

        if (!instance.Warnings.Any(static w => w.Code == "pairSilent"))
            world.Violations.FailAfter(RestartSeconds, "G9", "a stopped instance has no incident", instance, replica: null);
    }

    /// <summary>Events that overlap or follow each other are one fault, whose count ends when none of them is visible.</summary>
    private void CheckFaults()
    {
        _visible.Clear();
        foreach (ServiceEvent e in world.Plan.Events.Where(e => e.IsActiveAt(world.Now) && Expected.ContainsKey(e.Kind)))
        {
            if (!e.TargetsReplica) CheckFault(e, replica: null);
            foreach (Replica replica in world.Replicas.Where(r => r.Events.Contains(e))) CheckFault(e, replica);
        }

        foreach (var key in _observed.Keys)
        {
            if (key.Fault is Symptom && !_visible.Contains(key)) _observed.Remove(key);
        }
    }

    private Symptom SymptomOf(ServiceEvent fault)
    {
        ServiceEventKind kind = fault.Kind switch
        {
            UncleanCrash or Restore => Crash,
            PortFailing or PortHanging => PortClosed,
            StoreHung or SiloIsolated => StoreOutage,
            _ => fault.Kind,
        };
        int? target = kind == OpNodeRestart ? fault.Size % Math.Max(1, world.OpNodes.Length) : fault.Source;
        return new Symptom(kind, fault.TargetsChain ? fault.Chain : null, target);
    }

    private void CheckFault(ServiceEvent fault, Replica? replica)
    {
        Instance[] observers = [.. world.Instances.Where(i => HasEffect(i, fault, replica) && !IsExempt(i, fault, replica))];
        Symptom symptom = SymptomOf(fault);
        int observedFor = 0;
        foreach (Instance instance in world.Instances.Where(i => IsVisibleTo(i) || IsInterrupted(i)))
        {
            _visible.Add((symptom, replica, instance));
            observedFor = Math.Max(observedFor, CountObservedSeconds(instance, symptom, replica, isVisible: true));
        }

        observers = Array.FindAll(observers, static i => i.IsListening);
        if (observers is []) return;

        (int seconds, string[] codes) = FindExpected(fault, replica);
        ulong? chain = fault.TargetsChain || fault.TargetsReplica ? world.Chains[fault.Chain].Id : null;
        string? node = fault.Kind switch
        {
            ListedTwice => world.Operator[replica!].AliasName,
            DeadOpNode when HasAlias(observers[0], replica!) => world.Operator[replica!].AliasName,
            OpNodeRestart => world.OpNodes[fault.Size % world.OpNodes.Length].Name,
            _ => replica?.Name,
        };
        Incident[] related =
        [
            .. observers.SelectMany(i => MayBeNotice(i, fault) ? i.Incidents : i.Warnings)
                .Where(w => (node is null || (w.Node ?? node) == node) && (chain is null || (w.ChainId ?? chain) == chain)),
        ];

        // A hidden fault needs at least the incident of the one that hides it.
        int startedAt = observers.Min(static i => i.StartedAt);
        if (related is [])
            world.Violations.FailAfter(seconds, "G9", $"{symptom.Kind} has no incident", (symptom, startedAt), replica);

        // The rest of the deadline also limits how long an open incident can be missing, as after a takeover.
        bool isNamed = related.Any(w => codes.Contains(w.Code) && w.Node == node && (chain is null || w.ChainId == chain));
        if (!isNamed && observedFor > seconds - RestartSeconds)
            world.Violations.FailAfter(RestartSeconds, "G9", $"{symptom.Kind} lacks its own incident", symptom, replica);

        bool needsPeer = fault.Kind == SourceLost && codes is ["sourceSilent"] && observedFor > seconds - RestartSeconds;
        if (needsPeer && !related.Any(static w => w.Code is "peerUnreachable" or "noPeers" or "chainSilent"))
            world.Violations.FailAfter(RestartSeconds, "G9", "a lost peer has no incident", symptom, replica);

        bool IsInterrupted(Instance i) => !i.IsListening && fault.AffectsInstance(i.Index) != (fault.Kind == Kill);

        bool IsVisibleTo(Instance i) => observers.Contains(i) && !Exempts(
            Exemption.HiddenFault, replica is null ? IsHidden(i, fault, world.Chains[fault.Chain]) : IsHidden(i, fault, replica));
    }

    private bool MayBeNotice(Instance instance, ServiceEvent fault) =>
        Exempts(Exemption.GossipNotice, fault.Kind == GossipOutage && world.Now < fault.At + GossipNoticeSeconds)
        || Exempts(Exemption.ObservedTwice, fault.Kind == ListedTwice && instance.MayObserve);

    private (int Seconds, string[] Codes) FindExpected(ServiceEvent fault, Replica? replica)
    {
        bool hasHalted = Array.Exists(
            world.Plan.Events,
            e => e.Kind is Halt or InvalidBlock && e.Chain == fault.Chain && e.At <= world.Now
                && e.End > Math.Max(fault.At, world.Now - Deadline));
        return fault.Kind switch
        {
            DeadOpNode when replica!.Plan.Driver == NodeSetup.Supernode => (Deadline, ["nodeBehind"]),

            // If no new blocks arrive either, the chain's incident names the source.
            SourceLost or SourceRestart when !world.Plan.HasGossip => (Deadline, ["chainSilent", "chainBehind"]),
            SourceLost or SourceRestart when hasHalted => (Deadline, ["sourceSilent", "chainSilent"]),

            // The documented 5 minutes apply. Only an advancing chain shows this fault sooner.
            SourceLosesL1 when hasHalted => Expected[SourceFrozen],
            _ => Expected[fault.Kind],
        };
    }

    /// <summary>Counts this second. A restart of OpSync only interrupts the count.</summary>
    private int CountObservedSeconds(Instance instance, object fault, Replica? replica, bool isVisible)
    {
        if (!instance.IsListening) return 0;
        if (!isVisible)
        {
            _observed.Remove((fault, replica, instance));
            return 0;
        }

        (int seconds, int startedAt, int countedAt) = _observed.GetValueOrDefault((fault, replica, instance));
        if (countedAt == world.Now) return seconds;

        bool hasRestarted = startedAt != instance.StartedAt
            || Array.Exists(world.Plan.Events, e => e.Kind == LostActivation && e.At == world.Now);
        if (hasRestarted) seconds = Math.Max(0, seconds - RestartSeconds);
        _observed[(fault, replica, instance)] = (seconds + 1, instance.StartedAt, world.Now);
        return seconds + 1;
    }

    /// <summary>False if a fault concerns nothing that an instance uses.</summary>
    private bool HasEffect(Instance instance, ServiceEvent fault, Replica? replica)
    {
        if (fault.Kind == Kill) return !fault.AffectsInstance(instance.Index);
        if (!fault.AffectsInstance(instance.Index)) return false;
        if (fault.Kind == SourceSlow && SourceOf(fault).L1Lag < FarBehindSeconds) return false;
        if (fault.Source is { } source) return world.Plan.Sources[source].IsUsedBy(instance.Index);
        if (fault.Kind == FlakyStore)
        {
            bool isCounted = _observed.ContainsKey((SymptomOf(fault), null, instance));
            return isCounted || instance.Host.Disk.FailedAt?.TotalSeconds >= fault.At;
        }

        if (replica is null) return fault.Kind != OpNodeRestart || world.OpNodes is not [];

        // OpSync keeps driving an unpublished pod that responds. G8 checks that it lists every other node.
        if (fault.Kind == Unpublished) return instance.Views[replica].Status is null;

        return instance.Views[replica].IsKnown && fault.Kind switch
        {
            PortClosed or PortFailing or PortHanging => replica.IsUp,   // otherwise, the fault is the stop
            EngineLost => !replica.Plan.HasOnlyRpc,
            DeadOpNode => replica.Plan.Driver != NodeSetup.SoleDriver,   // that setting declares it unnecessary
            ListedTwice => world.Operator[replica].Alias.At(instance) == true,
            FalseRejection => replica.RejectsCanonicalBlock,
            _ => true,
        };
    }

    private bool IsExempt(Instance instance, ServiceEvent fault, Replica? replica)
    {
        if (replica is null)
        {
            bool isKonaNode = fault.Source is { } source && world.Plan.Sources[source].Program == SourceProgram.KonaNode;
            bool isOtherStopped = Array.Exists(
                world.Plan.Events,
                e => e.Kind == GracefulRestart && e.Instance != instance.Index && e.At <= fault.At && world.Now < e.End);
            return Exempts(Exemption.FrozenKonaNode, fault.Kind is SourceFrozen or SourceSlow && isKonaNode)
                || Exempts(Exemption.PlannedStop, fault.Kind is Kill or Partition && isOtherStopped);
        }

        bool looksLikeWork = fault.Kind is not (WrongToken or ListedTwice or Unpublished or FalseRejection or MissedHardfork);
        if (looksLikeWork && IsInMaintenance(instance, replica)) return true;

        return fault.Kind switch
        {
            PortClosed or PortFailing or PortHanging => Exempts(Exemption.UnseenPort, !instance.Views[replica].HasPortResponded),
            ListedTwice => Exempts(Exemption.TwoAddresses, world.Plan.HasTwoNetworks && instance.Index == 1),
            Unpublished => Exempts(Exemption.SilentSidecar, !world.Plan.HasSidecars),
            DeadOpNode when replica.Plan.Driver == NodeSetup.Observe =>
                Exempts(Exemption.UnseenOpNode, HasAlias(instance, replica) && !instance.Views[replica].HasAliasSeenOpNode),
            DeadOpNode => Exempts(Exemption.UnseenOpNode, !instance.Views[replica].HasSeenOpNode),
            _ => false,
        };
    }

    private bool IsHidden(Instance instance, ServiceEvent fault, TrueChain chain) => fault.Kind switch
    {
        Halt or InvalidBlock => !instance.HasSourceAndStore(chain),
        SourceLost or SourceRestart => !instance.HasStoreOf(chain),
        SourceFrozen or SourceSlow or SourceLosesL1 =>
            !instance.HasStoreOf(chain) || instance.Has(SourceLost, chain) || HasDiverged(fault),
        ChainDataLost or DiskFull or HeadGrainDown => instance.IsStoreDown,
        FlakyStore => !instance.CanWrite,
        GossipOutage => !instance.HasSourceAndStore(chain) || world.IsHalted(chain),
        _ => false,
    };

    private bool IsHidden(Instance instance, ServiceEvent fault, Replica replica) => fault.Kind switch
    {
        Crash or UncleanCrash or Restore or EngineLost or WrongToken => false,
        Unpublished => replica.Has(WrongToken),
        PortClosed or PortFailing or PortHanging => false,
        ListedTwice => !CanPoll(instance, replica) || replica.Has(EngineLost, instance),   // the alias has only that port
        SlowClient => !CanSeeNewBlocks(instance, replica) || !GetsBlocks(instance, replica),
        _ => !CanSeeNewBlocks(instance, replica),
    };

    /// <summary>A source that no longer reads L1 keeps the batches that L1 drops.</summary>
    private bool HasDiverged(ServiceEvent fault) => !world.Chains[fault.Chain].IsCanonical(SourceOf(fault).Node.Safe.Ref.Id);

    private TrustedSource SourceOf(ServiceEvent fault) =>
        world.Sources.Where(s => s.Chain == world.Chains[fault.Chain]).ElementAt(fault.Source!.Value);

    private bool HasAlias(Instance instance, Replica replica) => world.Operator[replica].Alias.At(instance) != false;

    private static bool CanPoll(Instance instance, Replica replica) => replica.Plan.HasOnlyRpc
        ? replica.Responds
        : replica.IsUp && !replica.Has(EngineLost, instance) && !instance.Views[replica].IsRejected;

    private bool CanSeeNewBlocks(Instance instance, Replica replica) =>
        CanPoll(instance, replica) && !world.IsHalted(replica.Chain)
        && (instance.HasSourceAndStore(replica.Chain) || (instance.IsListening && world.Heads.HasBlocksFor(instance, replica)));

    private bool GetsBlocks(Instance instance, Replica replica) =>
        replica.IsOnCanonicalChain && (replica.IsOpNodeRunning || world.Heads.CanDrive(instance, replica));

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G9", exemption, applies);

    private bool IsInMaintenance(Instance instance, Replica replica)
    {
        NodeCommands commands = world.Operator[replica];
        bool isOut = commands.Pause.At(instance) != false || commands.Drain.At(instance) != false;
        bool isRestarting = world.Operator.IsRestarting(replica) || replica.Has(ReplacePod) || IsStartingPod(instance, replica);
        return Exempts(Exemption.Maintenance, isOut || isRestarting);
    }

    private bool IsStartingPod(Instance instance, Replica replica) => !instance.Views[replica].HasResponded
        && replica.Events.Any(e => e.Kind == ReplacePod && e.At <= world.Now && world.Now < e.At + PodStartSeconds);

    /// <summary>Checks the states that harm a replica's users, whatever their cause.</summary>
    private void CheckReplica(Instance instance, Replica replica)
    {
        ReplicaView view = instance.Views[replica];
        bool rejectsSecret = view.IsRejected && replica.IsUp && !replica.Has(EngineLost, instance);
        Expect("rejecting", rejectsSecret && !IsInMaintenance(instance, replica), Deadline, "nodeRefusing");

        bool isStale = !replica.IsOnCanonicalChain || replica.Lag > TrafficOracle.AllowedLag;
        bool isVisible = isStale && !Exempts(Exemption.HiddenFault, !CanSeeNewBlocks(instance, replica));
        bool isReorged = isVisible && !replica.IsOnCanonicalChain && !Exempts(Exemption.SlowReorg, replica.IsUnwinding);
        Expect("reorged", isReorged, Deadline, "nodeDiverged", "nodeStopped", "nodeFinalityConflict");

        bool isSlow = replica.IsUnwinding || replica.Events.Any(e => Slowness.Contains(e.Kind) && e.IsActiveAt(world.Now));
        bool isCatchingUp = isVisible
            && Exempts(Exemption.CatchUpNotice, replica.Lag + LagJitter < _lags[replica].Max() || replica.Model.IsStaged);
        Expect(
            "lagging", isVisible && !isReorged && !IsInMaintenance(instance, replica), isSlow ? SlowDeadline + 30 : Deadline,
            "nodeBehind", "nodeTooSlow", "nodeStalled", "nodeStopped", isCatchingUp ? "nodeCatchingUp" : "");

        // The start and the end of a slow reorg restart the two deadlines above, but not this one.
        Expect(
            "stale", isVisible && !IsInMaintenance(instance, replica), SlowDeadline + 30,
            "nodeDiverged", "nodeStopped", "nodeFinalityConflict", "nodeBehind", "nodeTooSlow", "nodeStalled",
            isCatchingUp ? "nodeCatchingUp" : "");

        void Expect(string state, bool applies, int seconds, params string[] codes)
        {
            if (CountObservedSeconds(instance, state, replica, applies && view.IsKnown) <= seconds - RestartSeconds) return;
            if (!instance.Incidents.Any(i => i.Node == replica.Name && codes.Contains(i.Code)))
                world.Violations.FailAfter(RestartSeconds, "G9", $"a {state} replica has no incident", instance, replica);
        }
    }

    private void CheckOutage(Instance instance, TrueChain chain)
    {
        Replica[] pool = Array.FindAll(world.Replicas, r => r.Chain == chain);
        if (pool.Any(r => instance.Views[r].PlainCheck is { Passes: true })) _served.Add((instance, chain));
        bool isFirstSync = !_served.Contains((instance, chain)) && pool.Any(static r => r.IsUp);
        if (Exempts(Exemption.FirstSync, isFirstSync)) return;

        bool servesAsAlias = instance.Views.Any(
            v => v.Key.Chain == chain && v.Value.AliasCheck is { Passes: true, Status: not ServingStatus.FailOpen });
        bool isOut = instance.FailsAllReplicasOf(chain) && !Exempts(Exemption.ListedTwice, servesAsAlias);
        if (CountObservedSeconds(instance, chain, replica: null, isOut) <= Deadline - RestartSeconds) return;

        if (!instance.Warnings.Any(w => w.Level == Severity.Critical && (w.ChainId ?? chain.Id) == chain.Id))
            world.Violations.FailAfter(RestartSeconds, "G9", "an outage has no critical incident", (instance, chain.Id), null);
    }

    /// <summary>What users see of a fault, whichever event causes it.</summary>
    /// <param name="Target">Index of the source or op-node.</param>
    internal sealed record Symptom(ServiceEventKind Kind, int? Chain, int? Target);
}
