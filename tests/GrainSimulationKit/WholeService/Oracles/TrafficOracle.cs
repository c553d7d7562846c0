using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G4 to G6 and G12 on each instance's health route, and on the readiness of the sidecars.</summary>
internal sealed class TrafficOracle(ServiceWorld world)
{
    /// <summary>The documented default of the health check, in seconds.</summary>
    private const int AllowedLag = 30;

    private const string Sidecars = "sidecars";

    private readonly Dictionary<Replica, int> _lastRespondedAt = [];
    private readonly Dictionary<(Instance, Replica), int> _lastAvailableAt = [];
    private readonly Dictionary<(Instance, Replica), int> _lastUnavailableAt = [];

    /// <summary>The heads of the replicas that were ready when a gateway last responded, and have not gone back since.</summary>
    private readonly Dictionary<Replica, ulong> _readyHeads = [];

    /// <summary>For each chain, the time of its replicas' best head in each second of the last 5 minutes.</summary>
    private readonly Dictionary<TrueChain, Queue<ulong>> _bestHeadTimes =
        world.Chains.ToDictionary(static c => c, static _ => new Queue<ulong>());

    public static bool IsCurrent(Replica replica) => replica.Age <= AllowedLag && replica.IsOnCanonicalChain;

    /// <summary>Called when a rolling restart stops a replica.</summary>
    public void OnScript(Replica replica, int minAvailable, Instance via)
    {
        int others = world.Replicas.Count(r => r != replica && r.Chain == replica.Chain
            && world.Now - _lastAvailableAt.GetValueOrDefault((via, r)) <= 3 + ViolationLog.PollDelay);

        // Without a current replica, one near the sequencer's head passes by fail-open.
        bool passes = IsCurrent(replica) || (others == 0 && replica.IsOnCanonicalChain);
        bool wasServing = replica.Responds && passes && world.Operator[replica].Drain.At(via) == false
            && world.Now - _lastUnavailableAt.GetValueOrDefault((via, replica)) > 15;
        if (wasServing && others < minAvailable && !world.Operator.MayListTwice(replica.Chain))
            world.Violations.Fail("G6", "too few replicas were left", $"{others} of {minAvailable} beside {replica.Name}");
    }

    public void OnSecond()
    {
        foreach (Replica replica in world.Replicas)
        {
            if (replica.Responds) _lastRespondedAt[replica] = world.Now;
            foreach (Instance instance in world.Instances) RecordAvailability(instance, replica);
        }

        Instance[] gateways = [.. world.Instances.Where(static i => i.IsListening)];
        foreach ((TrueChain chain, Queue<ulong> best) in _bestHeadTimes)
        {
            Replica[] pool = [.. world.Replicas.Where(r => r.Chain == chain && r.Plan.Head is null)];
            best.Enqueue(pool.Max(r => chain.TimeOf(r.Model.Head)));
            if (best.Count > 300) best.Dequeue();

            foreach (Instance instance in gateways) CheckGateway(instance, pool);
            if (world.Plan.HasSidecars) CheckSidecars(gateways, pool);
        }
    }

    /// <summary>A fault counts against a rolling restart once G4 requires OpSync to have noticed it.</summary>
    private void RecordAvailability(Instance instance, Replica replica)
    {
        if (!replica.Responds || !replica.IsNearTip || !ReachesEngine(instance, replica))
            _lastUnavailableAt[(instance, replica)] = world.Now;

        int silence = world.Now - _lastRespondedAt.GetValueOrDefault(replica);
        int portSeconds = IsPortRefusing(replica) ? 0 : 60;
        bool isOut = instance.Views[replica].HasPortResponded ? silence > portSeconds : !replica.IsUp && silence > 20;
        if (!isOut && replica.IsNearTip && replica.Age <= AllowedLag && world.Operator[replica].Drain.At(instance) != true)
            _lastAvailableAt[(instance, replica)] = world.Now;
    }

    private void CheckGateway(Instance instance, Replica[] pool)
    {
        if (!pool.All(r => instance.Views[r].HasResponse)) return;

        Check(new Balancer(instance, [instance], pool, r => instance.Views[r].FailOpenCheck is { Passes: true }));
        foreach (Replica replica in pool) CheckAgreement(instance, replica);
    }

    private void CheckSidecars(Instance[] gateways, Replica[] pool)
    {
        foreach (Replica replica in pool)
        {
            bool isReady = world.Sidecars[replica].IsReady;
            ulong head = replica.Model.Head.Number;
            bool wasReady = _readyHeads.Remove(replica, out ulong before);
            bool mustStay = gateways is [] && wasReady && replica.Responds && head >= before;
            if (mustStay || (gateways is not [] && isReady)) _readyHeads[replica] = head;
            if (mustStay && !isReady)
                world.Violations.FailAfter(0, "G5", "a ready replica is removed while OpSync is down", Sidecars, replica);
        }

        if (gateways.Length > 0) Check(new Balancer(Sidecars, gateways, pool, r => world.Sidecars[r].IsReady));
    }

