using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Nodes;

internal static class NodeColumns
{
    /// <summary>Sorts nodes with problems first, by severity, and then by name.</summary>
    public static IReadOnlyList<NodeReport> Sort(IEnumerable<NodeReport> nodes, Incident[] problems) =>
    [
        .. nodes.OrderBy(n => Array.FindIndex(problems, t => t.Node == n.Name) is >= 0 and var at ? at : problems.Length)
            .ThenBy(static n => Incidents.SortKeyOf(n.Name), StringComparer.Ordinal),
    ];

    /// <summary>The column that shows each node's note.</summary>
    public static TableColumn<NodeReport> Note { get; } =
        new("note", static n => n.State == NodeState.Standby ? "" : n.Note ?? "") { IsText = true };

    /// <param name="problemOf">Returns a node's active problem, if any.</param>
    public static IReadOnlyList<TableColumn<NodeReport>> Of(Func<NodeReport, Incident?> problemOf) =>
    [
        new("node", static n => n.Name),
        new("state", static n => DisplayFormat.Humanize(EnumText<NodeState>.Of(n.State)))
        {
            Tone = n => AnsiColors.ToneOf(problemOf(n), ToneOf(n)),
        },
        new("lag", static n => n.LagSeconds is { } lag ? DisplayFormat.Duration(lag) : "-", 1),
        new("head", static n => n.Head is { } head ? $"{head.Number}" : "-", 2),
        new("behind", static n => n.Behind is { } blocks ? $"{blocks}" : "-", 3),
        new("blocks/s", static n => n.BlocksPerSecond.ToString("F0", CultureInfo.InvariantCulture), 4),
        new(
            "ms/block", static n => n.BlockSeconds is { } seconds
                ? (1_000 * seconds).ToString("F0", CultureInfo.InvariantCulture) : "-", 5),
        new("chain", static n => $"{n.ChainId}", 6),
        new("address", static n => n.Address, 7),
        new("version", static n => n.Version ?? "-", 8),
        new("defined by", static n => n.IsConfigured ? "file" : "command", 9),
    ];

    private static Tone ToneOf(NodeReport node) => node.State switch
    {
        NodeState.AtTip or NodeState.Standby => Tone.Good,
        NodeState.Syncing or NodeState.Waiting or NodeState.Ahead => Tone.Busy,
        NodeState.Starting or NodeState.Paused => Tone.Plain,
        _ => Tone.Bad,
    };
}
