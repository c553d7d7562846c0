using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G4 to G6 and G12 on each instance's health route, and on the readiness of the sidecars.</summary>
internal sealed class TrafficOracle(ServiceWorld world)
{
    /// <summary>The documented default of the health check, in seconds.</summary>
    public const int AllowedLag = 30;

    /// <summary>The documented seconds for which a pool can be empty, and until a replica's recovery is noticed.</summary>
    private const int FailOpenSeconds = 3, RecoverySeconds = 15;

    private const string Sidecars = "sidecars";

    private readonly Dictionary<Replica, int> _lastRespondedAt = [];
    private readonly Dictionary<(Instance, Replica), int> _lastAvailableAt = [];
    private readonly Dictionary<(Instance, Replica), bool> _passedBeforeRestart = [];
    private readonly Dictionary<(object Balancer, Replica), int> _lastUnfitAt = [];

    /// <summary>The heads of the replicas that were ready when a gateway last responded, and have not gone back since.</summary>
    private readonly Dictionary<Replica, ulong> _readyHeads = [];

    /// <summary>The non-canonical heads with which the sidecars have excluded their replicas.</summary>
    private readonly Dictionary<Replica, BlockId> _excludedHeads = [];

    /// <summary>The replicas whose sidecars have learned of a drain that the operator has not ended.</summary>
    private readonly HashSet<Replica> _drained = [];

    /// <summary>For each chain, the time of its replicas' best head in each second of the last 5 minutes.</summary>
    private readonly Dictionary<TrueChain, List<ulong>> _bestHeadTimes =
        world.Chains.ToDictionary(static c => c, static _ => new List<ulong>());

    public static bool IsCurrent(Replica replica) => replica.Age <= AllowedLag && replica.IsOnCanonicalChain;

    /// <summary>Called when a rolling restart stops a replica.</summary>
    public void OnScript(Replica replica, int minAvailable, Instance via)
    {
        int others = world.Replicas.Count(r => r != replica && r.Chain == replica.Chain
            && world.Now - _lastAvailableAt.GetValueOrDefault((via, r)) <= 3 + ViolationLog.PollDelay);

        bool wasServing = _passedBeforeRestart.Remove((via, replica), out bool passed) && passed && replica.Responds
            && world.Control.FindKnown(world.Operator[replica].Drain, via, "G6") == false;
        if (!wasServing || others >= minAvailable) return;

        int aliases = world.Replicas.Count(
            r => r.Chain == replica.Chain && via.Views[r].AliasCheck?.Status == ServingStatus.Serving);
        if (!Exempts("G6", Exemption.ListedTwice, others + aliases >= minAvailable))
            world.Violations.Fail("G6", "too few replicas were left", $"{others} of {minAvailable} beside {replica.Name}");
    }

    public void OnSecond()
    {
        foreach (Replica replica in world.Replicas)
        {
            if (replica.Responds) _lastRespondedAt[replica] = world.Now;
            foreach (Instance instance in world.Instances) RecordAvailability(instance, replica);
            foreach (Instance instance in world.Instances) CheckAgreement(instance, replica);
        }

        Instance[] gateways = [.. world.Instances.Where(static i => i.IsListening)];
        foreach ((TrueChain chain, List<ulong> best) in _bestHeadTimes)
        {
            Replica[] pool = [.. world.Replicas.Where(r => r.Chain == chain && r.Plan.Head is null)];
            best.Add(pool.Max(r => chain.TimeOf(r.Model.Head)));
            if (best.Count > 300) best.RemoveAt(0);

            foreach (Instance instance in gateways) CheckGateway(instance, pool);
            if (world.Plan.HasSidecars) CheckSidecars(gateways, pool);
        }
    }

