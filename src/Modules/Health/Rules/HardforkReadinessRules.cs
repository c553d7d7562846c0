using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Warns in advance about nodes that would diverge because their hardfork times differ from the chain's.
/// </summary>
internal static class HardforkReadinessRules
{
    /// <summary>How long before a hardfork the warning starts, leaving time to upgrade a fleet.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromDays(30);

    /// <summary>How long before a hardfork the warning becomes critical.</summary>
    private static readonly TimeSpan Urgent = TimeSpan.FromDays(2);

    /// <param name="incidents">An open hardfork incident must not resolve merely because its hardfork time has passed.</param>
    public static IEnumerable<HealthFinding> Evaluate(
        ChainSpec chain, IReadOnlyCollection<NodeReport> nodes, DateTimeOffset now, IEnumerable<Incident>? incidents = null)
    {
        // Bounded, because eth_config lists only the latest of the past hardforks.
        DateTimeOffset since = (incidents ?? []).Where(i => i.Ended is null && i.ChainId == chain.ChainId && Opened(i))
            .Select(i => i.Began < now - Soon ? now - Soon : i.Began).Append(now).Min();
        PlannedFork[] schedule = FindSchedule(chain, nodes, (ulong)Math.Max(0, since.ToUnixTimeSeconds()));
        ILookup<ulong?, NodeReport> byOwnTime = nodes.ToLookup(n => FindUnscheduledTime(chain, n, schedule, since, now));
        HealthFinding? mismatch = CheckUnscheduled(byOwnTime, schedule, now);
        IEnumerable<HealthFinding> readiness = schedule is [var next, ..] ? CheckReadiness([.. byOwnTime[null]], next, now) : [];
        return readiness.Concat(mismatch is null ? [] : [mismatch]).Select(f => f with { ChainId = chain.ChainId });
    }

    /// <summary>Returns true if these rules opened the incident, and it is not a notice.</summary>
    public static bool Opened(Incident incident) =>
        incident.Code == Conditions.ForkUnknown.Code || incident.Code == Conditions.ForkTimeMismatch.Code;

    /// <summary>Reports nodes that would activate a hardfork earlier or later than the chain, or one that was canceled.</summary>
    private static HealthFinding? CheckUnscheduled(
        ILookup<ulong?, NodeReport> byOwnTime, PlannedFork[] schedule, DateTimeOffset now)
    {
        IGrouping<ulong?, NodeReport>[] groups = [.. byOwnTime.Where(static g => g.Key is not null).OrderBy(static g => g.Key)];
        if (groups.Length == 0) return null;
        IEnumerable<string> own = groups.Select(static g =>
            $"{Incidents.FormatNames(g.Select(static n => n.Name))} {(g.Count() == 1 ? "plans" : "plan")} a hardfork at "
                + FormatTime(g.Key!.Value));
        string expected = schedule is [var next, ..]
            ? $"The chain's next hardfork is {next.Name} at {FormatTime(next.Time)}." : "The chain has no hardfork scheduled.";
        return new HealthFinding(Conditions.ForkTimeMismatch, $"{string.Join("; ", own)}. {expected}")
        {
            IsUrgent = groups.Any(g => g.Any(n => DivergesIn(n, g.Key!.Value, schedule, now) < Urgent)),
        };
    }

    /// <summary>
    /// Returns a node's earliest hardfork time after a moment that the chain does not have, if it matters soon.
    /// </summary>
    private static ulong? FindUnscheduledTime(
        ChainSpec chain, NodeReport node, PlannedFork[] schedule, DateTimeOffset since, DateTimeOffset now)
    {
        // An op-node's times are all the numbers in its rollup config, which include the chain id and values that mean "never".
        ulong? own = (ForkTimesOf(node) ?? [])
            .Where(t => t != chain.ChainId && t < RollupConfig.TimeMax && TimeOf(t) > since)
            .Except(schedule.Select(static f => f.Time)).Select(static t => (ulong?)t).Min();
        return own is { } time && DivergesIn(node, time, schedule, now) <= Soon ? own : null;
    }

    /// <summary>Returns the time until a node activates its own hardfork or misses the chain's, whichever is first.</summary>
    private static TimeSpan DivergesIn(NodeReport node, ulong own, PlannedFork[] schedule, DateTimeOffset now) =>
        TimeOf(schedule.Where(f => IsReadyFor(node, f) == false).Select(static f => f.Time).Append(own).Min()) - now;

