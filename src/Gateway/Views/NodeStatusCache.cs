using System.Collections.Concurrent;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>
/// Caches node status for frequent health checks. While a silo is unresponsive or a node's grain moves, serves the last known
/// status, so that a fault of OpSync does not make healthy nodes appear to be down.
/// </summary>
internal sealed class NodeStatusCache(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum time for which an earlier report replaces that of a grain that has not polled its node yet.</summary>
    private static readonly TimeSpan FirstPollTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Maximum age of the other instance's reports. That instance may have failed too.</summary>
    private static readonly TimeSpan PairReportAgeMax = TimeSpan.FromSeconds(5);

    private readonly Entry<string[]> _names = new(time);
    private readonly Entry<RollingRestartReport> _rollingRestart = new(time);
    private readonly Entry<NodeReport[]?> _pairNodes = new(time);
    private readonly ConcurrentDictionary<string, NodeEntry> _nodes = new(StringComparer.Ordinal);

    /// <summary>True while a node is out of service for a rolling restart. False if the status is unavailable.</summary>
    public async Task<bool> IsRestartingAsync(string name)
    {
        try
        {
            return (await _rollingRestart.GetAsync(() => grains.GetFleet().GetReport())).Value.IsOut(name);
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return false;
        }
    }

    /// <summary>True if the client's supervisor should restart it. Queries the grain only for a stuck client.</summary>
    public async Task<bool> MustRestartAsync(NodeReport node)
    {
        try
        {
            return node.IsStuck && await grains.GetFleet().MustRestart(node.Name);
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return false;
        }
    }

    /// <summary>Returns a node's report, which is null if there is no such node. Fails if none was ever received.</summary>
    public async Task<Reading<NodeReport?>> FindAsync(string name)
    {
        if (!_nodes.TryGetValue(name, out NodeEntry? entry))
        {
            // Query only registered names, to avoid activating grains for arbitrary input.
            string[] names = (await _names.GetAsync(() => grains.GetNodeRegistry().List())).Value;
            if (!names.Contains(name)) return new Reading<NodeReport?>(null);
            foreach (string removed in _nodes.Keys.Except(names)) _nodes.TryRemove(removed, out _);
            entry = _nodes.GetOrAdd(name, static (_, clock) => new NodeEntry(clock), time);
        }

        Reading<NodeReport?> reading = await entry.GetAsync(() => grains.GetNode(name).GetReport());
        if (reading.Value is null) _nodes.TryRemove(name, out _);
        return reading;
    }

    /// <summary>Returns a node's report from the other instance of the HA pair; null if there is no recent one.</summary>
    public async Task<NodeReport?> FindInPairAsync(NodeReport node)
    {
        try
        {
            (NodeReport[]? nodes, TimeSpan? staleFor) =
                await _pairNodes.GetAsync(() => grains.GetGrain<IPairReaderGrain>(0).GetNodes());
            return staleFor > PairReportAgeMax
                ? null : nodes?.FirstOrDefault(n => n.Name == node.Name && n.ChainId == node.ChainId);
        }
        catch (Exception e) when (UnavailableErrors.Is(e) || e is ArgumentException)
        {
            return null;   // older silos do not have this grain
        }
    }

    /// <summary>Calls a grain at most once per second.</summary>
    private sealed class Entry<T>(TimeProvider time)
    {
        private readonly AsyncCache<Reading<T>> _cache = new(time);
        private readonly LastKnown<T> _last = LastKnown.ForHealthCheck<T>(time);

        public Task<Reading<T>> GetAsync(Func<Task<T>> call) => _cache.GetAsync(() => _last.ReadAsync(call));
    }

    /// <summary>Until its first poll, a new activation reports the persisted head, which can be a minute old.</summary>
    private sealed class NodeEntry(TimeProvider time)
    {
        private readonly Entry<NodeReport?> _entry = new(time);
        private readonly Lock _lock = new();
        private (NodeReport Report, TimeSpan At)? _live;
        private TimeSpan? _startingSince;

        public async Task<Reading<NodeReport?>> GetAsync(Func<Task<NodeReport?>> call)
        {
            Reading<NodeReport?> reading = await _entry.GetAsync(call);
            if (reading.Value is not { } report) return reading;
            TimeSpan now = time.GetElapsedTime(0);
            TimeSpan readAt = now - reading.StaleFor.GetValueOrDefault();
            lock (_lock)
            {
                if (report.State != NodeState.Starting)
                {
                    _live = (report, readAt);
                    _startingSince = null;
                    return reading;
                }

                _startingSince ??= readAt;
                return _live is { } live && live.Report.Address == report.Address && readAt - _startingSince < FirstPollTimeout
                    ? new Reading<NodeReport?>(live.Report, now - live.At)
                    : reading;
            }
        }
    }
}
