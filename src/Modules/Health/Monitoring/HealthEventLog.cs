using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Logs incidents and node events. Each line concerns one node, so a search by node finds all of them.</summary>
/// <param name="startedAt">A previous process has logged the failovers before this time.</param>
internal sealed class HealthEventLog(ILogger log, DateTimeOffset startedAt)
{
    /// <summary>A node that is missing more blocks than this is logged again when it returns to the tip.</summary>
    private const ulong FarBehind = 100;

    private readonly HashSet<string> _atTip = [];
    private readonly Dictionary<string, FailoverReport> _failovers = [];

    /// <summary>Logs that an incident opened or resolved. Notices are not logged.</summary>
    public void LogIncident(Incident i)
    {
        if (i.Level == Severity.Notice) return;
        if (i.Ended is { } ended)
        {
            TimeSpan duration = TimeSpan.FromSeconds((long)(ended - i.Began).TotalSeconds);
            Log.IncidentResolved(log, SubjectOf(i), i.Code, duration, i.Node, i.ChainId, i.Peer);
        }
        else
        {
            Log.IncidentOpened(log, SubjectOf(i), i.Code, SeverityOf(i), i.Text, i.Advice ?? "", i.Node, i.ChainId, i.Peer);
        }
    }

    public void LogSeverityChange(Incident i) =>
        Log.IncidentSeverityChanged(log, SubjectOf(i), i.Code, SeverityOf(i), i.Text, i.Node, i.ChainId, i.Peer);

    /// <summary>Logs each failover and failback, and the arrival at the tip of a node that is new or was far behind.</summary>
    /// <param name="names">All nodes, including those whose status is unavailable.</param>
    public void LogNodeChanges(IEnumerable<NodeReport> nodes, IEnumerable<string> names)
    {
        foreach (NodeReport node in nodes)
        {
            if (node.Missing > FarBehind) _atTip.Remove(node.Name);
            else if (node is { State: NodeState.AtTip, Head: { } head } && _atTip.Add(node.Name))
                Log.AtTip(log, node.Name, head.Number);
            if (node.Failover is not { } failover) continue;

            // Compare counts instead of times, which shift with clock adjustments.
            FailoverReport? logged = _failovers.GetValueOrDefault(node.Name);
            bool isNew = (logged?.Count, logged?.Block) != (failover.Count, failover.Block);
            string driver = failover.IsFromPair == true ? "the other instance" : failover.Driver ?? UnnamedDriverOf(node);
            bool isRestored = logged is null && failover.At < startedAt;
            if (isNew && !isRestored) Log.Failover(log, node.Name, node.ChainId, driver, failover.Block);
            if (failover.FailbackBlock is { } block && (isNew || logged!.FailbackBlock is null))
                Log.Failback(log, node.Name, node.ChainId, driver, block);
            _failovers[node.Name] = failover;
        }

        HashSet<string> all = [.. names];
        _atTip.IntersectWith(all);
        foreach (string removed in _failovers.Keys.Except(all).ToArray()) _failovers.Remove(removed);
    }

    private static string SeverityOf(Incident incident) => EnumText<Severity>.Of(incident.Level);

    private static string UnnamedDriverOf(NodeReport node) =>
        node is { DrivenBy: not null, Failover.IsFromPair: null } ? "op-node or the other instance" : "op-node";

    private static string SubjectOf(Incident incident) => incident switch
    {
        { Node: { } node } => $"node {node}",
        { ChainId: { } id } => $"chain {id}",
        _ => "the service",
    };
}
