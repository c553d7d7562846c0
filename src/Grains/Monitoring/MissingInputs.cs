using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Determines which incidents an evaluation cannot check, because a report is unavailable.</summary>
/// <param name="fleet">All nodes; null if the node registry is unavailable.</param>
/// <param name="uptime">Time since the health monitor was activated.</param>
internal sealed class MissingInputs(ChainSnapshot[] chains, (string Name, NodeReport? Report)[]? fleet, TimeSpan uptime)
{
    /// <summary>Each process reports its certificates at this interval.</summary>
    private static readonly TimeSpan CertificateReportInterval = TimeSpan.FromMinutes(1);

    public bool Affect(Incident incident)
    {
        ChainSnapshot? chain = Array.Find(chains, c => c.Spec.ChainId == incident.ChainId);
        Condition? condition = Conditions.Find(incident.Code);
        if (incident.Node is { } node)
        {
            return fleet?.Any(n => n.Name == node && n.Report is null) != false
                || condition == Conditions.NodeBehind && chain is { Heads: null };
        }

        if (condition == Conditions.CertificateEnds) return uptime < CertificateReportInterval;
        if (condition == Conditions.ForkUnknown || condition == Conditions.ForkTimeMismatch)
            return fleet?.Any(static n => n.Report is null) != false;
        return chain is { IsComplete: false };
    }
}
