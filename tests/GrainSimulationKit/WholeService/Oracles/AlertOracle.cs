using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService.Sources;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G9: each lasting fault has its own incident.</summary>
internal sealed class AlertOracle(ServiceWorld world)
{
    private const int Deadline = 120;

    /// <summary>The documented time for the first response of a discovered pod.</summary>
    private const int PodStartSeconds = 300;

    /// <summary>The documented seconds by which a restart delays an incident, beyond its own length.</summary>
    private const int RestartSeconds = 30;

    /// <summary>For each fault that lasts, the incidents of which one must open, and the seconds until then.</summary>
    private static readonly Dictionary<ServiceEventKind, (int Seconds, string[] Codes)> Expected = new()
    {
        [Halt] = (Deadline, ["chainSilent"]),
        [SourceLost] = (Deadline, ["sourceSilent"]),
        [SourceFrozen] = (300, ["sourceStopped", "sourceLate"]),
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

    /// <summary>The seconds for which an instance has been able to observe a fault, and its last start.</summary>
    private readonly Dictionary<(ServiceEvent, Replica?, Instance), (int Seconds, int StartedAt)> _observed = [];

    public void OnSecond()
    {
        Exempts(Exemption.NoInstance, !world.Instances.Exists(static i => i.IsListening));
        foreach (ServiceEvent e in world.Plan.Events.Where(e => e.IsActiveAt(world.Now) && Expected.ContainsKey(e.Kind)))
        {
            if (!e.TargetsReplica) CheckFault(e, replica: null);
            foreach (Replica replica in world.Replicas.Where(r => r.Events.Contains(e))) CheckFault(e, replica);
        }

        foreach (Instance instance in world.Instances.Where(static i => i.IsListening))
        {
            foreach (TrueChain chain in world.Chains) CheckOutage(instance, chain);
            foreach (Replica replica in world.Replicas.Where(static r => !r.IsOnCanonicalChain)) CheckBranch(instance, replica);
        }
    }

    private void CheckFault(ServiceEvent fault, Replica? replica)
    {
        Instance[] observers = [.. world.Instances.Where(i => HasEffect(i, fault, replica) && !IsExempt(i, fault, replica))];
        int observedFor = world.Instances.Max(i => CountObservedSeconds(i, fault, replica, observers.Contains(i)));
        observers = Array.FindAll(observers, static i => i.IsListening);
        if (observers is []) return;

        (int seconds, string[] codes) = FindExpected(fault, replica);
        ulong? chain = fault.TargetsChain || fault.TargetsReplica ? world.Chains[fault.Chain].Id : null;
        string? node = fault.Kind == ListedTwice ? world.Operator[replica!].AliasName : replica?.Name;
        Incident[] related =
        [
            .. observers.SelectMany(static i => i.Warnings)
                .Where(w => (node is null || (w.Node ?? node) == node) && (chain is null || (w.ChainId ?? chain) == chain)),
        ];

        // A hidden fault needs at least the incident of the one that hides it.
        int startedAt = observers.Min(static i => i.StartedAt);
        if (related is [])
            world.Violations.FailAfter(seconds, "G9", $"{fault.Kind} has no incident", (fault, startedAt), replica);

        // The rest of the deadline also limits how long an open incident can be missing, as after a takeover.
        bool isNamed = related.Any(w => codes.Contains(w.Code) && w.Node == node && (chain is null || w.ChainId == chain));
        if (!isNamed && observedFor > seconds - RestartSeconds)
            world.Violations.FailAfter(RestartSeconds, "G9", $"{fault.Kind} lacks its own incident", fault, replica);
    }

    private (int Seconds, string[] Codes) FindExpected(ServiceEvent fault, Replica? replica)
    {
        bool hasHalted = Array.Exists(
            world.Plan.Events,
            e => e.Kind is Halt or InvalidBlock && e.Chain == fault.Chain && e.At <= world.Now && e.End > fault.At);
        return fault.Kind switch
        {
            DeadOpNode when replica!.Plan.Driver == NodeSetup.Supernode => (Deadline, ["nodeBehind"]),

            // If no new blocks arrive either, the chain's incident names the source.
            SourceLost when !world.Plan.HasGossip => (Deadline, ["chainSilent", "chainBehind"]),
            SourceLost when hasHalted => (Deadline, ["sourceSilent", "chainSilent"]),

            // The documented 5 minutes apply. Only an advancing chain shows this fault sooner.
            SourceLosesL1 when hasHalted => Expected[SourceFrozen],
            _ => Expected[fault.Kind],
        };
    }

    /// <summary>Counts this second. A restart of OpSync only interrupts the count.</summary>
    private int CountObservedSeconds(Instance instance, ServiceEvent fault, Replica? replica, bool isObserver)
    {
        bool isHidden =
            replica is null ? IsHidden(instance, fault, world.Chains[fault.Chain]) : IsHidden(instance, fault, replica);
        if (!isObserver || Exempts(Exemption.HiddenFault, isHidden))
        {
            _observed.Remove((fault, replica, instance));
            return 0;
        }

        if (!instance.IsListening) return 0;

        (int seconds, int startedAt) = _observed.GetValueOrDefault((fault, replica, instance));
        bool hasRestarted = startedAt != instance.StartedAt
            || Array.Exists(world.Plan.Events, e => e.Kind == LostActivation && e.At == world.Now);
        if (hasRestarted) seconds = Math.Max(0, seconds - RestartSeconds);
        _observed[(fault, replica, instance)] = (seconds + 1, instance.StartedAt);
        return seconds + 1;
    }

    /// <summary>False if a fault concerns nothing that an instance uses.</summary>
    private bool HasEffect(Instance instance, ServiceEvent fault, Replica? replica)
    {
        if (fault.Kind == Kill) return !fault.AffectsInstance(instance.Index);
        if (!fault.AffectsInstance(instance.Index)) return false;
        if (fault.Source is { } source) return world.Plan.Sources[source].IsUsedBy(instance.Index);
        if (replica is null) return true;

        return instance.Views[replica].IsKnown && fault.Kind switch
        {
            PortClosed or PortFailing or PortHanging => replica.IsUp,   // otherwise, the fault is the stop
            EngineLost => !replica.Plan.HasOnlyRpc,
            DeadOpNode => replica.Plan.Driver != NodeSetup.SoleDriver,   // that setting declares it unnecessary
            ListedTwice => world.Operator[replica].Alias.At(instance) == true && !instance.MayObserve
                && !(world.Plan.HasTwoNetworks && instance.Index == 1),
            FalseRejection => replica.RejectsCanonicalBlock,
            _ => true,
        };
    }

    private bool IsExempt(Instance instance, ServiceEvent fault, Replica? replica)
    {
        if (replica is null)
        {
            bool isKonaNode = fault.Source is { } source && world.Plan.Sources[source].Program == SourceProgram.KonaNode;
            return Exempts(Exemption.FrozenKonaNode, fault.Kind == SourceFrozen && isKonaNode)
                || Exempts(Exemption.Maintenance, fault.Kind is Kill or Partition && world.Has(GracefulRestart));
        }

        if (Exempts(Exemption.Maintenance, IsInMaintenance(replica) || IsStartingPod(instance, replica))) return true;

        return fault.Kind switch
        {
            PortClosed or PortFailing or PortHanging => Exempts(Exemption.UnseenPort, !instance.Views[replica].HasPortResponded),
            DeadOpNode when replica.Plan.Driver == NodeSetup.Observe =>
                Exempts(Exemption.ListedTwice, world.Operator[replica].Alias.Confirmed != false),
            DeadOpNode => Exempts(Exemption.UnseenOpNode, !instance.Views[replica].HasSeenOpNode),
            _ => false,
        };
    }

    private static bool IsHidden(Instance instance, ServiceEvent fault, TrueChain chain) => fault.Kind switch
    {
        Halt => !instance.HasSourceAndStore(chain),
        SourceLost => !instance.HasStoreOf(chain),
        SourceFrozen or SourceLosesL1 => !instance.HasStoreOf(chain) || instance.Has(SourceLost, chain),
        ChainDataLost or DiskFull or HeadGrainDown => instance.IsStoreDown,
        _ => false,
    };

    private bool IsHidden(Instance instance, ServiceEvent fault, Replica replica) => fault.Kind switch
    {
        Crash or Restore or EngineLost or WrongToken => false,
        PortClosed or PortFailing or PortHanging => instance.Views[replica].IsRejected,
        ListedTwice => !CanPoll(instance, replica),
        SlowClient => !CanSeeNewBlocks(instance, replica) || !GetsBlocks(instance, replica),
        _ => !CanSeeNewBlocks(instance, replica),
    };

    private static bool CanPoll(Instance instance, Replica replica) => replica.Plan.HasOnlyRpc
        ? replica.Responds
        : replica.IsUp && !replica.Has(EngineLost, instance) && !instance.Views[replica].IsRejected;

    private bool CanSeeNewBlocks(Instance instance, Replica replica) =>
        CanPoll(instance, replica) && instance.HasSourceAndStore(replica.Chain) && !world.IsHalted(replica.Chain);

    private bool GetsBlocks(Instance instance, Replica replica) =>
        replica.IsOnCanonicalChain && (replica.IsOpNodeRunning || world.Heads.CanDrive(instance, replica));

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G9", exemption, applies);

    private bool IsInMaintenance(Replica replica) =>
        world.Operator[replica].Pause.Confirmed != false || world.Operator[replica].Drain.Confirmed != false
        || world.Operator.MayBeRestarting(replica) || replica.Events.Any(e => e.Kind == ReplacePod && e.IsActiveAt(world.Now));

    private bool IsStartingPod(Instance instance, Replica replica) => !instance.Views[replica].HasResponded
        && replica.Events.Any(e => e.Kind == ReplacePod && e.At <= world.Now && world.Now < e.At + PodStartSeconds);

    /// <summary>Checks a replica that stays on a branch that the chain has left.</summary>
    private void CheckBranch(Instance instance, Replica replica)
    {
        if (!instance.Views[replica].IsKnown || Exempts(Exemption.HiddenFault, !CanSeeNewBlocks(instance, replica))) return;

        bool isReported = instance.Warnings.Any(
            w => w.Node == replica.Name && w.Code is "nodeDiverged" or "nodeStopped" or "nodeFinalityConflict");
        if (!isReported) world.Violations.FailAfter(Deadline, "G9", "a reorged replica has no incident", instance, replica);
    }

    private void CheckOutage(Instance instance, TrueChain chain)
    {
        if (!instance.FailsAllReplicasOf(chain) || Exempts(Exemption.ListedTwice, world.Operator.MayListTwice(chain))) return;

        if (!instance.Warnings.Any(w => w.Level == Severity.Critical && (w.ChainId ?? chain.Id) == chain.Id))
            world.Violations.FailAfter(Deadline, "G9", "an outage has no critical incident", (instance, chain.Id), null);
    }
}
