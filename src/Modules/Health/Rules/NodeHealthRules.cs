using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for a node.</summary>
internal static class NodeHealthRules
{
    /// <summary>Grace period that lets a node restart without an incident.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(15);

    /// <param name="isChainLate">
    /// True if the chain itself is lagging, in which case the problem is reported for the chain.
    /// </param>
    /// <param name="ranges">The chain's ranges, one of which may backfill the blocks that the node is waiting for.</param>
    public static HealthFinding? Evaluate(NodeReport node, bool isChainLate, IReadOnlyList<RangeReport>? ranges = null)
    {
        HealthFinding? found = node.State switch
        {
            NodeState.AtTip or NodeState.Ahead => null,
            NodeState.Unreachable => Down(Conditions.NodeUnreachable, node),
            NodeState.Refusing => Down(Conditions.NodeRefusing, node),
            NodeState.Stopped => Down(Conditions.NodeStopped, node) with { GracePeriod = TimeSpan.Zero },
            NodeState.Paused => Paused(node),
            _ => NodeLagRules.Evaluate(node, isChainLate, ranges ?? []),
        };
        return found is null ? null : found with { ChainId = node.ChainId, Node = node.Name };
    }

    /// <summary>
    /// Evaluates nodes that belong to no served chain: their encryption keys are lost, their chain was removed, or their status
    /// is unavailable. They receive no blocks either.
    /// </summary>
    public static IEnumerable<HealthFinding> FindOrphans(HealthInputs inputs)
    {
        if (inputs.Fleet is null)
            return [new(Conditions.NodeUnknown, "The node registry is unavailable. Nodes may not be receiving blocks.")];
        return from node in inputs.Fleet
               where node.Report is null || !inputs.ChainIds.Contains(node.Report.ChainId)
               let found = node.Report is { } report ? Evaluate(report, isChainLate: false) : StatusUnavailable(node.Name)
               where found is not null
               select found with { ChainId = null };
    }

    private static HealthFinding StatusUnavailable(string node) =>
        new(Conditions.NodeUnknown, "The node's status is unavailable. OpSync's log has the cause.")
        {
            Advice = "Check the silos, and the database or data directory. A node leaves a dead silo only while the database "
                + "is available. If the log shows that its settings are lost, add the node again.",
            Node = node,
        };

    /// <summary>
    /// Finds nodes that resolve to the same client, possibly under two names: one URL is wrong, and the intended client receives
    /// nothing. Only standby nodes are reported, because two distinct clients behind one address would not put each other on
    /// standby.
    /// </summary>
    public static IEnumerable<HealthFinding> FindDuplicates(IReadOnlyCollection<NodeReport> nodes) =>
        from same in nodes.Where(static n => n.Server is not null && !n.IsObserved).GroupBy(static n => n.Server)
        let first = same.OrderBy(static n => n.State == NodeState.Standby).ThenBy(static n => n.Name, StringComparer.Ordinal)
            .First()
        from duplicate in same
        where duplicate.State == NodeState.Standby && duplicate.Name != first.Name
        select new HealthFinding(Conditions.NodeTwice, $"The node is the same client as '{first.Name}'.")
        {
            ChainId = duplicate.ChainId,
            Node = duplicate.Name,
        };

    private static HealthFinding Down(Condition condition, NodeReport node) =>
        new(condition, node.Text) { Advice = null, Since = node.Since, GracePeriod = RestartGracePeriod };

    private static HealthFinding Paused(NodeReport node)
    {
        string text = node.IsPauseConfirmed == false
            ? "The node is paused on this instance."
            : "The node is paused and receives no blocks.";
        return new HealthFinding(Conditions.NodePaused, $"{text} {node.Text}".TrimEnd())
        {
            Advice = node.IsPausedWithFleet
                ? "End the fleet-wide pause with 'opsync nodes resume --all --fleet-only'."
                : $"Resume it with 'opsync nodes resume {node.Name}'.",
            GracePeriod = TimeSpan.Zero,
        };
    }
}
