using System.Collections.Concurrent;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Views;

/// <summary>
/// Caches node status for frequent health checks. While a silo is unresponsive or a node's grain moves, another silo polls
/// the node. If none can, the last known status is served briefly, and is then unknown.
/// </summary>
internal sealed class NodeStatusCache(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum time for which an earlier report replaces that of a grain that has not polled its node yet.</summary>
    private static readonly TimeSpan FirstPollTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Maximum age of the other instance's reports. That instance may have failed too.</summary>
    private static readonly TimeSpan PairReportAgeMax = TimeSpan.FromSeconds(5);

    /// <summary>Maximum wait for those reports. In a partition, the call hangs for longer than a load balancer waits.</summary>
    private static readonly TimeSpan PairTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Maximum age of a last known report.</summary>
    private static readonly TimeSpan ReportAgeMax = TimeSpan.FromSeconds(15);

    /// <summary>A rolling restart that gets no heartbeat for this long returns its nodes to service.</summary>
    private static readonly TimeSpan RollingRestartAgeMax = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(400);

    private const int ReaderKeys = 17;

    private readonly Entry<string[]> _names = new(time);
    private readonly Entry<RollingRestartReport> _fleet = new(time);
    private readonly Entry<NodeReport[]?> _pairNodes = new(time, PairTimeout);
    private readonly ConcurrentDictionary<string, NodeEntry> _nodes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Entry<NodeReport?>> _polls = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (NodeReport Report, TimeSpan At)> _excluded = new(StringComparer.Ordinal);
    private volatile PairResponse? _lastOfPair;
    private long _reads;

    /// <summary>Returns the rolling restart and the drains; null if they are unavailable.</summary>
    public async Task<RollingRestartReport?> FindFleetAsync() => (await ReadFleetAsync()).Value;

    /// <inheritdoc cref="FindFleetAsync"/>
    public async Task<Reading<RollingRestartReport?>> ReadFleetAsync()
    {
        try
        {
            (RollingRestartReport fleet, TimeSpan? staleFor) = await _fleet.GetAsync(() => grains.GetFleet().GetReport());
            if (staleFor > RollingRestartAgeMax) fleet = new RollingRestartReport { Drained = fleet.Drained };
            return new Reading<RollingRestartReport?>(fleet, staleFor);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return new Reading<RollingRestartReport?>(null);
        }
    }

    /// <summary>Makes a change to the drains visible to the next request.</summary>
    public void InvalidateFleet() => _fleet.Invalidate();

    public async Task<string[]> ListNamesAsync() => (await _names.GetAsync(() => grains.GetNodeRegistry().List())).Value;

    /// <summary>The node's grain keeps the head, because the other nodes' sidecars may call other gateways.</summary>
    public void ReportSidecarHead(string name, ulong number) => grains.GetNode(name).OnSidecarHead(number).Ignore();

    /// <summary>True if the client's supervisor should restart it. Queries the grain only for a stuck client.</summary>
    public async Task<bool> MustRestartAsync(NodeReport node)
    {
        try
        {
            return node.IsStuck && await grains.GetFleet().MustRestart(node.Name);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return false;
        }
    }

    /// <summary>Returns a node's report, which is null if there is no such node.</summary>
    /// <exception cref="TimeoutException">There is no recent report. See also <see cref="TransientErrors"/>.</exception>
    public async Task<Reading<NodeReport?>> FindAsync(string name)
    {
        if (await FindRecentAsync(name) is not { } recent)
            return FindExclusion(name) ?? throw new TimeoutException("No silo reports the node.");

        // After a mere reorg, the node rejoins the chain by itself, and may be the last one that serves.
        if (recent.Value is { IsOnExcludedBranch: true, IsReorgedOut: false } report)
            _excluded[name] = (report, time.GetElapsedTime(0) - recent.StaleFor.GetValueOrDefault());
        else
            _excluded.TryRemove(name, out _);
        return recent;
    }

    /// <summary>Returns a node's last report if that excludes its branch. Only a newer report ends an exclusion.</summary>
    public Reading<NodeReport?>? FindExclusion(string name) => _excluded.TryGetValue(name, out var last)
        ? new Reading<NodeReport?>(last.Report, time.GetElapsedTime(0) - last.At)
        : null;

    private async Task<Reading<NodeReport?>?> FindRecentAsync(string name)
    {
        Reading<NodeReport?>? own = null;
        try
        {
            own = await FindInGrainAsync(name);
            if (own is { StaleFor: null } current) return current;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // Another silo may still reach the node.
        }

        if (await PollAsync(name) is { } polled && (own is null || polled.StaleFor is null || polled.StaleFor <= own?.StaleFor))
            return polled;
        return own is { } last && last.StaleFor <= ReportAgeMax ? last : null;
    }

    /// <summary>Has any silo poll a node whose grain does not respond. Returns null if there is no recent result.</summary>
    public async Task<Reading<NodeReport?>?> PollAsync(string name)
    {
        if (!NodeGrainKey.IsValidName(name)) return null;
        if (_polls.Count > INodeRegistryGrain.NodesMax) _polls.Clear();
        Entry<NodeReport?> entry = _polls.GetOrAdd(name, static (_, clock) => new Entry<NodeReport?>(clock, PollTimeout), time);
        try
        {
            Reading<NodeReport?> polled = await entry.GetAsync(() => NextReader().Read(name));
            return polled.Value is null || polled.StaleFor > ReportAgeMax ? null : polled;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    /// <summary>Returns a node's report from the other instance of the HA pair; null if there is no recent one.</summary>
    public async Task<NodeReport?> FindInPairAsync(NodeReport node)
    {
        try
        {
            (NodeReport[]? nodes, TimeSpan? staleFor) = await _pairNodes.GetAsync(ReadPairAsync);
            return staleFor > PairReportAgeMax ? null : FindSame(node, nodes);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    /// <summary>Returns the other instance's last report of a node, if it is recent, and starts to refresh it.</summary>
    /// <remarks>The node list must not wait for that report, which comes from the other instance's node list.</remarks>
    public NodeReport? PeekInPair(NodeReport node)
    {
        FindInPairAsync(node).Ignore();
        return _lastOfPair is { } last && time.GetElapsedTime(last.RequestedAt) <= PairReportAgeMax
            ? FindSame(node, last.Nodes)
            : null;
    }

    private static NodeReport? FindSame(NodeReport node, NodeReport[]? nodes) =>
        nodes?.FirstOrDefault(n => n.Name == node.Name && n.ChainId == node.ChainId);

    private async Task<NodeReport[]?> ReadPairAsync()
    {
        long requestedAt = time.GetTimestamp();
        NodeReport[]? nodes = await grains.GetGrain<IPairReaderGrain>(0).GetNodes();
        _lastOfPair = new PairResponse(nodes, requestedAt);
        return nodes;
    }

    /// <summary>Orleans sends all calls for one key through the same silo, which may be the one that hangs.</summary>
    private INodeReaderGrain NextReader() => grains.GetGrain<INodeReaderGrain>(Interlocked.Increment(ref _reads) % ReaderKeys);

    private async Task<Reading<NodeReport?>> FindInGrainAsync(string name)
    {
        if (!_nodes.TryGetValue(name, out NodeEntry? entry))
        {
            // Query only registered names, to avoid activating grains for arbitrary input.
            string[] names = await ListNamesAsync();
            if (!names.Contains(name)) return new Reading<NodeReport?>(null);
            foreach (string removed in _nodes.Keys.Except(names)) _nodes.TryRemove(removed, out _);
            foreach (string removed in _excluded.Keys.Except(names)) _excluded.TryRemove(removed, out _);
            entry = _nodes.GetOrAdd(name, static (_, clock) => new NodeEntry(clock), time);
        }

        Reading<NodeReport?> reading = await entry.GetAsync(() => grains.GetNode(name).GetReport());
        if (reading.Value is null) _nodes.TryRemove(name, out _);
        return reading;
    }

    private sealed record PairResponse(NodeReport[]? Nodes, long RequestedAt);

    /// <summary>Calls a grain at most once per second.</summary>
    /// <param name="timeout">Maximum wait for every call, including the first; null for the defaults.</param>
    private sealed class Entry<T>(TimeProvider time, TimeSpan? timeout = null)
    {
        private readonly LastKnown<T> _last = timeout is { } wait ? new(time, wait, wait) : LastKnown.ForHealthCheck<T>(time);
        private volatile AsyncCache<Reading<T>> _cache = new(time);

        public Task<Reading<T>> GetAsync(Func<Task<T>> call) => _cache.GetAsync(() => _last.ReadAsync(call));

        public void Invalidate() => _cache = new AsyncCache<Reading<T>>(time);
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
