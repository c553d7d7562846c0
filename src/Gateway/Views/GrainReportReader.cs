using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>
/// Reads grain reports for lists. A grain whose state is unreadable or whose silo is down gets a placeholder report, so that it
/// does not hide the others.
/// </summary>
/// <remarks>A timeout fails a list of peers or ranges, because many timeouts in sequence would take too long.</remarks>
internal sealed class GrainReportReader(
    IGrainFactory grains, NodeStatusCache statusCache, Outages outages, TimeProvider time, ILogger<GrainReportReader> log)
{
    /// <summary>The text of every placeholder.</summary>
    public const string Problem = "Status is unavailable. See the gateway log for the cause.";

    private const int LoggedMax = 1_024;

    /// <summary>
    /// Subjects with a logged failure that have not recovered. Prevents repeated logging, since live events poll twice per
    /// second.
    /// </summary>
    private readonly ConcurrentDictionary<string, bool> _logged = new(StringComparer.Ordinal);

    private readonly LastKnown<string[]> _nodeNames = LastKnown.ForStatus<string[]>(time, outages);
    private readonly ConcurrentDictionary<string, LastKnown<NodeReport?>> _nodes = new(StringComparer.Ordinal);

    public Task<PeerReport> OfPeerAsync(string id) =>
        QueryAsync($"peer {id}", () => grains.GetPeer(id).GetReport(), () => new PeerReport
        {
            PeerId = id,
            Problem = Problem,
        }, peerId: id);

    public Task<RangeReport> OfRangeAsync(ulong chainId, string id) =>
        QueryAsync($"range {id}", () => grains.GetRange(chainId, id).GetReport(), () => new RangeReport
        {
            ChainId = chainId,
            RangeId = id,
            First = 0,
            Last = 0,
            State = RangeState.Unknown,
            StallCode = "Unreadable",
            StallText = Problem,
            TimeLeftUnknown = Problem,
        }, chainId: chainId, rangeId: id);

    /// <summary>The nodes of a chain, or all of them, by name.</summary>
    public async Task<IReadOnlyList<NodeReport>> OfNodesAsync(ulong? chainId) =>
        [.. (await ReadNodesAsync(chainId)).Select(static n => n.Value)];

    /// <summary>Like <see cref="OfNodesAsync"/>, with the age of each report that is only the last known one.</summary>
    public async Task<IReadOnlyList<Reading<NodeReport>>> ReadNodesAsync(ulong? chainId)
    {
        outages.ThrowIfNoSiloResponds();
        Task<RollingRestartReport?> fleet = FindFleetAsync();
        string[] names = (await _nodeNames.ReadAsync(() => grains.GetNodeRegistry().List())).Value;
        foreach (string removed in _nodes.Keys.Except(names)) _nodes.TryRemove(removed, out _);
        NodeReading?[] all = await Task.WhenAll(names.Select(OfNodeAsync));   // null if it was just removed
        ILookup<ulong, NodeReport> current =
            all.Select(static n => n?.Current).OfType<NodeReport>().ToLookup(static n => n.ChainId);
        RollingRestartReport? decisions = await fleet;
        return
        [
            .. from node in all.OfType<NodeReading>()
               where chainId is null || node.Shown.ChainId == chainId
               let shown = node.Shown.ChainId == 0 && node.Current is null
                   ? node.Shown
                   : WithServing(node, current[node.Shown.ChainId], decisions)
               select new Reading<NodeReport>(shown, node.StaleFor),
        ];
    }

    /// <summary>Returns a last known report with its head, but without the values that would make it look current.</summary>
    public static NodeReport AsUnavailable(NodeReport report, DateTimeOffset since) => report with
    {
        RpcPort = RpcPortStatus.Unknown,
        State = NodeState.Starting,
        Text = "Status is unavailable, because the node's silo is not responding. The head is the last known one.",
        Since = since,
        Top = null,
        HeadAt = null,
        LagSeconds = null,
        LateSeconds = null,
        BlocksPerSecond = 0,
    };

    /// <summary>Returns a chain's states, highest first, or none if they are unavailable.</summary>
    public Task<StateReport[]> OfStatesAsync(ulong chainId) =>
        QueryAsync($"states of chain {chainId}", () => grains.GetStateSync(chainId).List(), static () => [], chainId: chainId);

    /// <summary>Adds the serving status to a current report.</summary>
    /// <param name="fleet">The drains that a command has just stored; null to read them.</param>
    public async Task<NodeReport> WithServingAsync(NodeReport node, RollingRestartReport? fleet = null)
    {
        fleet ??= await FindFleetAsync();
        NodeReport current = WithPair(node);
        NodeReading reading = new(node, current);
        NodeReport alone = WithServing(reading, [], fleet);
        bool needsOthers = ServingPolicy.DependsOnOthers(current.ToObservation(fleet), limits: default, alone.PassesByFailOpen);
        if (!needsOthers) return alone;

        // A command that has succeeded must not fail because the other nodes are unavailable.
        IReadOnlyList<NodeReport> others =
            await QueryAsync("nodes", () => OfNodesAsync(node.ChainId), static () => [], catchesTimeout: true);
        return WithServing(reading, others, fleet);
    }

    private static NodeReport WithServing(NodeReading node, IEnumerable<NodeReport> current, RollingRestartReport? fleet)
    {
        ServingVerdict plain = NodeServing.Decide(node.Shown.Name, node.Current, current, fleet);
        bool passesByFailOpen =
            !plain.Passes && NodeServing.Decide(node.Shown.Name, node.Current, current, fleet, failsOpen: true).Passes;
        return node.Shown with { Serving = plain.Status, PassesByFailOpen = passesByFailOpen };
    }

    /// <summary>Returns the report from which the health check decides, so that the status agrees with it.</summary>
    private NodeReport WithPair(NodeReport node) => PairObservation.IsNeeded(node, limits: default)
        ? PairObservation.Combine(node, statusCache.PeekInPair(node)) ?? node
        : node;

    private Task<RollingRestartReport?> FindFleetAsync() => QueryAsync("fleet", statusCache.FindFleetAsync, static () => null);

    private Task<NodeReading?> OfNodeAsync(string name) => QueryAsync(
        $"node {name}", () => ReadNodeAsync(name),
        () => new NodeReading(new NodeReport { Name = name, ChainId = 0, Address = "", Text = Problem }, Current: null),
        node: name, catchesTimeout: true);

    /// <summary>A node whose grain does not respond keeps its last known head, but is not shown as current.</summary>
    private async Task<NodeReading?> ReadNodeAsync(string name)
    {
        LastKnown<NodeReport?> known = _nodes.GetOrAdd(name, _ => LastKnown.ForStatus<NodeReport?>(time, outages));
        (NodeReport? report, TimeSpan? staleFor) = await known.ReadAsync(() => grains.GetNode(name).GetReport());
        if (report is null) return null;
        if (staleFor is not { } age) return new NodeReading(report, await FindCurrentAsync(report));
        NodeReport? polled = (await statusCache.PollAsync(name))?.Value;
        NodeReport shown = AsUnavailable(report, time.GetUtcNow() - age);
        NodeReport? current = polled ?? statusCache.FindExclusion(name)?.Value;
        return new NodeReading(shown with { RpcPort = polled?.RpcPort ?? RpcPortStatus.Unknown }, current, age);
    }

    /// <summary>A grain that has not polled its node yet has only a stored head, which the health check does not use.</summary>
    private async Task<NodeReport?> FindCurrentAsync(NodeReport report)
    {
        if (report.State != NodeState.Starting) return WithPair(report);
        try
        {
            return WithPair((await statusCache.FindAsync(report.Name)).Value ?? report);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    /// <summary>Runs a query. On failure, logs the error once, with the given identifiers, and returns a fallback.</summary>
    public async Task<T> QueryAsync<T>(
        string subject, Func<Task<T>> query, Func<T> fallback,
        string? node = null, ulong? chainId = null, string? peerId = null, string? rangeId = null, bool catchesTimeout = false)
    {
        try
        {
            T report = await query();
            _logged.TryRemove(subject, out _);
            return report;
        }
        catch (Exception e) when (e is not OperationCanceledException && (catchesTimeout || e is not TimeoutException))
        {
            if (_logged.Count >= LoggedMax) _logged.Clear();
            if (_logged.TryAdd(subject, true)) Log.Unreadable(log, subject, node, chainId, peerId, rangeId, e);
            return fallback();
        }
    }

    /// <param name="Shown">The report for display.</param>
    /// <param name="Current">The report from which the serving status is decided; null if there is no recent one.</param>
    /// <param name="StaleFor">Age of <paramref name="Shown"/> if it is the last known report.</param>
    private sealed record NodeReading(NodeReport Shown, NodeReport? Current, TimeSpan? StaleFor = null);
}
