using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Status;

/// <summary>The columns of the status tables of silos and gateways.</summary>
internal static class ClusterColumns
{
    public static IReadOnlyList<TableColumn<GatewayReport>> OfGateways { get; } =
    [
        new("gateway", static g => g.Name),
        new("streams", static g => $"{g.OpenStreams}"),
        new("version", static g => g.Version, 1),
        new("address", static g => g.Address, 2),
    ];

    public static IReadOnlyList<TableColumn<SiloReport>> OfSilos(IReadOnlyList<NodeReport> nodes) =>
    [
        new("silo", static s => s.Name),
        new("state", static s => DisplayFormat.Humanize(EnumText<SiloState>.Of(s.State)))
        {
            Tone = static s => s.Problem is null ? Tone.Plain : Tone.Bad,
        },
        new("nodes", s => DescribeNodes(s, nodes), 1),
        new("ranges", static s => Describe(s, static a => $"{a.Ranges}"), 1),
        new("peers", static s => Describe(s, static a => $"{a.Peers}"), 1),
        new("blocks/s", static s => Describe(s, static a => a.BlocksPerSecond?.ToString("F0", CultureInfo.InvariantCulture)), 1),
        new("download", static s => Describe(s, DescribeDownload), 2),
        new("address", static s => s.Address, 3),
    ];

    private static string DescribeNodes(SiloReport silo, IReadOnlyList<NodeReport> nodes) => silo.State switch
    {
        SiloState.Lost or SiloState.Stopped => "-",
        SiloState.Unreachable => RangeFacts.Unknown,
        _ => $"{nodes.Count(n => n.Silo == silo.Name)}",
    };

    private static string? DescribeDownload(SiloActivity activity) =>
        activity.BytesPerSecond is { } bytes ? $"{DisplayFormat.Bytes(bytes)}/s" : null;

    /// <summary>A silo that has ended does no work. For any other, a missing report means that its work is unknown.</summary>
    private static string Describe(SiloReport silo, Func<SiloActivity, string?> cell) => silo switch
    {
        { Activity: { } activity } => cell(activity) ?? RangeFacts.Unknown,
        { State: SiloState.Lost or SiloState.Stopped } => "-",
        _ => RangeFacts.Unknown,
    };
}
