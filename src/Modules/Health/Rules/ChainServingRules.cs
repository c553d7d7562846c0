using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Pair;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports a chain whose replicas all fail their health checks, or pass them only by failing open.</summary>
/// <param name="served">The persisted list of the chains of which a replica has ever served.</param>
/// <param name="openAtStart">The incidents that were open before a restart.</param>
internal sealed class ChainServingRules(List<ulong> served, IReadOnlyList<Incident>? openAtStart = null)
{
    /// <summary>
    /// A stalled replica fails its check after 30 s, so the incident opens within 2 minutes of the stall, and later than the
    /// incident of any known cause.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>Time for a replica to catch up after the critical incident that explained the outage has ended.</summary>
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(20);

    /// <summary>Faults that stall every replica of a chain, such as a sequencer halt.</summary>
    private static readonly Condition[] Causes =
    [
        Conditions.ChainSilent, Conditions.ChainBehind, Conditions.StoreFull, Conditions.DatabaseUnavailable, Conditions.ClockOff,
    ];

    /// <summary>Findings that follow a normal start.</summary>
    private static readonly Condition[] Startup = [Conditions.TipUnknown, Conditions.ChainCatchingUp, Conditions.NodeCatchingUp];

    private readonly HashSet<ulong> _explained = [];   // chains whose current outage has had another critical incident
    private readonly HashSet<ulong> _evaluated = [];

    public IEnumerable<HealthFinding> Evaluate(HealthInputs inputs)
    {
        if (!inputs.HasAllNodes) yield break;   // a node without a report may be serving
        int servedBefore = served.Count;
        foreach (ChainSnapshot chain in inputs.Chains)
        {
            ChainSnapshot observed = chain with { Nodes = [.. chain.Nodes.Select(n => WithPair(n, inputs.PairView))] };
            IEnumerable<HealthFinding> others = inputs.Findings.Where(f => f.ChainId == chain.Spec.ChainId);
            if (Evaluate(observed, inputs.Restart, others, inputs.Open) is { } found) yield return found;
        }

        if (served.Count != servedBefore) inputs.Document.MarkChanged();
    }

    /// <param name="findings">The other findings of this chain and its nodes.</param>
    /// <param name="open">The open incidents.</param>
    public HealthFinding? Evaluate(
        ChainSnapshot chain, RollingRestartReport? fleet, IEnumerable<HealthFinding> findings, IReadOnlyList<Incident> open)
    {
        ulong id = chain.Spec.ChainId;
        NodeReport[] replicas = FindReplicas(chain.Nodes);
        if (replicas is []) return null;
        if (_evaluated.Add(id) && IsReported(replicas, CriticalOf(id, openAtStart ?? []))) _explained.Add(id);

        // Failing open only lets some of these replicas pass, so it does not change the result.
        List<(string Name, ServingStatus Status)> failing = [];
        foreach (NodeReport replica in replicas)
        {
            ServingVerdict verdict = NodeServing.Decide(replica.Name, replica, chain.Nodes, fleet);
            if (verdict.Passes)
            {
                if (!served.Contains(id)) served.Add(id);
                _explained.Remove(id);
                return null;
            }

            failing.Add((replica.Name, verdict.Status));
        }

        bool hasServed = served.Contains(id);
        bool isStarting = replicas.Any(IsBooting) || findings.Any(static f => Startup.Contains(f.Condition));
        bool isFirstSync = isStarting && !hasServed;
        Incident[] critical = CriticalOf(id, open);
        bool isOpen = critical.Any(static i => i.Code == Conditions.NoReplicaServing.Code);
        if (!isOpen && isFirstSync) return null;
        if (!isOpen && IsReported(replicas, critical))
        {
            _explained.Add(id);
            return null;
        }

        IEnumerable<string> reasons = failing.GroupBy(static f => f.Status)
            .Select(static g => $"{Describe(g.Key)}: {Incidents.FormatNames(g.Select(static f => f.Name))}.");
        string text = $"No replica serves current blocks. {string.Join(' ', reasons)}";
        return new HealthFinding(Conditions.NoReplicaServing, text)
        {
            ChainId = id,
            GracePeriod = _explained.Contains(id) ? RecoveryTime : GracePeriod,
            IsDelay = isStarting || !hasServed,
        };
    }

    /// <summary>Returns the report from which the health check decides, which can come from the other instance.</summary>
    private static NodeReport WithPair(NodeReport node, PairSnapshot pair)
    {
        if (!PairObservation.IsNeeded(node, limits: default)) return node;

        NodeReport? remote = pair.Nodes?.GetValueOrDefault(node.Name);
        return remote?.ChainId == node.ChainId ? PairObservation.Combine(node, remote) ?? node : node;
    }

    /// <summary>A replica that is held at a lagging head cannot replace one at the tip.</summary>
    private static NodeReport[] FindReplicas(IReadOnlyList<NodeReport> nodes)
    {
        NodeReport[] replicas = [.. nodes.Where(n => n.IsReplicaIn(nodes))];
        NodeReport[] atTip = Array.FindAll(replicas, static n => n.KeptAt is null);
        return atTip is [] ? replicas : atTip;
    }

    private static Incident[] CriticalOf(ulong chainId, IReadOnlyList<Incident> incidents) =>
        [.. incidents.Where(i => i.Level == Severity.Critical && (i.ChainId ?? chainId) == chainId)];

    /// <summary>A replica that never reports a head gets its own incident.</summary>
    private static bool IsBooting(NodeReport replica) => replica is { Head: null, State: not NodeState.Paused };

    /// <summary>True if the cause has a critical incident, or each replica has one.</summary>
    private static bool IsReported(NodeReport[] replicas, Incident[] critical) =>
        critical.Any(static i => Causes.Any(cause => cause.Code == i.Code))
        || replicas.All(replica => critical.Any(i => i.Node == replica.Name));

    private static string Describe(ServingStatus status) => status switch
    {
        ServingStatus.Drained => "Drained",
        ServingStatus.Restarting => "In a rolling restart",
        ServingStatus.Unreachable => "Unreachable",
        ServingStatus.RpcClosed => "RPC port closed or failing",
        ServingStatus.ExcludedBranch => "On a non-canonical branch",
        ServingStatus.NoHead => "Without a head",
        _ => "Behind",
    };
}