    /// <summary>A fault counts against a rolling restart once G4 requires OpSync to have noticed it.</summary>
    private void RecordAvailability(Instance instance, Replica replica)
    {
        if (instance.Views[replica].FailOpenCheck is { Status: not ServingStatus.Restarting } check)
            _passedBeforeRestart[(instance, replica)] = check.Passes;

        int silence = world.Now - _lastRespondedAt.GetValueOrDefault(replica);
        int portSeconds = IsPortRefusing(replica) ? 0 : 60;
        bool isOut = instance.Views[replica].HasPortResponded ? silence > portSeconds : !replica.IsUp && silence > 20;
        isOut |= instance.Views[replica].PlainCheck?.Status != ServingStatus.Serving;
        if (!isOut && replica.IsNearTip && replica.Age <= AllowedLag && world.Operator[replica].Drain.At(instance) != true)
            _lastAvailableAt[(instance, replica)] = world.Now;
    }

    private void CheckGateway(Instance instance, Replica[] pool)
    {
        Check(new Balancer(instance, [instance], pool, r => instance.Views[r].FailOpenCheck is { Passes: true }));
        foreach (((string route, Replica? replica), int since) in instance.UnansweredSince)
        {
            if (world.Now - since > 5) world.Violations.Fail("G12", $"{route} does not respond", $"{replica?.Name} {instance}");
        }
    }

    private void CheckSidecars(Instance[] gateways, Replica[] pool)
    {
        foreach (Replica replica in pool)
        {
            bool isReady = world.Sidecars[replica].IsReady;
            ulong head = replica.Model.Head.Number;
            bool wasReady = _readyHeads.Remove(replica, out ulong before);
            bool isNewPod = replica.Has(ReplacePod);
            bool mustStay = gateways is [] && !Exempts("G5", Exemption.LoneSidecar, !wasReady || head < before || isNewPod);
            if (mustStay || (gateways is not [] && isReady)) _readyHeads[replica] = head;
            if (mustStay && replica.Responds && !isReady)
                world.Violations.FailAfter(0, "G5", "a ready replica is removed while OpSync is down", Sidecars, replica);
        }

        foreach (Replica replica in pool) CheckExclusion(gateways, replica);
        foreach (Replica replica in pool) CheckDrain(gateways, replica);
        foreach (Replica replica in pool.Where(r => !r.Responds && world.Sidecars[r].IsReady))
            world.Violations.FailAfter(3, "G4", "a sidecar passes a replica that does not respond", Sidecars, replica);

        if (!Exempts("G4", Exemption.SidecarWithoutStatus, gateways is []))
            Check(new Balancer(Sidecars, gateways, pool, r => world.Sidecars[r].IsReady));
    }

    /// <summary>An operator's drain outlasts OpSync, a rejected token and a restart of the sidecar.</summary>
    private void CheckDrain(Instance[] gateways, Replica replica)
    {
        Decision<bool> drain = world.Operator[replica].Drain;
        if (world.Sidecars[replica].Status == ServingStatus.Drained) _drained.Add(replica);
        if (!_drained.Contains(replica)) return;

        bool mayEnd = drain.Confirmed != true || Exempts("G4", Exemption.ReplacedPod, replica.Has(ReplacePod))
            || Exempts("G4", Exemption.CutOffInstance, gateways.Any(g => drain.At(g) is null));
        if (mayEnd) _drained.Remove(replica);
        else if (world.Sidecars[replica].IsReady)
            world.Violations.FailAfter(3, "G4", "a drain ends without a command", Sidecars, replica);
    }

    /// <summary>An exclusion outlasts OpSync while the replica stays on its branch.</summary>
    private void CheckExclusion(Instance[] gateways, Replica replica)
    {
        Sidecar sidecar = world.Sidecars[replica];
        bool isNewPod = Exempts("G5", Exemption.ReplacedPod, _excludedHeads.ContainsKey(replica) && replica.Has(ReplacePod));
        if (gateways is not [] || replica.IsOnCanonicalChain || isNewPod) _excludedHeads.Remove(replica);
        if (sidecar.Status == ServingStatus.ExcludedBranch && !replica.IsOnCanonicalChain)
            _excludedHeads[replica] = replica.Model.Head;
        else if (sidecar.IsReady && _excludedHeads.TryGetValue(replica, out BlockId old) && replica.Model.At(old.Number) == old)
            world.Violations.FailAfter(3, "G5", "an exclusion ends while OpSync is down", Sidecars, replica);
    }

