using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Contracts.Ranges;

namespace OpSync.Cli.Status;

/// <summary>Describes the open ranges for the status.</summary>
internal static class RangeSummary
{
    /// <summary>Number of ranges, and of peers of each, that are listed without <c>--wide</c>.</summary>
    private const int ListedMax = 4;

    /// <param name="ranges">The newest open ranges; null if they are unavailable.</param>
    /// <param name="open">Number of open ranges.</param>
    /// <param name="isCluster">True if ranges and peers have a silo, so that a missing one is unknown.</param>
    public static IEnumerable<(string Text, int Indent)> Describe(
        IReadOnlyList<RangeReport>? ranges, int open, bool isCluster, bool isWide)
    {
        if (ranges is null)
        {
            if (open > 0) yield return ($"Open ranges: {open}. Their status is unavailable.", 0);
            yield break;
        }

        int listedMax = isWide ? int.MaxValue : ListedMax;
        Func<string, string> shorten = ShortId.Within(
            ranges.SelectMany(static r => r.Shares).Select(static s => s.Peer.Value).Concat(ranges.Select(static r => r.Id)));
        foreach (RangeReport range in ranges.Take(listedMax))
        {
            if (range.State == RangeState.Unknown)
            {
                yield return ($"Range {shorten(range.Id)}: {range.StallText}", 0);
                continue;
            }

            yield return ($"Range {shorten(range.Id)}, blocks {range.First} to {range.Last}: {DescribeState(range)}", 0);
            string silo = isCluster ? $"; silo: {range.Silo ?? RangeFacts.Unknown}" : "";
            yield return ($"posted by: {RangeFacts.DescribeCallers(range)}{silo}", 2);
            yield return ($"blocks: {RangeFacts.DescribeStages(range)}", 2);
            IEnumerable<string> shares = range.Shares.Take(listedMax).Select(
                s => $"{shorten(s.Peer.Value)} {RangeFacts.DescribeShare(s, range)}"
                    + (isCluster ? $" ({s.Silo ?? $"silo {RangeFacts.Unknown}"})" : ""));
            string others = range.Shares.Length > listedMax ? $", and {range.Shares.Length - listedMax} more" : "";
            if (range.Shares.Length > 0) yield return ($"peers: {string.Join(", ", shares)}{others}", 2);
        }

        int unlisted = Math.Max(open, ranges.Count) - Math.Min(ranges.Count, listedMax);
        if (unlisted > 0) yield return ($"... {unlisted} more in 'opsync ranges'", 0);
    }

    private static string DescribeState(RangeReport range) => range is { State: RangeState.Running, IsStalled: false }
        ? string.Create(CultureInfo.InvariantCulture, $"running, {range.BlocksPerSecond:0.#} blocks/s")
        : DisplayFormat.Humanize(range.StatusLabel);
}
