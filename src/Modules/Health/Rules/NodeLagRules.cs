using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for a node that accepts blocks, but is not at the tip.</summary>
internal static class NodeLagRules
{
    /// <summary>A smaller lag is recovered within moments and is not reported.</summary>
    public const double LateSecondsMin = 30;

    /// <summary>A node on standby is catching up if it advances at this multiple of the chain's block rate.</summary>
    private const double CatchUpSpeedMin = 1.5;

    /// <summary>A client that needs less than this fraction of the block time for a block is not the bottleneck.</summary>
    private const double FastClientShare = 0.5;

    /// <summary>Grace period for slow calls: some take minutes, and the client reports nothing in the meantime.</summary>
    private static readonly TimeSpan SlowCallGracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>Grace period for an unknown head: a newly started op-node reads L1 before it reports one.</summary>
    private static readonly TimeSpan UnknownHeadGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>Grace period for a slow node: one that has just started takes a while to reach its full speed.</summary>
    private static readonly TimeSpan SlowDriverGracePeriod = TimeSpan.FromMinutes(2);

    /// <inheritdoc cref="NodeHealthRules.Evaluate"/>
    public static HealthFinding? Evaluate(NodeReport node, bool isChainLate, IReadOnlyList<RangeReport> ranges)
    {
        // The lag of a stalled client is already reported as its stall.
        if (node is { State: NodeState.Waiting, Stall.EndedAt: null }) return null;

        HealthFinding? found =
            node.LateSeconds > LateSecondsMin ? CheckLag(node, isChainLate, ranges) : CheckUnknownHead(node, isChainLate);
        return node.IsObserved && found?.Condition == Conditions.NodeBehind
            ? found with { Advice = "OpSync only observes this node. Check the logs of the op-node and its client." }
            : found;
    }

    private static HealthFinding? CheckUnknownHead(NodeReport node, bool isChainLate)
    {
        if (isChainLate || node is not { Head: null, State: NodeState.Waiting or NodeState.Starting }) return null;

        return new HealthFinding(Conditions.NodeBehind, $"The node receives no blocks. {node.Text}".TrimEnd())
        {
            GracePeriod = UnknownHeadGracePeriod,
        };
    }

    private static HealthFinding? CheckLag(NodeReport node, bool isChainLate, IReadOnlyList<RangeReport> ranges)
    {
        if (node.State == NodeState.Waiting && FindBackfill(node, ranges) is not null)
        {
            return isChainLate ? null : CatchingUp("OpSync is backfilling the blocks that the node needs.");
        }

        return CheckOtherDriver(node, isChainLate)
            ?? (node.BlocksPerSecond > 0 ? CheckSpeed(node, isChainLate) : CheckStall(node, isChainLate));
    }

    private static HealthFinding? CheckOtherDriver(NodeReport node, bool isChainLate)
    {
        bool isLagging = node.State == NodeState.Standby && node.BlocksPerSecond < CatchUpSpeedMin * ChainRateOf(node);
        if (isChainLate || !isLagging) return null;

        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The node is {node.Missing:N0} blocks behind, and its other driver is not catching up.");
        return new HealthFinding(Conditions.NodeBehind, text)
        {
            Advice = "That driver, usually the client's own op-node, is lagging, and OpSync does not compete with it. "
                + "Either add it with 'opsync nodes add NAME --op-node URL', so that it receives the missing blocks, or "
                + "stop it and set '--driver opsync' for this node. Also check the client's disk and CPU.",
            GracePeriod = SlowDriverGracePeriod,
        };
    }

    /// <summary>A lagging node whose head advances is catching up only if it is faster than the chain.</summary>
    private static HealthFinding? CheckSpeed(NodeReport node, bool isChainLate)
    {
        if (node.Missing == 0) return null;

        string progress = string.Create(
            CultureInfo.InvariantCulture, $"{node.Missing:N0} blocks left, {node.BlocksPerSecond:#,0.#} per second.");
        bool isTooSlow = !isChainLate && node.BlocksPerSecond <= ChainRateOf(node);
        if (!isTooSlow) return CatchingUp(progress);

        if (node.BlockSeconds * ChainRateOf(node) < FastClientShare)
        {
            return NotCatchingUp(
                $"The node executes blocks fast enough, but is not catching up with the chain: {progress}",
                "OpSync may be waiting for a backfill, for its store or for memory. Check 'opsync status' and memoryBudgetMib.");
        }

        return NotCatchingUp($"The node is too slow to catch up with the chain: {progress}", "Check the client's disk and CPU.");
    }

    private static HealthFinding? CheckStall(NodeReport node, bool isChainLate) => node.State switch
    {
        NodeState.Syncing when node.IsElSyncAdvancing =>
            CatchingUp("the client is in execution-layer sync, and its head advances when that completes."),
        NodeState.Syncing => NotAdvancing(node) with { GracePeriod = SlowCallGracePeriod },
        NodeState.Waiting or NodeState.Starting when !isChainLate => NotAdvancing(node),
        _ => null,
    };

    /// <summary>Returns the chain's rate in blocks per second, from the blocks that a late node is missing.</summary>
    private static double? ChainRateOf(NodeReport node) => node.Missing / node.LateSeconds;

    /// <summary>Returns the advancing range that has the node's next block; or null.</summary>
    /// <remarks>A backfill runs from the tip downward, so the node's head does not move until it completes.</remarks>
    public static RangeReport? FindBackfill(NodeReport node, IReadOnlyList<RangeReport> ranges)
    {
        ulong? next = node.Head?.Number + 1;
        return ranges.FirstOrDefault(r => r.State == RangeState.Running && r.First <= next && next <= r.Last
            && (r.SmoothedBlocksPerSecond > 0
                || (r.Stall == StallReason.WaitingForOtherRange && ranges.Any(static o => o.SmoothedBlocksPerSecond > 0))));
    }

    private static HealthFinding CatchingUp(string how) =>
        new(Conditions.NodeCatchingUp, $"Catching up: {how}") { Advice = null };

    private static HealthFinding NotCatchingUp(string text, string advice) =>
        new(Conditions.NodeBehind, text) { Advice = advice, GracePeriod = SlowDriverGracePeriod };

    private static HealthFinding NotAdvancing(NodeReport node)
    {
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The node is {node.Missing:N0} blocks behind, and its head is not advancing. {node.Text}");
        return new HealthFinding(Conditions.NodeBehind, text.TrimEnd()) { IsDelay = true };
    }
}
