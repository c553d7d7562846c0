using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for a node.</summary>
internal static class NodeHealthRules
{
    /// <summary>Grace period that lets a node restart without an incident.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>Grace period for a discovered pod, which has an address before its image is pulled.</summary>
    private static readonly TimeSpan StartupGracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>Grace period for slow calls: some take minutes, and the client reports nothing in the meantime.</summary>
    private static readonly TimeSpan SlowCallGracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>Grace period for an unknown head: a newly started op-node reads L1 before it reports one.</summary>
    private static readonly TimeSpan UnknownHeadGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>A smaller lag is recovered within moments and is not reported.</summary>
    private const double LateSecondsMin = 30;

    /// <summary>A node on standby is catching up if it advances at this multiple of the chain's block rate.</summary>
    private const double CatchUpSpeedMin = 1.5;

    /// <summary>Grace period for a slow node: one that has just started takes a while to reach its full speed.</summary>
    private static readonly TimeSpan SlowDriverGracePeriod = TimeSpan.FromMinutes(2);

    /// <summary>The finding for when the node registry cannot be read.</summary>
    public static HealthFinding AllStatusUnavailable { get; } =
        new(Conditions.NodeUnknown, "The node registry is unavailable. Nodes may not be receiving blocks.");

    /// <param name="isChainLate">
    /// True if the chain itself is lagging, in which case the problem is reported for the chain.
    /// </param>
    /// <param name="ranges">The chain's ranges, one of which may backfill the blocks that the node is waiting for.</param>
    public static HealthFinding? Evaluate(NodeReport node, bool isChainLate, IReadOnlyList<RangeReport>? ranges = null)
    {
        string note = node.Note ?? "";
        HealthFinding? found = node.State switch
        {
            NodeState.Unreachable when node is { HasStartupGrace: true, Head: null } =>
                Down(Conditions.NodeUnreachable, note) with { GracePeriod = StartupGracePeriod },
            NodeState.Unreachable => Down(Conditions.NodeUnreachable, note),
            NodeState.Refusing => Down(Conditions.NodeRefusing, note),
            NodeState.Stopped => Down(Conditions.NodeStopped, note) with { GracePeriod = TimeSpan.Zero },
            NodeState.Paused => new HealthFinding(
                Conditions.NodePaused, $"{DescribePause(node)} {note}".TrimEnd())
            {
                Advice = AdviseOnPause(node),
                GracePeriod = TimeSpan.Zero,
            },
            NodeState.Standby when node.LateSeconds > LateSecondsMin && !isChainLate
                && node.BlocksPerSecond < CatchUpSpeedMin * node.Missing / node.LateSeconds => new HealthFinding(
                Conditions.NodeBehind, string.Create(
                    CultureInfo.InvariantCulture,
                    $"The node is {node.Missing:N0} blocks behind, and its other driver is not catching up."))
                {
                    Advice = "That driver, usually the client's own op-node, is lagging, and OpSync does not compete with it. "
                        + "Either add it with 'opsync nodes add NAME --op-node URL', so that it receives the missing blocks, or "
                        + "stop it and set '--driver opsync' for this node. Also check the client's disk and CPU.",
                    GracePeriod = SlowDriverGracePeriod,
                },
            NodeState.Syncing or NodeState.Standby or NodeState.Waiting when node is { Missing: 0, BlocksPerSecond: > 0 } => null,
            NodeState.Syncing or NodeState.Standby or NodeState.Waiting
                when node.LateSeconds > LateSecondsMin && node.BlocksPerSecond > 0 => Advancing(node, isChainLate),
            NodeState.Waiting when node.LateSeconds > LateSecondsMin && IsBackfillAdvancing(node, ranges ?? []) =>
                isChainLate ? null : CatchingUp("OpSync is backfilling the blocks that the node needs."),
            NodeState.Syncing when node.LateSeconds > LateSecondsMin && node.IsElSyncAdvancing =>
                CatchingUp("the client is in execution-layer sync, and its head advances when that completes."),
            NodeState.Syncing when node.LateSeconds > LateSecondsMin =>
                Behind(node, note) with { GracePeriod = SlowCallGracePeriod },
            NodeState.Waiting or NodeState.Starting when node.LateSeconds > LateSecondsMin && !isChainLate => Behind(node, note),
            NodeState.Waiting or NodeState.Starting when node.Head is null && !isChainLate => new HealthFinding(
                Conditions.NodeBehind, $"The node receives no blocks. {note}".TrimEnd())
            { GracePeriod = UnknownHeadGracePeriod },
            _ => null,
        };
        return ForNode(found, node);

        HealthFinding Down(Condition condition, string reason) =>
            new(condition, reason) { Advice = null, Since = node.Since, GracePeriod = RestartGracePeriod };
    }

