using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for failures that a node's current state does not show: failovers and repeated restarts.</summary>
internal static class NodeStabilityRules
{
    /// <summary>A single restart is routine, and an upgrade with a rollback makes two.</summary>
    private const int CrashLoopRestartsMin = 3;

    /// <summary>
    /// Longer than the evaluation interval, so that even a brief failover opens an incident, and its resolution names the block.
    /// </summary>
    private static readonly TimeSpan FailbackShown = TimeSpan.FromSeconds(10);

    /// <summary>
    /// In an HA pair, the driver that stopped may be the other instance, even if an op-node runs on the client's host. That
    /// instance returns on standby, so no failback follows.
    /// </summary>
    private static readonly TimeSpan PairFailoverShownMax = TimeSpan.FromMinutes(10);

    /// <param name="fleet">All nodes of the chain.</param>
    /// <param name="plannedRestarts">See <see cref="RollingRestartReport.PlannedRestarts"/>.</param>
    public static IEnumerable<HealthFinding> Evaluate(
        NodeReport node, IReadOnlyList<NodeReport> fleet, DateTimeOffset now, bool isPaired, string[]? plannedRestarts = null)
    {
        if (node.Failover is { } failover && now - (failover.FailbackAt ?? now) < FailbackShown)
        {
            string driver = (failover.Driver is { } name ? $"The op-node '{name}'" : "The client's op-node")
                + (isPaired ? " or the other OpSync instance" : "");
            string failback = failover.FailbackBlock is { } block
                ? string.Create(CultureInfo.InvariantCulture, $", and returned to standby at block {block:N0}") : "";
            HealthFinding found = Finding(Conditions.NodeFailover, string.Create(
                CultureInfo.InvariantCulture,
                $"{driver} stopped driving it at block {failover.Block:N0}. OpSync took over{failback}."));
            if (isPaired) found = found with { Advice = "Check the op-node and the other instance." };
            if (failover.FailbackAt is not null) found = found with { Advice = null };
            if (!isPaired || now - failover.At <= PairFailoverShownMax) yield return found;
            else if (fleet.Any(n => n.Name == failover.Driver && n.State == NodeState.Unreachable))
                yield return found with { GracePeriod = HealthFinding.KeepOpenOnly };
        }

        int crashes = node.RecentRestarts - (plannedRestarts ?? []).Count(planned => planned == node.Name);
        if (crashes >= CrashLoopRestartsMin)
        {
            yield return Finding(Conditions.NodeCrashLoop, string.Create(
                CultureInfo.InvariantCulture,
                $"The node is in a crash loop: it went down and came back {crashes} times in 10 minutes."));
        }

        HealthFinding Finding(Condition condition, string text) =>
            new(condition, text) { ChainId = node.ChainId, Node = node.Name, GracePeriod = TimeSpan.Zero };
    }
}
