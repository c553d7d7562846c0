using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Determines which incidents an evaluation cannot check, because a report is unavailable or inconclusive.</summary>
/// <param name="fleet">All nodes; null if the node registry is unavailable.</param>
/// <param name="restart">The rolling restart and the drains; null if they are unavailable.</param>
/// <param name="uptime">Time since the health monitor was activated.</param>
internal sealed class MissingInputs(
    ChainSnapshot[] chains, (string Name, NodeReport? Report)[]? fleet, RollingRestartReport? restart, TimeSpan uptime)
{
    /// <summary>Each process reports its certificates and its failing writes at least this often.</summary>
    private static readonly TimeSpan ProcessReportInterval = TimeSpan.FromMinutes(1);

    private static readonly Condition?[] ReportedByProcesses = [Conditions.CertificateEnds, Conditions.StoreUnstable];

    /// <summary>False if the registry or any node did not respond.</summary>
    public bool HasAllNodes { get; } = fleet?.All(static n => n.Report is not null) == true;

    public bool Affect(Incident incident)
    {
        ChainSnapshot? chain = Array.Find(chains, c => c.Spec.ChainId == incident.ChainId);
        Condition? condition = Conditions.Find(incident.Code);
        if (incident.Node is { } node)
        {
            (string? name, NodeReport? report) = fleet?.FirstOrDefault(n => n.Name == node) ?? default;
            return fleet is null || (name is not null && report is null)
                || (condition == Conditions.NodeBehind && chain is { Heads: null })
                || (condition == Conditions.NodeNotDeriving && chain is { Heads: null })
                || (condition == Conditions.NodeUnreachable && report is { HasSlowCall: true, BlocksPerSecond: 0 });
        }

        if (ReportedByProcesses.Contains(condition)) return uptime < ProcessReportInterval;
        if (HardforkReadinessRules.Opened(incident)) return !HasAllNodes;
        if (condition == Conditions.NoReplicaServing) return !HasAllNodes || restart is null;
        return chain is { IsComplete: false };
    }
}
