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

    private readonly Meter _meter = new("OpSync.Gateway");
    private readonly GatewayChains _chains;
    private readonly GrainReportReader _reports;
    private readonly HealthSummaryCache _healthCache;
    private volatile IReadOnlyList<NodeReport> _nodes = [];
    private volatile HealthSummary? _health;

    public FleetMetrics(GatewayChains chains, GrainReportReader reports, HealthSummaryCache healthCache)
    {
        (_chains, _reports, _healthCache) = (chains, reports, healthCache);
        Node("lag", "s", "Age of the node's newest block.", static n => n.LagSeconds);
        Node("behind", "{block}", "Blocks between the node's newest one and the newest one known.", static n => n.Behind);
        Node("block.duration", "s", "Time that the client takes to execute a block, lately.", static n => n.BlockSeconds);
        Node(
            "state", null,
            "0 starting, 1 syncing, 2 at the tip, 3 ahead, 4 waiting, 5 unreachable, 6 refusing, 7 stopped, 8 paused, 9 standby.",
            static n => (int)n.State);
        _meter.CreateObservableCounter(
            NodePrefix + "calls.failed", () => _nodes.Select(n => Of(n, n.FailedCalls)),
            "{call}", "Calls that the node did not answer.");
        _meter.CreateObservableGauge(
            "opsync.chain.nodes",
            () => _nodes.CountBy(static n => (n.ChainId, n.State)).Select(n => new Measurement<int>(
                n.Value, LabelsOf(n.Key.ChainId, "state", EnumText<NodeState>.Of(n.Key.State)))),
            "{node}", "Nodes that are kept at the tip, by state.");
        _meter.CreateObservableGauge(
            "opsync.ok",
            () => _health is { } health ? [new Measurement<int>(health.Ok ? 1 : 0)] : Array.Empty<Measurement<int>>(),
            null, "1 while nothing is wrong, else 0.");
        _meter.CreateObservableGauge(
            "opsync.verdict",
            () => _health is { } health ? [new Measurement<int>((int)health.State)]
                : Array.Empty<Measurement<int>>(),
            null, "0 all is well, 1 it catches up, 2 something is not well.");
        _meter.CreateObservableGauge(
            "opsync.troubles",
            () => (_health?.Troubles ?? []).CountBy(static t => (t.Level, t.Code)).Select(static t => new Measurement<int>(
                t.Value, new("level", EnumText<Severity>.Of(t.Key.Level)), new("code", t.Key.Code))),
            "{trouble}", "What is not well, by level and code.");
    }

    /// <summary>Refreshes the values for subsequent measurements.</summary>
    public async Task RefreshAsync()
    {
        _nodes = await _reports.OfNodesAsync(null);
        _health = await _healthCache.FindAsync();
    }

    public void Dispose() => _meter.Dispose();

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
