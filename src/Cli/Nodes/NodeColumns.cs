using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Nodes;

internal static class NodeColumns
{
    /// <summary>A node at the tip is briefly busy with each block. Below this lag, it still counts as in sync.</summary>
    private const double InSyncLagSecondsMax = 10;

    private static readonly TableColumn<NodeReport> Silo = new("silo", static n => n.Silo ?? "-", 4) { IsDetail = true };

    /// <summary>Sorts nodes with problems first, by severity, and then by name.</summary>
    public static IReadOnlyList<NodeReport> Sort(IEnumerable<NodeReport> nodes, Incident[] problems) =>
    [
        .. nodes.OrderBy(n => Array.FindIndex(problems, t => t.Node == n.Name) is >= 0 and var at ? at : problems.Length)
            .ThenBy(IsInSync)
            .ThenBy(static n => Incidents.SortKeyOf(n.Name), StringComparer.Ordinal),
    ];

    /// <summary>The column that shows each node's note.</summary>
    public static TableColumn<NodeReport> Note { get; } =
        new("note", static n => n.State == NodeState.Standby ? "" : n.Note ?? "") { IsText = true };

    /// <param name="problemOf">Returns a node's active problem, if any.</param>
    public static IReadOnlyList<TableColumn<NodeReport>> Of(
        IReadOnlyList<NodeReport> nodes, Func<NodeReport, Incident?> problemOf, RollingRestartReport? rollout = null) =>
    [
        new("node", static n => n.Name),
        new("state", n => RestartStageOf(n, rollout) ?? OutOfServiceOf(n) ?? StateOf(n))
        {
            Tone = n => AnsiColors.ToneOf(problemOf(n), RestartStageOf(n, rollout) is null ? ToneOf(n) : Tone.Busy),
        },
        new("lag", static n => n.LagSeconds is { } lag ? DisplayFormat.Duration(lag) : "-", 1),
        new("head", static n => n.Head is { } head ? $"{head.Number}" : "-", 2),
        new("behind", static n => n.Behind is { } blocks ? $"{blocks}" : "-", 3) { IsDetail = true },
        new("blocks/s", RateOf, 4) { IsDetail = true },
        new(
            "ms/block", static n => n.BlockSeconds is { } seconds
                ? (1_000 * seconds).ToString("F0", CultureInfo.InvariantCulture) : "-", 5)
        {
            IsDetail = true,
        },
        new("chain", static n => $"{n.ChainId}", 6) { IsDetail = true },
        new("address", static n => n.Address, 7) { IsDetail = true },
        new("version", static n => n.Version ?? "-", 8) { IsDetail = true },
        new("defined by", static n => n.IsConfigured ? "file" : "command", 9) { IsDetail = true },
        new("driver", DriverOf, 3),
        .. nodes.Any(static n => n.Silo is not null) ? [Silo] : Array.Empty<TableColumn<NodeReport>>(),
    ];

    public static string StateOf(NodeReport node) => node switch
    {
        { IsObserved: true, State: NodeState.Standby } => "observed",
        { IsObserved: true, State: NodeState.Waiting, Behind: > 0 } => "stalled",
        { State: NodeState.Paused, Serving: ServingStatus.Unreachable } => "paused, unreachable",
        _ => DisplayFormat.Humanize(EnumText<NodeState>.Of(node.State)),
    };

    public static string RateOf(NodeReport node) =>
        node.BlocksPerSecond.ToString(node.BlocksPerSecond < 100 ? "F1" : "F0", CultureInfo.InvariantCulture);

    public static bool IsInSync(NodeReport node) =>
        ToneOf(node) == Tone.Good || (ToneOf(node) == Tone.Busy && node.LagSeconds < InSyncLagSecondsMax);

    /// <summary>Returns the program that advances the node now, or a dash if that is unknown.</summary>
    public static string DriverOf(NodeReport node) => node switch
    {
        { DrivenBy: PairDriver.OtherInstance } => "other instance",
        { Kind: NodeKind.OpNode } or { IsObserved: true, State: NodeState.Standby } => "op-node",
        { IsObserved: true } => "-",
        { Driver: NodeSetup.Supernode } => NodeSetup.Supernode,
        { DrivenBy: PairDriver.ThisInstance, Failover.IsFromPair: false } when IsInFailover(node) => "this instance (failover)",
        { DrivenBy: PairDriver.ThisInstance } => "this instance",
        { DrivenBy: PairDriver.OpNode } => "its op-node",
        { DrivenBy: PairDriver.Unknown } => "-",
        { State: NodeState.Standby } => "op-node",
        { State: not (NodeState.AtTip or NodeState.Syncing or NodeState.Waiting) } => "-",
        _ => IsInFailover(node) ? "OpSync (failover)" : "OpSync",
    };

    /// <summary>A sole driver's takeover is planned, and no failback follows it.</summary>
    private static bool IsInFailover(NodeReport node) => node is { Failover.FailbackAt: null, Driver: not NodeSetup.SoleDriver };

    /// <summary>Returns the stage of a node that a rolling restart has taken out of service; otherwise null.</summary>
    public static string? RestartStageOf(NodeReport node, RollingRestartReport? rollout)
    {
        if (rollout?.RestartedByPair?.Contains(node.Name) == true) return "restarting";
        if (rollout is not { IsHeld: true }) return null;
        return Array.Find(rollout.Nodes, n => n.Name == node.Name)?.Stage switch
        {
            RollingRestartStage.Leaving => "draining",
            RollingRestartStage.Away => "restarting",
            RollingRestartStage.Returning => "rejoining",
            _ => null,
        };
    }

    /// <summary>Returns why a node fails its health check, if its state and lag do not show that; otherwise null.</summary>
    private static string? OutOfServiceOf(NodeReport node) => node.Serving switch
    {
        ServingStatus.Drained => $"drained, {StateOf(node)}",
        ServingStatus.RpcClosed => "RPC closed",
        ServingStatus.ExcludedBranch when node.State != NodeState.Stopped => "diverged",
        _ => null,
    };

    private static Tone ToneOf(NodeReport node) => node.State switch
    {
        _ when node.Serving is ServingStatus.RpcClosed or ServingStatus.ExcludedBranch => Tone.Bad,
        NodeState.AtTip or NodeState.Standby when node.Serving == ServingStatus.Drained => Tone.Plain,
        NodeState.Standby when node.Serving == ServingStatus.Behind => Tone.Busy,
        NodeState.AtTip or NodeState.Standby => Tone.Good,
        NodeState.Syncing or NodeState.Waiting or NodeState.Ahead => Tone.Busy,
        NodeState.Starting or NodeState.Paused => Tone.Plain,
        _ => Tone.Bad,
    };
}
