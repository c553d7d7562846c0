using OpSync.Cli.Output;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Status;

/// <summary>Describes which replicas pass their health checks. OpSync cannot see whether users reach them.</summary>
internal static class ServingSummary
{
    /// <summary>The result for one chain, from worst to best.</summary>
    private enum Outcome
    {
        NotServed,
        Unknown,
        Served,
    }

    /// <summary>Returns one sentence per outcome, worst first. It names its chains unless all have that outcome.</summary>
    public static IEnumerable<(string Text, Tone Tone)> Describe(IReadOnlyList<NodeReport> nodes, Func<ulong, string> nameOf)
    {
        IGrouping<Outcome, IGrouping<ulong, NodeReport>>[] groups =
            [.. nodes.Where(n => n.IsReplicaIn(nodes)).GroupBy(static n => n.ChainId).GroupBy(OutcomeOf)];
        if (groups.Length == 0) yield return ("No replicas are configured.", Tone.Plain);
        foreach (IGrouping<Outcome, IGrouping<ulong, NodeReport>> chains in groups.OrderBy(static g => g.Key))
        {
            (string text, Tone tone) = DescribeOutcome(chains.Key, [.. chains.SelectMany(static replicas => replicas)]);
            string prefix = groups.Length > 1 ? $"{Incidents.FormatNames(chains.Select(c => nameOf(c.Key)))}: " : "";
            yield return (prefix + text, tone);
        }
    }

    /// <summary>Returns whether a node serves users, or a dash if it is not a replica.</summary>
    public static string CellOf(NodeReport node, IReadOnlyList<NodeReport> nodes)
    {
        if (!node.IsReplicaIn(nodes)) return "-";
        if (IsUnknown(node)) return "unknown";
        if (node.PassesByFailOpen) return node.Serving == ServingStatus.Unreachable ? "fail-open" : "old blocks";
        return Serves(node) ? "yes" : "no";
    }

    private static (string Text, Tone Tone) DescribeOutcome(Outcome outcome, NodeReport[] replicas)
    {
        int serving = replicas.Count(Serves);
        int unknown = replicas.Count(IsUnknown);
        string total = Plural.Of(replicas.Length, "replica");
        string others = unknown > 0 ? $" The status of {Plural.Of(unknown, "replica")} is unknown." : "";
        return outcome switch
        {
            Outcome.NotServed => ("Users may get old blocks or errors: no replica serves current blocks.", Tone.Bad),
            Outcome.Unknown => ($"Health checks are inconclusive: no status of {unknown} of {total}.", Tone.Warn),
            _ => ($"Health checks pass on {serving} of {total}.{others}", serving == replicas.Length ? Tone.Good : Tone.Warn),
        };
    }

    private static Outcome OutcomeOf(IGrouping<ulong, NodeReport> replicas)
    {
        if (replicas.Any(Serves)) return Outcome.Served;
        return replicas.Any(IsUnknown) ? Outcome.Unknown : Outcome.NotServed;
    }

    /// <summary>True for a client that is expected to serve, and is known not to.</summary>
    public static bool IsOutOfService(NodeReport node) =>
        node is { Kind: NodeKind.Engine, KeptAt: null, TakesNoTraffic: false } && !Serves(node) && !IsUnknown(node);

    private static bool Serves(NodeReport node) => node.Serving == ServingStatus.Serving;

    private static bool IsUnknown(NodeReport node) => node.Serving is null or ServingStatus.Unknown;
}
