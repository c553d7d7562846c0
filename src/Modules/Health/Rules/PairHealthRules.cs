using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Pair;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for an HA pair: its connection, failovers between its instances, and their configurations.</summary>
/// <param name="other">Null if no pair is configured.</param>
/// <param name="nodes">This instance's nodes.</param>
/// <param name="hasAllNodes">False if the report of any node is unavailable.</param>
internal sealed class PairHealthRules(PairReport? other, PairSnapshot view, IReadOnlyList<NodeReport> nodes, bool hasAllNodes)
{
    /// <summary>The other instance returns on standby, so no failback ends a failover from it.</summary>
    private static readonly TimeSpan FailoverShown = TimeSpan.FromMinutes(1);

    /// <summary>Time to change both files. Kubernetes can update the ConfigMaps of two pods this far apart.</summary>
    private static readonly TimeSpan MismatchGracePeriod = TimeSpan.FromSeconds(90);

    private bool CanCompare => hasAllNodes && view is { Nodes: not null, IsConnecting: false };

    /// <summary>True if the inputs to check an incident are missing.</summary>
    public bool CannotCheck(Incident incident) =>
        other is not null && !CanCompare && incident.Code == Conditions.PairMismatch.Code;

    public IEnumerable<HealthFinding> Evaluate(IEnumerable<Incident> incidents, DateTimeOffset now)
    {
        if (other is null || view is { IsStopped: true, WasUnreachable: false }) yield break;
        NodeReport[] takenOver =
            [.. nodes.Where(n => n.Failover is { IsFromPair: true, FailbackAt: null } f && now - f.At < FailoverShown)];
        if (other.Problem is not null && !view.IsConnecting)
        {
            HealthFinding silent = new(Conditions.PairSilent, DescribeSilence(other));
            yield return takenOver is [] ? silent : silent with { GracePeriod = TimeSpan.Zero };
        }
        else if (view.Nodes is not null && !incidents.Any(static i => i.Ended is null && i.Code == Conditions.PairSilent.Code))
        {
            foreach (NodeReport node in takenOver) yield return FailoverOf(node);
        }

        if (FindMismatch(other) is { } mismatch) yield return mismatch;
    }

    /// <summary>Returns the other instance's status, with a summary of which instance drives the clients.</summary>
    /// <param name="host">This instance's host name, which identifies it behind a load balancer.</param>
    public PairReport? BuildReport(string host)
    {
        if (other is null) return null;
        string note = $"This instance ({host}) drives {CountClients(PairDriver.ThisInstance)}";
        if (view.IsStopped)
        {
            return other with { Verdict = null, Note = $"{note}. The other instance was stopped gracefully." };
        }

        if (view.Nodes is not null) note += $", and the other instance drives {CountClients(PairDriver.OtherInstance)}";

        // The other instance's status may still describe this one's absence, or a mismatch that was just fixed.
        bool isOutdated = view.IsConnecting || (other.ReportsMismatch() && CanCompare && FindMismatch(other) is null);
        return other with { Note = note + ".", Verdict = isOutdated ? null : other.Verdict };
    }

    private static HealthFinding FailoverOf(NodeReport node) =>
        new(Conditions.NodeFailover, "The other instance of the HA pair stopped driving the client, and this instance took over.")
        {
            Advice = "Check the status and the log of the other instance.",
            ChainId = node.ChainId,
            Node = node.Name,
            GracePeriod = TimeSpan.Zero,
        };

    private string DescribeSilence(PairReport report)
    {
        string state = view switch
        {
            { StoppedFor: not null, WasUnreachable: false } => "was stopped and has not returned",
            { Nodes: not null } => "does not accept updates",
            _ => "is unreachable",
        };
        return $"The other instance of the HA pair at {report.Address} {state}: {report.Problem}. This instance drives any "
            + "client that stalls. Pauses, rolling restarts and new nodes are not shared.";
    }

    private HealthFinding? FindMismatch(PairReport report)
    {
        if (!CanCompare) return null;
        NodeReport[] remote = [.. view.Nodes!.Values];
        string[] differences = [.. report.ChainDifferences ?? [], .. PairConfigComparer.CompareNodes(nodes, remote)];
        if (differences is []) return null;
        string text = PairReport.DescribeMismatch(differences);
        HealthFinding found = new(Conditions.PairMismatch, text) { GracePeriod = MismatchGracePeriod };

        // The instances may be in different networks, and reach one client by different addresses.
        bool differsInMore = report.ChainDifferences is [_, ..]
            || PairConfigComparer.CompareNodes(nodes, remote, comparesAddresses: false).Any();
        const string Advice = "No action is needed if both addresses lead to the same client.";
        return differsInMore ? found : found with { IsMinor = true, ResolvesWarning = true, Advice = Advice };
    }

    private string CountClients(PairDriver driver) => nodes.Count(n => n.DrivenBy == driver) switch
    {
        0 => "no clients",
        1 => "1 client",
        var count => $"{count} clients",
    };
}
