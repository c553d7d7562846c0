using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Derives the results of observe mode from the node reports and the incident history.</summary>
internal static class ObservationSummarizer
{
    /// <summary>Returns one report per chain with observed nodes; null if there are none.</summary>
    public static ObservationReport[]? Summarize(NodeReport[] nodes, Incident[] incidents, DateTimeOffset now)
    {
        ObservationReport[] reports =
        [
            .. nodes.Where(static n => n.IsObserved).GroupBy(static n => n.ChainId).Select(
                chain => SummarizeChain([.. chain], nodes, incidents, now)),
        ];
        return reports.Length > 0 ? reports : null;
    }

    private static ObservationReport SummarizeChain(
        NodeReport[] observed, NodeReport[] all, Incident[] incidents, DateTimeOffset now)
    {
        ulong chainId = observed[0].ChainId;
        Incident[] stalls = [.. incidents.Where(i => i.Code == Conditions.NodeStalled.Code && i.ChainId == chainId)];
        long seconds = (long)stalls.Sum(i => Math.Max(0, (EndOf(i) - i.Began).TotalSeconds));
        NodeReport[] clients = [.. observed.Where(static n => n.Kind == NodeKind.Engine)];
        NodeReport[] confirming =
            [.. clients.Where(static n => n is { IsSilent: false, DrivenBy: null, Finality.IsConflict: false })];
        ulong? height = confirming.Min(static n => n.Finality?.Number);

        int total = all.Count(n => n.ChainId == chainId);
        string chain = total < all.Length ? $" of chain {chainId}" : "";
        string text = $"Observe mode is on for {observed.Length} of {Plural.Of(total, "node")}{chain}.";

        // The source and its client stay observed after the trial, when the results no longer inform a decision.
        bool isTrial = observed.Length == total || clients.Any(static n => !n.TakesNoTraffic);
        if (clients.Length > 0 && isTrial)
            text += $" {DescribeStalls(stalls.Length, seconds)} {DescribeFinality(clients, confirming.Length, height)}";
        return new ObservationReport
        {
            ChainId = chainId,
            Nodes = observed.Length,
            Stalls = stalls.Length,
            StallSeconds = seconds,
            ConfirmedBy = confirming.Length,
            ConfirmedHeight = height,
            Text = text,
        };

        // An incident stays open for a few seconds after its stall.
        DateTimeOffset EndOf(Incident stall) =>
            stall.Ended ?? Array.Find(observed, n => n.Name == stall.Node)?.Stall?.EndedAt ?? now;
    }

    private static string DescribeStalls(int stalls, long seconds)
    {
        if (stalls == 0) return "No stall that needed a takeover is on record.";
        string total = seconds < 120 ? $"{seconds} s" : $"{seconds / 60} min";
        return $"OpSync would have taken over in {Plural.Of(stalls, "stall")} ({total} in total) in the last 7 days.";
    }

    private static string DescribeFinality(NodeReport[] clients, int confirming, ulong? height)
    {
        string observed = Plural.Of(clients.Length, "observed client");
        int conflicts = clients.Count(static n => n.Finality is { IsConflict: true });
        if (conflicts > 0) return $"OpSync's finalized head is contradicted by {conflicts} of {observed}.";
        if (height is null) return "No finalized block of a responding client has been compared with OpSync's yet.";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"OpSync's finalized head is confirmed up to block {height:N0} by {confirming} of {observed}. "
                + $"If that includes a trusted source's own client, its confirmation is not independent.");
    }
}