    private static IEnumerable<HealthFinding> CheckReadiness(NodeReport[] nodes, PlannedFork fork, DateTimeOffset now)
    {
        TimeSpan remaining = TimeOf(fork.Time) - now;
        if (remaining > Soon) yield break;
        string begins = remaining < TimeSpan.Zero
            ? $"{fork.Name} has activated." : $"{fork.Name} activates {FormatRemaining(remaining)}.";
        NodeReport[] reporting = [.. nodes.Where(n => IsReadyFor(n, fork) is not null)];
        string[] notReady = [.. reporting.Where(n => IsReadyFor(n, fork) == false).Select(static n => n.Name)];
        if (notReady.Length > 0)
        {
            yield return new HealthFinding(Conditions.ForkUnknown, string.Create(
                CultureInfo.InvariantCulture,
                $"{begins} {reporting.Length - notReady.Length} of {reporting.Length} nodes are ready; "
                    + $"{Incidents.FormatNames(notReady)} {(notReady.Length == 1 ? "is" : "are")} not."))
            {
                IsUrgent = remaining < Urgent,
            };
            yield break;
        }

        // If a node could not be queried, advise configuring its RPC URL. If it was queried without result, only its version can
        // show readiness.
        foreach (IGrouping<bool, NodeReport> unknown in nodes.Where(n => n.Head is not null && IsReadyFor(n, fork) is null)
            .GroupBy(static n => n.RpcPort != RpcPortStatus.Mismatch && (n.HasRpc || n.ForkTimes is not null)))
        {
            string text = $"{begins} The readiness of {Incidents.FormatNames(unknown.Select(static n => n.Name))} is unknown:";
            yield return unknown.Key
                ? new HealthFinding(Conditions.ForkUntold, $"{text} eth_config is unsupported or lists only L1 hardforks.")
                : new HealthFinding(Conditions.ForkUnasked, $"{text} only the regular JSON-RPC endpoint reports it.");
        }
    }

    /// <summary>The RPC port of another client reports that client's hardforks.</summary>
    private static ulong[]? ForkTimesOf(NodeReport node) => node.RpcPort == RpcPortStatus.Mismatch ? null : node.ForkTimes;

    /// <summary>
    /// Returns the hardforks after a time, earliest first, including those announced on L1, which may precede an OpSync release.
    /// </summary>
    private static PlannedFork[] FindSchedule(ChainSpec chain, IEnumerable<NodeReport> nodes, ulong since)
    {
        List<PlannedFork> all =
            [.. nodes.SelectMany(static n => n.Announced).Select(static a => new PlannedFork(a.Name, a.Time))];
        for (ulong time = since; PlannedFork.After(time, chain) is { } fork; time = fork.Time) all.Add(fork);
        return [.. all.Where(f => f.Time > since && f.Time <= RollupConfig.TimeMax).Distinct().OrderBy(static f => f.Time)];
    }

    private static DateTimeOffset TimeOf(ulong seconds) => DateTimeOffset.FromUnixTimeSeconds((long)seconds);

    private static string FormatTime(ulong seconds) =>
        string.Create(CultureInfo.InvariantCulture, $"{TimeOf(seconds):yyyy-MM-dd HH:mm:ss} UTC ({seconds})");

    /// <summary>
    /// Returns whether a node is ready for a hardfork; null if it does not report that. op-geth lists only L1 hardforks, so an
    /// omission proves nothing.
    /// </summary>
    private static bool? IsReadyFor(NodeReport node, PlannedFork fork)
    {
        if (ForkTimesOf(node) is not { } times) return null;
        if (times.Contains(fork.Time)) return true;
        return node.Version?.StartsWith(ClientName.Geth, StringComparison.Ordinal) == true ? null : false;
    }

    private static string FormatRemaining(TimeSpan remaining) => remaining switch
    {
        { TotalHours: < 2 } => string.Create(CultureInfo.InvariantCulture, $"in {Math.Max(1, (int)remaining.TotalMinutes)} min"),
        { TotalDays: < 2 } => string.Create(CultureInfo.InvariantCulture, $"in {(int)remaining.TotalHours} hours"),
        _ => string.Create(CultureInfo.InvariantCulture, $"in {(int)remaining.TotalDays} days"),
    };
}