    private void Check(Balancer balancer)
    {
        foreach (Replica replica in balancer.Pool)
        {
            bool canServe = CanServe(balancer, replica);
            if (balancer.Passes(replica)) CheckPassing(balancer, replica);
            else if (canServe) CheckFailing(balancer, replica);

            if (canServe && IsAmongBest(replica)) CheckFailOpen(balancer, replica);
            else _lastUnfitAt[(balancer.Name, replica)] = world.Now;
        }
    }

    private void CheckPassing(Balancer balancer, Replica replica)
    {
        if (IsDrained(balancer, replica) == true) Fail(3, "G4", "a drained replica passes");

        Replica[] others = [.. balancer.Pool.Where(r => r != replica && CanServe(balancer, r) && r.IsOnCanonicalChain)];
        bool failsOpenOnOldBranch = balancer.Name is Instance instance && !replica.IsOnCanonicalChain
            && instance.Views[replica] is
            { FailOpenCheck.Status: ServingStatus.FailOpen, PlainCheck.Status: ServingStatus.ExcludedBranch };
        if (failsOpenOnOldBranch && others.Length > 0) Fail(15, "G5", "an excluded branch passes beside a canonical one");

        bool isPortKnown = balancer.IsSidecars || balancer.Gateways[0].Views[replica].HasPortResponded;
        bool isPortDown = !replica.Responds && !Exempts("G4", Exemption.UnseenPort, !isPortKnown);
        if (isPortDown && IsPortRefusing(replica)) Fail(3, "G4", "a replica with a closed port passes");

        IEnumerable<Replica> nodes = balancer.Pool.Where(r => balancer.Gateways.All(g => g.Views[r].Status is not null));
        bool hasCurrent =
            others.Any(IsCurrent) || nodes.Any(r => r != replica && balancer.Passes(r) && r.Responds && IsCurrent(r));
        if (!hasCurrent) return;

        if (isPortDown || !replica.IsUp) Fail(60, "G4", "a replica that does not respond passes");

        // A sidecar needs OpSync's status of its node to tell a stall from a halted chain.
        bool isListed = !balancer.IsSidecars || balancer.Gateways.Any(g => g.Views[replica].IsKnown);
        if (replica.Age > AllowedLag && !Exempts("G4", Exemption.SidecarWithoutStatus, !isListed))
            Fail(60, "G4", "a stale replica passes beside a current one");

        void Fail(int seconds, string guarantee, string rule) =>
            world.Violations.FailAfter(seconds, guarantee, rule, balancer.Name, replica);
    }

    private void CheckFailing(Balancer balancer, Replica replica)
    {
        bool isReached = balancer.Gateways.All(g => ReachesEngine(g, replica));
        if (IsCurrent(replica) && !Exempts("G4", Exemption.LostEngineApi, !isReached))
            world.Violations.FailAfter(30, "G4", "a current replica fails", balancer.Name, replica);
    }

    /// <param name="replica">A replica that can serve, and is near the best head.</param>
    private void CheckFailOpen(Balancer balancer, Replica replica)
    {
        if (balancer.Pool.Any(balancer.Passes)) return;

        bool passesAsAlias = balancer.Gateways.Any(g => balancer.Pool.Any(r => g.Views[r].AliasCheck is { Passes: true }));
        if (Exempts("G5", Exemption.ListedTwice, passesAsAlias)) return;
        if (Exempts("G5", Exemption.SidecarFailure, balancer.IsSidecars && balancer.Gateways.Any(PassesOnlyLost))) return;

        int fitFor = world.Now - _lastUnfitAt.GetValueOrDefault((balancer.Name, replica));
        if (fitFor + FailOpenSeconds > RecoverySeconds)
            world.Violations.FailAfter(FailOpenSeconds, "G5", "a replica can serve, but none passes", balancer.Name, replica);

        bool PassesOnlyLost(Instance gateway)
        {
            Replica[] passing = Array.FindAll(balancer.Pool, r => gateway.Views[r].FailOpenCheck is { Passes: true });
            return passing is not [] && Array.TrueForAll(passing, r => IsOnlySidecarFailing(gateway, r));
        }
    }

