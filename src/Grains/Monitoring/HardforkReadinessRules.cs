using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>
/// Warns in advance about nodes that are not ready for the chain's next hardfork and would diverge when it activates.
/// </summary>
internal static class HardforkReadinessRules
{
    /// <summary>
    /// How long before a hardfork the warning starts, leaving time to upgrade a fleet, and when it becomes critical.
    /// </summary>
    private static readonly TimeSpan Soon = TimeSpan.FromDays(30), Urgent = TimeSpan.FromDays(2);

    public static IEnumerable<HealthFinding> Evaluate(ChainSpec chain, IReadOnlyCollection<NodeReport> nodes, DateTimeOffset now)
    {
        if (FindNext(chain, nodes, (ulong)Math.Max(0, now.ToUnixTimeSeconds())) is not { } fork) yield break;
        TimeSpan remaining = DateTimeOffset.FromUnixTimeSeconds((long)fork.Time) - now;
        if (remaining > Soon) yield break;
        string begins = string.Create(CultureInfo.InvariantCulture, $"{fork.Name} begins {FormatRemaining(remaining)}.");
        NodeReport[] reporting = [.. nodes.Where(n => IsReadyFor(n, fork) is not null)];
        string[] notReady = [.. reporting.Where(n => IsReadyFor(n, fork) == false).Select(static n => n.Name)];
        if (notReady.Length > 0)
        {
            yield return new HealthFinding(
                Conditions.ForkUnknown, string.Create(
                    CultureInfo.InvariantCulture,
                    $"{begins} {reporting.Length - notReady.Length} of {reporting.Length} nodes know it; "
                        + $"{Incidents.FormatNames(notReady)} "
                        + $"{(notReady.Length == 1 ? "does" : "do")} not: upgrade {(notReady.Length == 1 ? "it" : "them")}."))
            {
                ChainId = chain.ChainId,
                IsUrgent = remaining < Urgent,
            };
            yield break;
        }

        // If a node could not be queried, advise configuring its RPC URL. If it was queried without result, only its version can
        // show readiness.
        foreach (IGrouping<bool, NodeReport> unknown in nodes.Where(n => n.Head is not null && IsReadyFor(n, fork) is null)
            .GroupBy(static n => n.HasRpc || n.ForkTimes is not null))
        {
            string subject =
                $"{Incidents.FormatNames(unknown.Select(static n => n.Name))} {(unknown.Count() == 1 ? "knows" : "know")} it";
            yield return unknown.Key
                ? new HealthFinding(
                    Conditions.ForkUntold,
                    $"{begins} Whether {subject}, the RPC does not say: "
                        + $"it gives no eth_config, or one with the upgrades of L1 only.")
                {
                    Advice = "Compare the version with the release notes.",
                    ChainId = chain.ChainId,
                }
                : new HealthFinding(Conditions.ForkUnasked, $"{begins} Whether {subject}, only the ordinary RPC tells.")
                {
                    Advice = "Name it as nodes[].rpc.",
                    ChainId = chain.ChainId,
                };
        }
    }

    /// <summary>
    /// Returns the next hardfork known to OpSync or reported by a node. L1 may announce one before an OpSync release includes it.
    /// </summary>
    private static PlannedFork? FindNext(ChainSpec chain, IEnumerable<NodeReport> nodes, ulong now) =>
        nodes.SelectMany(static n => n.Announced).Select(static a => new PlannedFork(a.Name, a.Time))
            .Concat(PlannedFork.After(now, chain) is { } known ? [known] : [])
            .Where(f => f.Time > now).OrderBy(static f => f.Time).Select(static f => (PlannedFork?)f).FirstOrDefault();

    /// <summary>
    /// Returns whether a node is ready for a hardfork; null if it does not report that. op-geth lists only L1 hardforks, so an
    /// omission proves nothing.
    /// </summary>
    private static bool? IsReadyFor(NodeReport node, PlannedFork fork) =>
        node.ForkTimes is not { } times ? null
            : times.Contains(fork.Time) ? true
            : node.Version?.StartsWith(ClientName.Geth, StringComparison.Ordinal) == true ? null : false;

    private static string FormatRemaining(TimeSpan remaining) => remaining switch
    {
        { TotalHours: < 2 } => string.Create(CultureInfo.InvariantCulture, $"in {Math.Max(1, (int)remaining.TotalMinutes)} min"),
        { TotalDays: < 2 } => string.Create(CultureInfo.InvariantCulture, $"in {(int)remaining.TotalHours} hours"),
        _ => string.Create(CultureInfo.InvariantCulture, $"in {(int)remaining.TotalDays} days"),
    };
}