    private void Check(Balancer balancer)
    {
        foreach (Replica replica in balancer.Pool)
        {
            if (balancer.Passes(replica)) CheckPassing(balancer, replica);
            else CheckFailing(balancer, replica);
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
        if (!others.Any(IsCurrent)) return;

        bool isPortDown = !replica.Responds && (balancer.IsSidecars || balancer.Gateways[0].Views[replica].HasPortResponded);
        if (isPortDown && IsPortRefusing(replica)) Fail(3, "G4", "a replica with a closed port passes");
        if (isPortDown || !replica.IsUp) Fail(60, "G4", "a replica that does not respond passes");

        // A sidecar needs OpSync's status of its node to tell a stall from a halted chain.
        bool isListed = !balancer.IsSidecars || balancer.Gateways.Any(g => g.Views[replica].IsKnown);
        if (replica.Age > AllowedLag && isListed) Fail(60, "G4", "a stale replica passes beside a current one");

        void Fail(int seconds, string guarantee, string rule) =>
            world.Violations.FailAfter(seconds, guarantee, rule, balancer.Name, replica);
    }

    private void CheckFailing(Balancer balancer, Replica replica)
    {
        if (!CanServe(balancer, replica)) return;

        if (IsCurrent(replica) && balancer.Gateways.All(g => ReachesEngine(g, replica)))
            world.Violations.FailAfter(30, "G4", "a current replica fails", balancer.Name, replica);

        if (world.Operator.MayListTwice(replica.Chain)) return;

        bool isAmongBest = _bestHeadTimes[replica.Chain].Max() - replica.Chain.TimeOf(replica.Model.Head) <= AllowedLag;
        if (isAmongBest && !balancer.Pool.Any(r => balancer.Passes(r) || IsOnlySidecarFailing(balancer, r)))
            world.Violations.FailAfter(15, "G5", "a replica can serve, but none passes", balancer.Name, replica);
    }

    /// <summary>The documented limit of fail-open: a gateway cannot know that only a sidecar fails its replica.</summary>
    private static bool IsOnlySidecarFailing(Balancer balancer, Replica replica) => balancer.IsSidecars && balancer.Gateways.Any(
        g => g.Views[replica] is { FailOpenCheck.Passes: true } view
            && (replica.Responds ? replica.Has(WrongToken) : !view.HasPortResponded));

    private void CheckAgreement(Instance instance, Replica replica)
    {
        if (instance.Views[replica] is not { Status: { } status, PlainCheck: { } check }) return;

        if (status.Serving != check.Status)
            world.Violations.FailAfter(5, "G12", "the node list and the health check differ", instance, replica);
        if (status.PassesByFailOpen != (instance.Views[replica].FailOpenCheck?.Status == ServingStatus.FailOpen))
            world.Violations.FailAfter(5, "G12", "the node list and the fail-open check differ", instance, replica);
        if (status.State == NodeState.AtTip && check.Status == ServingStatus.Behind)
            world.Violations.FailAfter(5, "G12", "a replica at the tip fails as behind", instance, replica);
    }

    /// <summary>A deleted pod's address refuses no connections: it has no route.</summary>
    private static bool IsPortRefusing(Replica replica) => replica.IsPortClosed && !replica.Has(ReplacePod);

    private static bool ReachesEngine(Instance instance, Replica replica) =>
        instance.Views[replica] is { IsKnown: true, IsRejected: false } && !replica.Has(EngineLost, instance);

    /// <summary>Returns null while the outcome of a command is unknown, or the balancer cannot learn of it.</summary>
    private bool? IsDrained(Balancer balancer, Replica replica)
    {
        if (balancer.IsSidecars && replica.Has(WrongToken)) return null;

        Decision<bool> drain = world.Operator[replica].Drain;
        return balancer.Gateways.All(g => drain.At(g) is not null) ? drain.Confirmed : null;
    }

    /// <summary>True if a replica can serve, and OpSync has a port through which it can learn that.</summary>
    private bool CanServe(Balancer balancer, Replica replica) =>
        replica.Responds && IsDrained(balancer, replica) == false && !world.Operator.MayBeRestarting(replica)
        && balancer.Gateways.All(g => g.Views[replica].HasPortResponded || ReachesEngine(g, replica));

    /// <summary>A load balancer for the replicas of one chain.</summary>
    /// <param name="Gateways">The instances on which its checks depend.</param>
    private sealed record Balancer(object Name, Instance[] Gateways, Replica[] Pool, Func<Replica, bool> Passes)
    {
        public bool IsSidecars => Name is Sidecars;
    }
}