    /// <summary>Returns the finding for a node whose status is unavailable.</summary>
    public static HealthFinding StatusUnavailable(string node) =>
        new(Conditions.NodeUnknown, "The node's status is unavailable. OpSync's log has the cause.")
        {
            Advice = "Check the silos, and the database or data directory. A node leaves a dead silo only while the database "
                + "is available. If the log shows that its settings are lost, add the node again.",
            Node = node,
        };

    /// <summary>Returns the finding for a node in a rolling restart.</summary>
    public static HealthFinding InRollingRestart(NodeReport node) =>
        new(Conditions.NodeInTurn, "The node is in a rolling restart.")
        {
            Advice = null,
            ChainId = node.ChainId,
            Node = node.Name,
            GracePeriod = TimeSpan.Zero,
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

    private static string AdviseOnPause(NodeReport node) => node.IsPausedWithFleet
        ? "End the fleet-wide pause with 'opsync nodes resume --all --fleet-only'."
        : $"Resume it with 'opsync nodes resume {node.Name}'.";

    private static HealthFinding CatchingUp(string how) =>
        new(Conditions.NodeCatchingUp, $"Catching up: {how}") { Advice = null };

    /// <summary>A lagging node whose head advances is catching up only if it is faster than the chain.</summary>
    private static HealthFinding Advancing(NodeReport node, bool isChainLate)
    {
        string progress = string.Create(
            CultureInfo.InvariantCulture, $"{node.Missing:N0} blocks left, {node.BlocksPerSecond:#,0.#} per second.");
        bool isTooSlow = !isChainLate && node.BlocksPerSecond <= node.Missing / node.LateSeconds;
        if (!isTooSlow) return CatchingUp(progress);
        return new HealthFinding(Conditions.NodeBehind, $"The node is too slow to catch up with the chain: {progress}")
        {
            Advice = "Check the client's disk and CPU.",
            GracePeriod = SlowDriverGracePeriod,
        };
    }

    private static HealthFinding? ForNode(HealthFinding? found, NodeReport node)
    {
        // The lag of a stalled client is already reported as its stall.
        if (found is null || node is { State: NodeState.Waiting, Stall.EndedAt: null }) return null;
        if (node.IsObserved && found.Condition == Conditions.NodeBehind)
            found = found with { Advice = "OpSync only observes this node. Check the logs of the op-node and its client." };
        return found with { ChainId = node.ChainId, Node = node.Name };
    }

    /// <summary>A backfill runs from the tip downward, so the node's head does not move until it completes.</summary>
    private static bool IsBackfillAdvancing(NodeReport node, IReadOnlyList<RangeReport> ranges) =>
        node.Head?.Number + 1 is { } next && ranges.Any(r => r.State == RangeState.Running && r.First <= next && next <= r.Last
            && (r.BlocksPerSecond > 0
                || (r.Stall == StallReason.WaitingForOtherRange && ranges.Any(static other => other.BlocksPerSecond > 0))));

    private static string DescribePause(NodeReport node) =>
        node.IsPauseConfirmed == false ? "The node is paused on this instance." : "The node is paused and receives no blocks.";

    private static HealthFinding Behind(NodeReport node, string note) => new(
        Conditions.NodeBehind,
        string.Create(
            CultureInfo.InvariantCulture, $"The node is {node.Missing:N0} blocks behind, and its head is not advancing. {note}")
            .TrimEnd())
    {
        IsDelay = true,
    };
}
