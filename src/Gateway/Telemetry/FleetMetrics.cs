using System.Diagnostics.Metrics;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Telemetry;

/// <summary>
/// Node and health metrics of the <c>OpSync.Gateway</c> meter. Nodes are labeled with their configured names, and a removed
/// node's series end.
/// </summary>
internal sealed class FleetMetrics : IDisposable
{
    /// <summary>Instruments with a series for each node.</summary>
    public const string NodePrefix = "opsync.node.";

    /// <summary>The instrument on which the Prometheus rules for incidents are based.</summary>
    public const string IncidentsName = "opsync.incidents";

    private readonly Meter _meter = new("OpSync.Gateway");
    private readonly GatewayChains _chains;
    private readonly GrainReportReader _reports;
    private readonly HealthSummaryCache _healthCache;
    private volatile IReadOnlyList<NodeReport> _nodes = [];
    private volatile HealthSummary? _health;

    public FleetMetrics(GatewayChains chains, GrainReportReader reports, HealthSummaryCache healthCache)
    {
        _chains = chains;
        _reports = reports;
        _healthCache = healthCache;
        Node("lag", "s", "Age of the node's head block.", static n => n.LagSeconds);
        Node("behind", "{block}", "Blocks between the node's head and the latest known block.", static n => n.Behind);
        Node("head.unsafe", "{block}", "Height of the node's latest block.", static n => n.Head?.Number);
        Node("head.safe", "{block}", "Height of the node's safe block.", static n => n.Safe?.Number);
        Node("head.finalized", "{block}", "Height of the node's finalized block.", static n => n.Finalized?.Number);
        Node("block.duration", "s", "The client's recent execution time per block.", static n => n.BlockSeconds);
        Node(
            "state", null,
            "0 starting, 1 syncing, 2 at the tip, 3 ahead, 4 waiting, 5 unreachable, 6 refusing, 7 stopped, 8 paused, 9 standby.",
            static n => (int)n.State);
        Node(
            "at_tip", null, "1 if the node is at the tip, whether OpSync or its own op-node drives it, otherwise 0.",
            static n => n.IsAtTip ? 1 : 0);
        Node("serving", null, "1 if the replica passes its health check with the default limits, otherwise 0.", MeasureServing);
        _meter.CreateObservableCounter(
            NodePrefix + "failovers", () => _nodes.Select(n => Of(n, n.Failover?.Count ?? 0)),
            "{failover}", "Times that OpSync took over from the client's other driver.");
        _meter.CreateObservableCounter(
            NodePrefix + "failbacks",
            () => _nodes.Select(n => Of(n, n.Failover switch
            {
                null => 0,
                { FailbackAt: null } ongoing => ongoing.Count - 1,
                { } ended => ended.Count,
            })),
            "{failback}", "Times that OpSync returned to standby because the client's other driver was back.");
        _meter.CreateObservableCounter(
            NodePrefix + "calls.failed", () => _nodes.Select(n => Of(n, n.FailedCalls)),
            "{call}", "Calls to the node that got no response or an HTTP error.");
        _meter.CreateObservableCounter(
            NodePrefix + "forkchoice.violations", () => _nodes.Select(n => Of(n, n.ForkchoiceViolations)),
            "{violation}", "Inconsistent forkchoice hashes that OpSync withheld from the client. Each is a bug in OpSync.");
        _meter.CreateObservableGauge(
            "opsync.chain.nodes",
            () => _nodes.CountBy(static n => (n.ChainId, n.State)).Select(n => new Measurement<int>(
                n.Value, LabelsOf(n.Key.ChainId, "state", EnumText<NodeState>.Of(n.Key.State)))),
            "{node}", "Number of nodes, by state.");
        _meter.CreateObservableGauge(
            "opsync.ok",
            () => _health is { } health ? [new Measurement<int>(Convert.ToInt32(health.Ok))] : Array.Empty<Measurement<int>>(),
            null, "1 if no warning or critical incident is open, otherwise 0.");
        _meter.CreateObservableGauge(
            "opsync.verdict",
            () => _health is { } health ? [new Measurement<int>((int)health.State)]
                : Array.Empty<Measurement<int>>(),
            null, "Health status: 0 healthy, 1 catching up, 2 unhealthy.");
        _meter.CreateObservableGauge(
            "opsync.troubles",
            () => (_health?.Troubles ?? []).CountBy(static t => (t.Level, t.Code)).Select(static t => new Measurement<int>(
                t.Value, new("level", EnumText<Severity>.Of(t.Key.Level)), new("code", t.Key.Code))),
            "{trouble}", "Open incidents, by severity (level) and code.");
        _meter.CreateObservableGauge<int>(
            IncidentsName, MeasureIncidents, "{incident}", "Open incidents, by code, severity, chain and node.");
    }

    /// <summary>Refreshes the values for subsequent measurements.</summary>
    public async Task RefreshAsync()
    {
        _nodes = await _reports.OfNodesAsync(null);
        _health = await _healthCache.FindAsync();
    }

    public void Dispose() => _meter.Dispose();

    /// <summary>Returns null for a node that is no replica, or whose status is unknown.</summary>
    private double? MeasureServing(NodeReport node)
    {
        if (node.Serving is null or ServingStatus.Unknown || !node.IsReplicaIn(_nodes)) return null;
        return node.Serving == ServingStatus.Serving ? 1 : 0;
    }

    private IEnumerable<Measurement<int>> MeasureIncidents()
    {
        // The health status is cached, so it may still list a node that was just removed.
        HashSet<string> names = [.. _nodes.Select(static n => n.Name)];
        IEnumerable<Incident> open = (_health?.Troubles ?? []).Where(i => i.Node is null || names.Contains(i.Node));
        foreach (var (key, count) in open.CountBy(static i => (i.Code, i.Level, i.ChainId, i.Node)))
        {
            List<KeyValuePair<string, object?>> labels =
                [new("code", key.Code), new("severity", EnumText<Severity>.Of(key.Level))];
            if (key.ChainId is { } id) labels.AddRange(ChainLabels.Of(id, _chains.Find(id)?.Name ?? $"{id}"));
            if (key.Node is { } node) labels.Add(new("node", node));
            yield return new Measurement<int>(count, labels);
        }
    }

    /// <summary>Creates a gauge with a series for each node whose value is known.</summary>
    private void Node(string name, string? unit, string description, Func<NodeReport, double?> value) =>
        _meter.CreateObservableGauge(
            NodePrefix + name,
            () => from node in _nodes
                  let known = value(node)
                  where known is not null
                  select Of(node, known.Value),
            unit, description);

    private Measurement<T> Of<T>(NodeReport node, T value)
        where T : struct => new(value, LabelsOf(node.ChainId, "node", node.Name));

    private KeyValuePair<string, object?>[] LabelsOf(ulong chain, string label, string value) =>
        ChainLabels.Of(chain, _chains.Find(chain)?.Name ?? $"{chain}", label, value);
}
