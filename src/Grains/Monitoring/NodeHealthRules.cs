using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for a node.</summary>
internal static class NodeHealthRules
{
    /// <summary>Grace period that lets a node restart without an incident.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>Grace period for slow calls: some take minutes, and the client reports nothing in the meantime.</summary>
    private static readonly TimeSpan SlowCallGracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>Grace period for an unknown head: a newly started op-node reads L1 before it reports one.</summary>
    private static readonly TimeSpan UnknownHeadGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>A smaller lag is recovered within moments and is not reported.</summary>
    private const double LateSecondsMin = 30;

    /// <summary>The finding for when the node registry cannot be read.</summary>
    public static HealthFinding AllStatusUnavailable { get; } =
        new(Conditions.NodeUnknown, "No node can be asked how it stands. They may get no blocks.")
        {
            Advice = "Look at the log, and at the database or the data directory.",
        };

    /// <param name="isChainLate">
    /// True if the chain itself is lagging, in which case the problem is reported for the chain.
    /// </param>
    public static HealthFinding? Evaluate(NodeReport node, bool isChainLate)
    {
        string note = node.Note ?? "";
        HealthFinding? found = node.State switch
        {
            NodeState.Unreachable => Down(Conditions.NodeUnreachable, note),
            NodeState.Refusing => Down(Conditions.NodeRefusing, note),
            NodeState.Stopped => Down(Conditions.NodeStopped, note) with { GracePeriod = TimeSpan.Zero },
            NodeState.Paused => new HealthFinding(
                Conditions.NodePaused, $"It gets no blocks, since somebody has paused it. {note}".TrimEnd())
            {
                Advice = $"'opsync nodes resume {node.Name}' goes on.",
                GracePeriod = TimeSpan.Zero,
            },
            NodeState.Syncing or NodeState.Standby
                when node.LateSeconds > LateSecondsMin && node.BlocksPerSecond > 0 => new HealthFinding(
                Conditions.NodeCatchingUp, string.Create(
                    CultureInfo.InvariantCulture,
                    $"It catches up: {node.Missing:N0} blocks to go, {node.BlocksPerSecond:N0} a second."))
                { Advice = null },
            NodeState.Syncing when node.LateSeconds > LateSecondsMin =>
                Behind(node, note) with { GracePeriod = SlowCallGracePeriod },
            NodeState.Waiting or NodeState.Starting when node.LateSeconds > LateSecondsMin && !isChainLate => Behind(node, note),
            NodeState.Waiting or NodeState.Starting when node.Head is null && !isChainLate => new HealthFinding(
                Conditions.NodeBehind, $"It gets no blocks. {note}".TrimEnd())
            { GracePeriod = UnknownHeadGracePeriod },
            _ => null,
        };
        return found is null ? null : found with { ChainId = node.ChainId, Node = node.Name };

        HealthFinding Down(Condition condition, string reason) =>
            new(condition, reason) { Advice = null, Since = node.Since, GracePeriod = RestartGracePeriod };
    }

    /// <summary>Returns the finding for a node whose status is unavailable.</summary>
    public static HealthFinding StatusUnavailable(string node) =>
        new(Conditions.NodeUnknown, "It cannot be asked how it stands. The log says why.")
        {
            Advice = $"If its settings are gone, add it again, or take it out: 'opsync nodes remove {node}'.",
            Node = node,
        };

    /// <summary>Returns the finding for a node in a rolling restart.</summary>
    public static HealthFinding InRollingRestart(NodeReport node) =>
        new(Conditions.NodeInTurn, "It is restarted in turn.")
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
        from duplicate in nodes
        where duplicate is { Server: not null, State: NodeState.Standby }
        let first = nodes.FirstOrDefault(n => n.Server == duplicate.Server && n.Name != duplicate.Name)
        where first is not null
        select new HealthFinding(Conditions.NodeTwice, $"It is the same client as '{first.Name}'.")
        {
            Advice = "Correct the URL of one of them, or take it out.",
            ChainId = duplicate.ChainId,
            Node = duplicate.Name,
        };

    private static HealthFinding Behind(NodeReport node, string note) => new(
        Conditions.NodeBehind,
        string.Create(
            CultureInfo.InvariantCulture, $"It is {node.Missing:N0} blocks behind, and its head does not move. {note}").TrimEnd())
    {
        IsDelay = true,
    };
}
