using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Says in time which nodes of a chain do not know its next upgrade: they would leave the chain when it
/// begins.</summary>
internal static class HardforkReadinessRules
{
    /// <summary>Time to upgrade a fleet, and the time after which that is urgent.</summary>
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
            yield return new HealthFinding("forkUnknown", remaining < Urgent ? Severity.Critical : Severity.Warning, string.Create(
                CultureInfo.InvariantCulture,
                $"{begins} {reporting.Length - notReady.Length} of {reporting.Length} nodes know it; {Incidents.FormatNames(notReady)} "
                    + $"{(notReady.Length == 1 ? "does" : "do")} not: upgrade {(notReady.Length == 1 ? "it" : "them")}."))
            {
                ChainId = chain.ChainId,
            };
            yield break;
        }

        // Where nobody could be asked, a URL helps. Where somebody was asked and did not tell, only the version does.
        foreach (IGrouping<bool, NodeReport> unknown in nodes.Where(n => n.Head is not null && IsReadyFor(n, fork) is null)
            .GroupBy(static n => n.HasRpc || n.ForkTimes is not null))
        {
            string subject = $"{Incidents.FormatNames(unknown.Select(static n => n.Name))} {(unknown.Count() == 1 ? "knows" : "know")} it";
            yield return unknown.Key
                ? new HealthFinding(
                    "forkUntold", Severity.Notice,
                    $"{begins} Whether {subject}, the RPC does not say: it gives no eth_config, or one with the upgrades of L1 only.")
                {
                    Advice = "Compare the version with the release notes.",
                    ChainId = chain.ChainId,
                }
                : new HealthFinding("forkUnasked", Severity.Notice, $"{begins} Whether {subject}, only the ordinary RPC tells.")
                {
                    Advice = "Name it as nodes[].rpc.",
                    ChainId = chain.ChainId,
                };
        }
    }

    /// <summary>The next upgrade that this program knows, or that a node has heard of: L1 may announce one before a release
    /// does.</summary>
    private static PlannedFork? FindNext(ChainSpec chain, IEnumerable<NodeReport> nodes, ulong now) =>
        nodes.SelectMany(static n => n.Announced).Select(static a => new PlannedFork(a.Name, a.Time))
            .Concat(PlannedFork.After(now, chain) is { } known ? [known] : [])
            .Where(f => f.Time > now).OrderBy(static f => f.Time).Select(static f => (PlannedFork?)f).FirstOrDefault();

    /// <summary>Whether a node knows an upgrade; null if it does not tell. op-geth lists the upgrades of L1 only: what it leaves
    /// out proves nothing.</summary>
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