    private bool IsAmongBest(Replica replica) =>
        _bestHeadTimes[replica.Chain].Max() - replica.Chain.TimeOf(replica.Model.Head) <= AllowedLag;

    private bool Exempts(string guarantee, Exemption exemption, bool applies) =>
        world.Coverage.Exempts(guarantee, exemption, applies);

    /// <summary>The documented limit of fail-open: a gateway cannot know that only a sidecar fails its replica.</summary>
    private static bool IsOnlySidecarFailing(Instance gateway, Replica replica) =>
        replica.Responds ? replica.Has(WrongToken) : !gateway.Views[replica].HasPortResponded;

    private void CheckAgreement(Instance instance, Replica replica)
    {
        if (instance.Views[replica] is { Status: null, PlainCheck: not null } or { Status: not null, PlainCheck: null })
            world.Violations.FailAfter(5, "G12", "only the node list or the health check has a node", instance, replica);
        if (instance.Views[replica] is not { Status: { } status, PlainCheck: { } check }) return;

        NodeReport? previous = instance.Views[replica].PreviousStatus;
        bool failsOpen = instance.Views[replica].FailOpenCheck?.Status == ServingStatus.FailOpen;
        if (status.Serving != check.Status && !IsCached(previous?.Serving == check.Status))
            world.Violations.FailAfter(5, "G12", "the node list and the health check differ", instance, replica);
        if (status.PassesByFailOpen != failsOpen && !IsCached(previous?.PassesByFailOpen == failsOpen))
            world.Violations.FailAfter(5, "G12", "the node list and the fail-open check differ", instance, replica);
        if (status.State == NodeState.AtTip && check.Status == ServingStatus.Behind)
            world.Violations.FailAfter(5, "G12", "a replica at the tip fails as behind", instance, replica);

        bool IsCached(bool matchesPreviousList) => Exempts("G12", Exemption.CachedCheck, matchesPreviousList);
    }

    /// <summary>A deleted pod's address refuses no connections: it has no route.</summary>
    private static bool IsPortRefusing(Replica replica) => replica.IsPortClosed && !replica.Has(ReplacePod);

    private static bool ReachesEngine(Instance instance, Replica replica) =>
        instance.Views[replica] is { IsKnown: true, IsRejected: false } && !replica.Has(EngineLost, instance);

    /// <summary>Returns null while the outcome of a command is unknown, or the balancer cannot learn of it.</summary>
    private bool? IsDrained(Balancer balancer, Replica replica)
    {
        if (Exempts("G4", Exemption.SidecarWithoutStatus, balancer.IsSidecars && replica.Has(WrongToken))) return null;

        Decision<bool> drain = world.Operator[replica].Drain;
        if (Exempts("G4", Exemption.UnknownOutcome, drain.Confirmed is null)) return null;
        return Exempts("G4", Exemption.CutOffInstance, balancer.Gateways.Any(g => drain.At(g) is null)) ? null : drain.Confirmed;
    }

    /// <summary>True if a replica can serve, and OpSync has a port through which it can learn that.</summary>
    private bool CanServe(Balancer balancer, Replica replica) =>
        replica.Responds && IsDrained(balancer, replica) == false && !world.Operator.IsRestarting(replica)
        && !Exempts("G5", Exemption.LostEngineApi, !balancer.Gateways.All(g => HasAnyPort(g, replica)));

    private static bool HasAnyPort(Instance instance, Replica replica) =>
        instance.Views[replica].HasPortResponded || ReachesEngine(instance, replica);

    /// <summary>A load balancer for the replicas of one chain.</summary>
    /// <param name="Gateways">The instances on which its checks depend.</param>
    private sealed record Balancer(object Name, Instance[] Gateways, Replica[] Pool, Func<Replica, bool> Passes)
    {
        public bool IsSidecars => Name is Sidecars;
    }
}
