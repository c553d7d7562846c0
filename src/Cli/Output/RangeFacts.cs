using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;

namespace OpSync.Cli.Output;

/// <summary>Describes who posted a range and how its work is divided, for <c>status</c> and <c>ranges show</c>.</summary>
internal static class RangeFacts
{
    public const string Unknown = "unknown";

    public static string DescribeCallers(RangeReport range) =>
        Incidents.FormatNames((range.PostedBy ?? []).Select(static n => n.Length > 0 ? n : "a caller without a token"))
            ?? Unknown;

    /// <summary>False while a range that is starting on a silo has not read the store. It then reports 0 blocks.</summary>
    public static bool IsCounted(RangeReport range) => range is not { State: RangeState.Running, Stages: null, Stored: 0 };

    public static string DescribeStages(RangeReport range) => range.Stages switch
    {
        { } s => $"{s.Stored} stored, {s.Quarantined} quarantined, {s.Requested} requested, {s.Missing} missing",
        null when IsCounted(range) => $"{range.Stored} of {range.Total} stored, other stages {Unknown}",
        null => Unknown,
    };

    /// <summary>Returns the progress on the heights between a range and its anchor; null if none of them is missing.</summary>
    public static string? DescribeLinking(RangeReport range) => range.ToAnchor is { } link && link.Stored < link.Total
        ? $"{link.Stored} of {link.Total} blocks above the range, up to its anchor {link.Last}" : null;

    /// <summary>Returns a peer's percentage of the blocks that the listed peers have sent.</summary>
    public static string DescribeShare(PeerContribution share, RangeReport range) => string.Create(
        CultureInfo.InvariantCulture, $"{100.0 * share.Blocks / Math.Max(1, range.Shares.Sum(static s => s.Blocks)):F0} %");
}
