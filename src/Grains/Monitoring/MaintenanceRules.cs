using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Delays the incidents that are expected while an operator works on a node.</summary>
internal static class MaintenanceRules
{
    /// <summary>Time for an upgrade or a restart with its catch-up. Work that takes longer opens the incident.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(30);

    /// <summary>The effects of stopping and starting a client and its op-node.</summary>
    private static readonly Condition[] Expected =
    [
        Conditions.NodeUnreachable, Conditions.NodePausedUnreachable, Conditions.NodeRpcClosed, Conditions.NodeBehind,
        Conditions.NodeStalled, Conditions.NodeFailover,
    ];

    /// <summary>True if an operator has drained or paused the node, or a rolling restart has taken it.</summary>
    public static bool IsInMaintenance(NodeReport node, RollingRestartReport? fleet) =>
        node.State == NodeState.Paused || fleet?.IsDrained(node.Name) == true || fleet?.Restarts(node.Name) == true;

    /// <summary>Extends the grace period of the expected findings of nodes in maintenance.</summary>
    public static IEnumerable<HealthFinding> Apply(
        IEnumerable<HealthFinding> findings, IReadOnlyList<NodeReport> nodes, RollingRestartReport? fleet)
    {
        HashSet<string?> names = [.. nodes.Where(n => IsInMaintenance(n, fleet)).Select(static n => n.Name)];
        return findings.Select(f => names.Contains(f.Node) && Expected.Contains(f.Condition) && f.GracePeriod < GracePeriod
            ? f with { GracePeriod = GracePeriod, IsPlanned = true }
            : f);
    }
}
