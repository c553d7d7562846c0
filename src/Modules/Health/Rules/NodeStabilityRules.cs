using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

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
    /// In an HA pair whose instances had no contact, the driver that stopped may be the other instance. It returns on standby,
    /// so no failback follows. <see cref="PairHealthRules"/> reports the failovers that are known to be from that instance.
    /// </summary>
    private static readonly TimeSpan PairFailoverShownMax = TimeSpan.FromMinutes(10);

    /// <param name="fleet">All nodes of the chain.</param>
    /// <param name="plannedRestarts">See <see cref="RollingRestartReport.PlannedRestarts"/>.</param>
    public static IEnumerable<HealthFinding> Evaluate(
        NodeReport node, IReadOnlyList<NodeReport> fleet, DateTimeOffset now, bool isPaired, string[]? plannedRestarts = null)
    {
        if (FindReportedFailover(node, now) is { } failover)
        {
            bool mayBeFromPair = isPaired && failover.IsFromPair is null;
            string driver = (failover.Driver is { } name ? $"The op-node '{name}'" : "The client's op-node")
                + (mayBeFromPair ? " or the other OpSync instance" : "");
            string failback = failover.FailbackBlock is { } block
                ? string.Create(CultureInfo.InvariantCulture, $", and returned to standby at block {block:N0}") : "";
            HealthFinding found = Finding(Conditions.NodeFailover, string.Create(
                CultureInfo.InvariantCulture,
                $"{driver} stopped driving it at block {failover.Block:N0}. OpSync took over{failback}."));
            if (mayBeFromPair) found = found with { Advice = "Check the op-node and the other instance." };
            if (failover.FailbackAt is not null) found = found with { Advice = null };
            if (!mayBeFromPair || now - failover.At <= PairFailoverShownMax) yield return found;
            else if (fleet.Any(n => n.Name == failover.Driver && n.State == NodeState.Unreachable))
                yield return found with { GracePeriod = HealthFinding.KeepOpenOnly };
        }

        if (node.HasSecondDriver)
        {
            yield return Finding(
                Conditions.NodeSecondDriver,
                "The client's driver is set to 'opsync', but another program, probably its op-node, also changes its heads.");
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

    /// <summary>
    /// In an HA pair, a client with the driver <c>opsync</c> is on standby while its op-node runs. That op-node is expected to
    /// stop, also before it has been identified. If the other instance stopped instead, it is reported as unreachable.
    /// </summary>
    private static FailoverReport? FindReportedFailover(NodeReport node, DateTimeOffset now) => node switch
    {
        { Failover.IsFromPair: true } or { Driver: NodeSetup.SoleDriver } => null,
        { Failover: { } failover } when now - (failover.FailbackAt ?? now) < FailbackShown => failover,
        _ => null,
    };
}
