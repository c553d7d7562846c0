using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Views;

/// <summary>Limits the health status to one chain: its problems, those of its nodes, and those of the whole instance.</summary>
internal static class ChainHealthFilter
{
    /// <param name="open">All open incidents. The health status may list only some of them.</param>
    /// <param name="nodes">The nodes of all chains.</param>
    public static HealthSummary Apply(
        HealthSummary health, IEnumerable<Incident> open, ChainJson chain, IReadOnlyList<NodeReport> nodes)
    {
        // A node whose chain is unknown may belong to this one.
        HashSet<string> ofOtherChains =
            [.. nodes.Where(n => n.ChainId != 0 && n.ChainId != chain.ChainId).Select(static n => n.Name)];
        Incident[] problems = [.. open.Where(Affects).OrderByDescending(static i => i.Level)];
        bool isCurrent = chain.State is "live" or "off"
            && nodes.All(n => n.ChainId != chain.ChainId || n.IsAtTip || n.State == NodeState.Paused);
        return health with
        {
            Count = Incidents.GroupByCause(problems.Where(static i => i.Level > Severity.Notice)).Count(),
            Troubles = [.. problems.Take(HealthSummary.ProblemsMax)],
            Delay = isCurrent ? null : health.Delay,
            Observed = health.Observed?.Where(o => o.ChainId == chain.ChainId).ToArray() is [_, ..] observed ? observed : null,
        };

        bool Affects(Incident incident) => incident switch
        {
            { ChainId: { } id } => id == chain.ChainId,
            { Node: { } node } => !ofOtherChains.Contains(node),
            _ => incident.Code != Conditions.ChainNotLoaded.Code,
        };
    }
}
