using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Everything that one evaluation has collected for the rules.</summary>
/// <param name="Fleet">All nodes; null if the node registry is unavailable.</param>
/// <param name="Restart">The rolling restart and the drains; null if they are unavailable.</param>
/// <param name="Open">The incidents that the previous evaluation found present.</param>
/// <param name="Clock">Monotonic time.</param>
/// <param name="Uptime">Time since the health monitor was activated.</param>
internal sealed record HealthInputs(
    HealthMonitorDocument Document, ClusterSnapshot Cluster, HashSet<ulong> ChainIds, ChainSnapshot[] Chains, NodeReport[] Nodes,
    (string Name, NodeReport? Report)[]? Fleet, RollingRestartReport? Restart, PairReport? OtherInstance, PairSnapshot PairView,
    IReadOnlyList<Incident> Open, DateTimeOffset Now, TimeSpan Clock, TimeSpan Uptime)
{
    /// <summary>Each process reports its certificates and its failing writes at least this often.</summary>
    private static readonly TimeSpan ProcessReportInterval = TimeSpan.FromMinutes(1);

    private static readonly Condition?[] ReportedByProcesses = [Conditions.CertificateEnds, Conditions.StoreUnstable];

    /// <summary>The findings of the first stage of <see cref="HealthRuleSet"/>; empty during that stage.</summary>
    public HealthFinding[] Findings { get; init; } = [];

    /// <summary>False if the registry or any node did not respond.</summary>
    public bool HasAllNodes => Nodes.Length == Fleet?.Length;

    public PairHealthRules Pair => new(OtherInstance, PairView, Nodes, HasAllNodes);

    /// <summary>True if the evaluation cannot check an incident, because a report is unavailable or inconclusive.</summary>
    public bool CannotCheck(Incident incident)
    {
        if (Pair.CannotCheck(incident)) return true;
        ChainSnapshot? chain = Array.Find(Chains, c => c.Spec.ChainId == incident.ChainId);
        Condition? condition = Conditions.Find(incident.Code);
        if (incident.Node is { } node)
        {
            (string? name, NodeReport? report) = Fleet?.FirstOrDefault(n => n.Name == node) ?? default;
            return Fleet is null || (name is not null && report is null)
                || (condition == Conditions.NodeBehind && chain is { Heads: null })
                || (condition == Conditions.NodeNotDeriving && chain is { Heads: null })
                || (condition == Conditions.NodeUnreachable && report is { HasSlowCall: true, BlocksPerSecond: 0 });
        }

        if (ReportedByProcesses.Contains(condition)) return Uptime < ProcessReportInterval;
        if (HardforkReadinessRules.Opened(incident)) return !HasAllNodes;
        if (condition == Conditions.NoReplicaServing) return !HasAllNodes || Restart is null;
        return chain is { IsComplete: false };
    }
}
