using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Tracking;

/// <summary>
/// Describes what is still catching up while there are no known problems: how many blocks remain and how long they will take.
/// </summary>
internal static class CatchUpEstimator
{
    /// <summary>A node that lags by less than this many seconds is considered at the tip, regardless of its state.</summary>
    private const double AtTipLagSecondsMax = 10;

    /// <param name="pending">Findings that are still within their grace period.</param>
    /// <param name="isStarting">True if an old tip is expected, because the instance has just started.</param>
    /// <returns>A sentence; null if everything is in sync.</returns>
    public static string? Describe(
        IReadOnlyList<ChainSnapshot> chains, IReadOnlyList<HealthFinding> pending, bool isStarting = false)
    {
        if (isStarting && chains.Any(static c => c.Heads?.State is FollowState.Waiting or FollowState.Behind))
        {
            return "Catching up: this instance has just started.";
        }

        // A silo that does not respond explains other new findings, also more severe ones.
        HealthFinding? worst = pending.FirstOrDefault(static f => f.Condition == Conditions.SiloLost)
            ?? pending.Where(static f => f.Level > Severity.Notice && !f.IsDelay).MaxBy(static f => f.Level);
        if (worst is not null)
        {
            string? nodes = Incidents.FormatNames(pending.Where(f => f.Cause == worst.Cause).Select(static f => f.Node));
            return $"Possible problem: {(nodes is null ? "" : $"{nodes}: ")}{FirstSentence(worst.Text)}";
        }

        string[] late = [.. chains.SelectMany(static c => c.Nodes).Where(IsLate).Select(static n => n.Name)];
        Work[] backlogs = [.. chains.SelectMany(GetBacklogs)];
        if (backlogs.Length > 0)
        {
            ulong most = backlogs.Max(static w => w.Blocks);

            // Give no estimate if any rate is unknown, because that backlog may take the longest.
            double? seconds = backlogs.All(static w => w.PerSecond > 0) ? backlogs.Max(static w => w.Blocks / w.PerSecond) : null;
            string blocks = string.Create(CultureInfo.InvariantCulture, $"{most:N0} {(most == 1 ? "block" : "blocks")}");
            return $"Catching up: {blocks}{(seconds is { } s ? $", {FormatDuration(s)}" : "")}.";
        }

        if (late.Length > 0)
        {
            return $"Catching up: {Incidents.FormatNames(late)} {(late.Length == 1 ? "is" : "are")} not at the tip yet.";
        }

        HealthFinding? delay = pending.FirstOrDefault(static f => f.Level > Severity.Notice
            && f.Condition != Conditions.RangeStalled && f.Condition != Conditions.StreamStalled);
        return delay is null ? null : $"Possible problem: {FirstSentence(delay.Text)}";
    }

    /// <summary>True if a node should have newer blocks. A paused node is never late.</summary>
    private static bool IsLate(NodeReport node) =>
        node.State is not (NodeState.AtTip or NodeState.Ahead or NodeState.Paused)
        && node.LateSeconds is null or >= AtTipLagSecondsMax;

    private static IEnumerable<Work> GetBacklogs(ChainSnapshot snapshot)
    {
        double fetched = snapshot.Ranges.Where(static r => r is { State: RangeState.Running, IsStalled: false })
            .Sum(static r => r.SmoothedBlocksPerSecond);
        if (snapshot.Heads is { State: FollowState.Behind, Missing: > 0 } heads) yield return new Work(heads.Missing, fetched);
        if (snapshot.Heads is { ProofMissing: > 0 and var proof }) yield return new Work(proof, fetched);

        foreach (NodeReport node in snapshot.Nodes.Where(IsLate))
        {
            if (node is not { Missing: > 0 and var blocks, Head: { } head }) continue;
            double chainRate = snapshot.Spec.BlocksIn(TimeSpan.FromMinutes(1), head.Number) / 60.0;   // the tip keeps advancing

            // Blocks that are being backfilled for a node reach it as soon as the lowest one is stored.
            yield return new Work(blocks, node.State == NodeState.Waiting ? fetched : node.BlocksPerSecond - chainRate);
        }
    }

    private static string FormatDuration(double seconds) => seconds switch
    {
        < 15 => "a few seconds",
        < 45 => "half a minute",
        < 90 => "about a minute",
        < 5_400 => string.Create(CultureInfo.InvariantCulture, $"about {seconds / 60:F0} minutes"),
        < 172_800 => string.Create(CultureInfo.InvariantCulture, $"about {seconds / 3_600:F0} hours"),
        _ => string.Create(CultureInfo.InvariantCulture, $"about {seconds / 86_400:F0} days"),
    };

    private static string FirstSentence(string text) =>
        text.IndexOf(". ", StringComparison.Ordinal) is > 0 and var end ? text[..(end + 1)] : text;

    /// <summary>A number of missing blocks and the rate at which it shrinks; 0 or less if the rate is unknown.</summary>
    private readonly record struct Work(ulong Blocks, double PerSecond);
}
