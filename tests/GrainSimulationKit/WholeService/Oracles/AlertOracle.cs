using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService.Sources;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G9 to G11 on the incidents that each instance reports.</summary>
internal sealed class AlertOracle(ServiceWorld world)
{
    private const int Deadline = 120;

    /// <summary>The documented time for the first response of a discovered pod.</summary>
    private const int PodStartSeconds = 300;

    /// <summary>Seconds after an event in which its effects may still explain or replace an incident.</summary>
    private const int Aftermath = 180;

    /// <summary>For each fault that lasts, the incidents of which one must open, and the seconds until then.</summary>
    private static readonly Dictionary<ServiceEventKind, (int Seconds, string[] Codes)> Expected = new()
    {
        [Halt] = (Deadline, ["chainSilent"]),
        [SourceLost] = (Deadline, ["sourceSilent"]),
        [SourceFrozen] = (300, ["sourceStopped", "sourceLate"]),
        [SourceLosesL1] = (Deadline, ["sourceStopped"]),
        [ChainDataLost] = (Deadline, ["unreadable", "chainSilent"]),
        [BrokenRollup] = (Deadline, ["chainNotLoaded"]),
        [StoreOutage] = (Deadline, ["databaseUnavailable", "unreadable", "chainSilent"]),   // this store reports no full disk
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

    private readonly Dictionary<ulong, int> _lastOutageAt = [];
    private int? _caughtUpAt;

    public void OnSecond()
    {
        foreach (ServiceEvent e in world.Plan.Events.Where(e => e.IsActiveAt(world.Now) && Expected.ContainsKey(e.Kind)))
        {
            if (!e.TargetsReplica) CheckFault(e, replica: null);
            foreach (Replica replica in world.Replicas.Where(r => r.Events.Contains(e))) CheckFault(e, replica);
        }

        foreach (Instance instance in world.Instances.Where(static i => i.IsListening))
        {
            foreach (TrueChain chain in world.Chains) CheckOutage(instance, chain);
            foreach (Incident warning in instance.Warnings) CheckWarning(instance, warning);
        }

        CheckCatchUp();
    }

    private void CheckFault(ServiceEvent fault, Replica? replica)
    {
        Instance[] observers = [.. world.Instances.Where(i => i.IsListening && CanSee(i, fault, replica))];
        if (observers is []) return;

        // Beside other events, OpSync may report only the one that it takes for the cause.
        (int seconds, string[] codes) = Expected[fault.Kind];

        // Without gossip, no new blocks arrive either, and the last one that the source reported may be missing.
        if (fault.Kind == SourceLost && !world.Plan.HasGossip) codes = ["chainSilent", "chainBehind"];

        bool isAlone = FindRecentEvents(since: fault.At).All(e => e == fault);
        ulong? chain = fault.TargetsChain || fault.TargetsReplica ? world.Chains[fault.Chain].Id : null;
        string? node = fault.Kind == ListedTwice ? world.Operator[replica!].AliasName : replica?.Name;
        bool isReported = observers.SelectMany(static i => i.Warnings).Any(w => isAlone
            ? codes.Contains(w.Code) && w.Node == node && (chain is null || w.ChainId == chain)
            : (w.Node is null || node is null || w.Node == node) && (chain is null || (w.ChainId ?? chain) == chain));
        if (isReported) return;

        // A restart of OpSync begins the deadline again.
        int startedAt = observers.Min(static i => i.StartedAt);
        world.Violations.FailAfter(seconds, "G9", $"{fault.Kind} has no incident", (fault, startedAt), replica);
    }

    /// <summary>False if a fault has no effect that an instance could observe, or falls into maintenance.</summary>
    private bool CanSee(Instance instance, ServiceEvent fault, Replica? replica)
    {
        if (fault.Kind == Kill) return !world.Has(GracefulRestart);
        if (!fault.AffectsInstance(instance.Index)) return false;
        if (fault.Source is { } source) return CanSeeSource(instance, fault, world.Plan.Sources[source]);
        if (replica is null) return true;
        if (!instance.Views[replica].IsKnown || IsInMaintenance(replica) || IsStartingPod(instance, replica)) return false;

        return fault.Kind switch
        {
            PortClosed or PortFailing or PortHanging => replica.IsUp && instance.Views[replica].HasPortResponded,
            EngineLost => !replica.Plan.HasOnlyRpc,
            DeadOpNode when replica.Plan.Driver == NodeSetup.Observe => world.Operator[replica].Alias.Confirmed == false,
            DeadOpNode when replica.Plan.Driver == NodeSetup.SoleDriver => false,   // the setting declares it unnecessary
            DeadOpNode => instance.Views[replica].HasSeenOpNode,
            ListedTwice => world.Operator[replica].Alias.At(instance) == true && !instance.MayObserve
                && !(world.Plan.HasTwoNetworks && instance.Index == 1),
            FalseRejection => replica.RejectsCanonicalBlock,
            _ => true,
        };
    }

    /// <summary>The documented limit: kona-node reports its L1 head as its position, wherever its derivation is.</summary>
    private static bool CanSeeSource(Instance instance, ServiceEvent fault, SourcePlan source) =>
        source.IsUsedBy(instance.Index) && !(fault.Kind == SourceFrozen && source.Program == SourceProgram.KonaNode);

    private bool IsInMaintenance(Replica replica) =>
        world.Operator[replica].Pause.Confirmed != false || world.Operator[replica].Drain.Confirmed != false
        || world.Operator.MayBeRestarting(replica) || replica.Events.Any(e => e.Kind == ReplacePod && e.IsActiveAt(world.Now));

    private bool IsStartingPod(Instance instance, Replica replica) => !instance.Views[replica].HasResponded
        && replica.Events.Any(e => e.Kind == ReplacePod && e.At <= world.Now && world.Now < e.At + PodStartSeconds);

    private void CheckOutage(Instance instance, TrueChain chain)
    {
        bool failsAll = instance.Views.Where(v => v.Key.Chain == chain).All(static v => v.Value.PlainCheck is { Passes: false });
        if (failsAll) _lastOutageAt[chain.Id] = world.Now;
        if (world.Operator.MayListTwice(chain)) return;

        if (failsAll && !instance.Warnings.Any(w => w.Level == Severity.Critical && (w.ChainId ?? chain.Id) == chain.Id))
            world.Violations.FailAfter(Deadline, "G9", "an outage has no critical incident", (instance, chain.Id), null);
    }

    private void CheckWarning(Instance instance, Incident warning)
    {
        string detail = $"{warning.Node} at {instance}: {warning.Text}";
        if (world.Now - _caughtUpAt >= 900) world.Violations.Fail("G11", $"{warning.Code} stays open", detail);

        int began = (int)(warning.Began - ServiceWorld.TimeAt(0)).TotalSeconds;
        ServiceEvent[] work = FindRecentEvents(since: began);
        bool isOutage = warning is { Node: null, ChainId: { } chain } && _lastOutageAt.GetValueOrDefault(chain) >= began;
        if (IsPlanned(work) && !isOutage) world.Violations.Fail("G10", $"{warning.Code} opened without a fault", detail);
    }

    /// <summary>True for the planned work that G10 lists, with at most one restart of OpSync.</summary>
    private static bool IsPlanned(ServiceEvent[] work) =>
        work.All(static e => e.Kind is Pause or Drain or Maintenance or RollingRestart or GracefulRestart or ReplacePod)
        && work.Count(static e => e.Kind == GracefulRestart) <= 1;

    /// <summary>Returns the events that have begun, and whose effects may last until a given second or longer.</summary>
    private ServiceEvent[] FindRecentEvents(int since) =>
        [.. world.Plan.Events.Where(e => e.At <= world.Now && e.End + Aftermath > since)];

    private void CheckCatchUp()
    {
        if (world.Now < world.QuietSince || _caughtUpAt is not null) return;

        if (world.Replicas.All(static r => r.IsUp && r.IsNearTip && TrafficOracle.IsCurrent(r))) _caughtUpAt = world.Now;
        else if (world.Now >= world.QuietSince + 290) world.Violations.Fail("G11", "the clients do not catch up", "");
    }
}
