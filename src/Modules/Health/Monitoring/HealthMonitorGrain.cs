using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Notifications;
using OpSync.Modules.Health.Rules;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Polls every chain and node and evaluates the health rules. Once active, it works without the store.</summary>
[GrainType("watch")]
internal sealed class HealthMonitorGrain(
    [PersistentState("watch", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, IIncidentNotifier notifier, TimeProvider time, ILogger<HealthMonitorGrain> log,
    IClusterStatus? clusterStatus = null, PairView? pairView = null, IHeadSourcePoller? sources = null,
    WriteFailureTracker? writeFailures = null)
    : GrainWithDocument<HealthMonitorDocument>(state, new FencingEpoch(time)), IHealthMonitorGrain
{
    /// <summary>Writes per evaluation that test the store after a failure. Regular ones can be too rare for that.</summary>
    private const int ProbeWrites = 4;

    /// <summary>Maximum number of a chain's streams that are checked.</summary>
    private const int StreamsMax = 4_096;

    /// <summary>How long an evaluation result is cached for all callers.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(1);

    /// <summary>Timeout for each grain call.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Timeout while the database or a silo is known to be down, so that the status reports that promptly.</summary>
    private static readonly TimeSpan ImpairedResponseTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Time for a restarted instance of an HA pair to reach the tip, where its clients already are.</summary>
    private static readonly TimeSpan RejoinTime = TimeSpan.FromSeconds(15);

    /// <summary>Orleans logs each failed write, so an unchanged document is not retried on every evaluation.</summary>
    private static readonly TimeSpan WriteRetryInterval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<ulong, (BlockId Stored, long At)> _stored = [];
    private readonly Dictionary<ulong, Task<StreamReport[]>> _streamLists = [];   // by chain
    private readonly HealthEventLog _events = new(log, time.GetUtcNow());
    private readonly HeartbeatSchedule _heartbeat = new();
    private readonly UndefinedNodeCleaner _undefinedNodes = new(time);
    private readonly GatewayTracker _gateways = new();
    private readonly PendingCalls _calls = new();
    private readonly long _activatedAt = time.GetTimestamp();
    private IncidentTracker _tracker = null!;   // these are set on activation, once the document is loaded
    private HealthRuleSet _rules = null!;
    private PairAlertDeduplicator _deduplicator = null!;
    private WriteInterruptionLog? _interruptions;
    private HealthSummary _health = new();
    private long? _evaluatedAt;
    private ClusterSnapshot _cluster = new();
    private ClusterSnapshot _evaluatedCluster = new();
    private ClusterSnapshot _callsCluster = new();   // at the start of the previous evaluation
    private Task _writing = Task.CompletedTask;
    private long _writeStartedAt;

    /// <summary>A new activation would lose the latest observations, and so delay incidents.</summary>
    protected override bool SurvivesLostResponses => true;

    private TimeSpan CallTimeout => _cluster.IsImpaired ? ImpairedResponseTimeout : ResponseTimeout;

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (Document.MaskSecrets()) await TryAsync(WriteAsync());
        _tracker = new IncidentTracker(Document);
        _rules = new HealthRuleSet(Document, sources);
        _interruptions = writeFailures is null ? null : new WriteInterruptionLog(Document, writeFailures, time);
        _deduplicator = new PairAlertDeduplicator(
            Document.Incidents.Where(i => i.Ended is null && Document.Held.Contains(i.Id)), time.GetElapsedTime(0));
    }

    public async Task<HealthSummary> Evaluate()
    {
        _cluster = clusterStatus?.GetSnapshot() ?? _cluster;
        bool isRecent = _evaluatedAt is { } at && time.GetElapsedTime(at) < AgeMax;
        if (isRecent && _cluster.HasSameStates(_evaluatedCluster)) return _health with { Silos = _cluster.Silos };

        // A call may have been lost with a silo or a connection, which Orleans notices only at its response timeout.
        if (!_cluster.HasSameStates(_callsCluster)) _calls.Clear();
        _callsCluster = _cluster;

        // Call concurrently, so that timeouts do not add up.
        string[] alertedKeys = notifier.HasReceivers ? _deduplicator.GetAlertedKeys(Document.Incidents) : [];
        Task<RollingRestartReport?> restart = TryCallAsync("fleet", () => GrainFactory.GetFleet().GetReport());
        Task<PairReport?> pair =
            TryCallAsync("pair", () => GrainFactory.GetPair().ExchangeStatus(_health.Text, alertedKeys));
        Task<ChainSnapshot[]> snapshots = Task.WhenAll(stores.ChainIds.Select(GetSnapshotAsync));
        (string Name, NodeReport? Report)[]? fleet = await GetNodeReportsAsync();
        NodeReport[] nodes = [.. (fleet ?? []).Select(static n => n.Report).OfType<NodeReport>()];
        ChainSnapshot[] chains =
            [.. (await snapshots).Select(c => c with { Nodes = [.. nodes.Where(n => n.ChainId == c.Spec.ChainId)] })];
        RollingRestartReport? rollingRestart = await restart;
        PairReport? other = await pair;
        _evaluatedCluster = _cluster;
        DateTimeOffset now = time.GetUtcNow();
        GatewayReport[]? gateways = _gateways.List(time.GetElapsedTime(0));
        ClusterSnapshot cluster = _cluster with { Gateways = gateways?.Length ?? 0 };
        HealthInputs inputs = new(
            Document, cluster, [.. stores.ChainIds], chains, nodes, fleet, rollingRestart, other,
            pairView?.GetSnapshot() ?? default, _tracker.Summary.Troubles, now, time.GetElapsedTime(0),
            time.GetElapsedTime(_activatedAt));
        HashSet<long> wereOpen = [.. Document.Incidents.Where(static i => i.Ended is null).Select(static i => i.Id)];
        List<Incident> update = _tracker.Update(
            _rules.Evaluate(inputs), now, inputs.Clock, inputs.CannotCheck, fleet?.Select(static n => n.Name).ToHashSet());
        update.AddRange(_tracker.RecordOutages(cluster.PastOutages, now));
        bool isRejoining = other is not null && inputs.Uptime < RejoinTime;
        _health = _tracker.Summary with
        {
            Delay = CatchUpEstimator.Describe(chains, _tracker.Pending, isRejoining),
            Pair = inputs.Pair.BuildReport(Environment.MachineName),
            Silos = _cluster.Silos,
            Gateways = gateways,
            Observed = ObservationSummarizer.Summarize(nodes, _tracker.List(now), now),
        };
        await NotifyAsync(update, wereOpen, other);
        SendHeartbeatIfDue(chains, fleet);
        if (fleet is not null) _events.LogNodeChanges(nodes, fleet.Select(static n => n.Name));
        await Task.WhenAll(chains.Select(RecordHistoryAsync));
        _evaluatedAt = time.GetTimestamp();
        return _health;
    }

    public Task ReportCertificates(ExpiringCertificate[] certificates)
    {
        _rules.Certificates.Record(certificates, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task ReportConfiguration(ConfigReloadStatus update)
    {
        _rules.Configuration.Record(update, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task ReportProbes(ProbeReport report)
    {
        _rules.Probes.Record(report, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task ReportGateway(GatewayReport report)
    {
        _gateways.Record(report, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task ReportDnsRemoval(string node, ulong chainId)
    {
        _rules.Probes.RecordRemoval(new RemovedDnsNode(node, chainId));
        return Task.CompletedTask;
    }

    public Task<Incident[]> GetIncidents() => Task.FromResult(_tracker.List(time.GetUtcNow()));

    private void SendHeartbeatIfDue(ChainSnapshot[] chains, (string Name, NodeReport? Report)[]? fleet)
    {
        if (Epoch.IsLost || fleet is null) return;
        bool hasNodeReports = fleet.Length == 0 || fleet.Any(static n => n.Report is not null);
        if (hasNodeReports && _heartbeat.IsDue(chains, time.GetElapsedTime(0))) notifier.SendHeartbeat();
    }

    /// <summary>Persists and logs the changes of an evaluation, and publishes the resulting state to the receivers.</summary>
    private async Task NotifyAsync(List<Incident> changed, HashSet<long> wereOpen, PairReport? other)
    {
        ILookup<bool, Incident> isNewSeverity = changed.ToLookup(i => i.Ended is null && wereOpen.Contains(i.Id));
        List<Incident> due = _deduplicator.Filter([.. isNewSeverity[false]], other, time.GetElapsedTime(0));
        long[] held = _deduplicator.Suppressed;
        if (!held.SequenceEqual(Document.Held)) Document.MarkChanged();
        Document.Held = held;
        Document.Undelivered = [.. Document.Undelivered, .. due.Where(static i => i.Ended is not null).Select(static i => i.Id)];
        await PersistAsync();

        // Notify even if the write fails or hangs, since the store may be the problem, but never from a replaced activation.
        if (Epoch.IsLost) return;
        foreach (Incident incident in due) _events.LogIncident(incident);
        foreach (Incident incident in isNewSeverity[true].Where(i => !held.Contains(i.Id))) _events.LogSeverityChange(incident);
        HashSet<long> withheld = [.. held, .. _tracker.Unconfirmed];
        int accepted = CountAccepted();
        IReadOnlySet<long> pending = notifier.Publish(
            [.. Document.Incidents.Where(i => i.Ended is null ? !withheld.Contains(i.Id) : Document.Undelivered.Contains(i.Id))],
            _health, Document.Accepted);
        if (Document.Undelivered.All(pending.Contains) && CountAccepted() == accepted) return;
        Document.Undelivered = [.. Document.Undelivered.Where(pending.Contains)];
        Document.MarkChanged();
        await PersistAsync();

        int CountAccepted() => Document.Accepted.Sum(static a => 1 + a.Value.Length);
    }

    /// <summary>Writes changes with a bounded wait. A later evaluation writes those that could not be written.</summary>
    private async Task PersistAsync()
    {
        if (_cluster.IsDatabaseDown || !_writing.IsCompleted) return;
        _interruptions?.Record();
        bool isRetryDue = HasFailedWrite && time.GetElapsedTime(_writeStartedAt) >= WriteRetryInterval;
        bool needsProbes = writeFailures?.NeedsProbes(time.GetElapsedTime(0)) == true;
        if (!Document.TakeChanges() && !isRetryDue && !needsProbes) return;
        _writeStartedAt = time.GetTimestamp();
        _writing = TryAsync(needsProbes ? ProbeStoreAsync() : WriteAsync());
        await TryAsync(_writing.WaitAsync(CallTimeout, time));
    }

    private async Task ProbeStoreAsync()
    {
        for (int i = 0; i < ProbeWrites; i++) await WriteAsync();
    }

    /// <summary>Returns all nodes with their reports; null if the node registry is unavailable.</summary>
    private async Task<(string Name, NodeReport? Report)[]?> GetNodeReportsAsync()
    {
        if (await TryCallAsync("nodes", () => GrainFactory.GetNodeRegistry().List()) is not { } names) return null;
        NodeReport?[] nodes = await Task.WhenAll(names.Select(n => TryCallAsync(n, () => GrainFactory.GetNode(n).GetReport())));
        _undefinedNodes.OnPolled(names.Where((_, index) => nodes[index] is null), GrainFactory);
        return [.. names.Zip(nodes)];
    }

    private async Task<ChainSnapshot> GetSnapshotAsync(ulong id)
    {
        // Without the database, a chain's grains hang or report only consequences of the outage.
        if (_cluster.IsDatabaseDown) return new ChainSnapshot(stores.SpecOf(id)!) { IsComplete = false };
        Task<HeadsReport?> heads = TryCallAsync(id, () => GrainFactory.GetHeads(id).GetReport());
        Task<StoreReport?> store = TryCallAsync(id, () => GrainFactory.GetPruner(id).Reconcile());
        Task<StateReport[]?> states = TryCallAsync(id, () => GrainFactory.GetStateSync(id).List());
        ChainReport? chain = await TryCallAsync(id, () => GrainFactory.GetChain(id).GetReport());
        Task<RangeReport?[]> chunks = Task.WhenAll((chain?.AwaitedChunkIds ?? []).Select(r => TryGetRangeAsync(id, r)));
        RangeReport?[] open = await Task.WhenAll((chain?.OpenRangeIds ?? []).Select(r => TryGetRangeAsync(id, r)));
        return new ChainSnapshot(stores.SpecOf(id)!)
        {
            Chain = chain,
            Heads = await heads,
            Store = await store,
            IsStoreUnreadable = await store is null,
            States = await states ?? [],
            IsComplete = chain is not null && await heads is not null && await store is not null && await states is not null
                && open.All(static r => r is not null),
            AwaitedChunks = [.. (await chunks).OfType<RangeReport>()],
            Streams = chain is null ? null : await PollStreamsAsync(chain),
            Ranges = [.. open.OfType<RangeReport>()],
        };
    }

    /// <summary>Requests a chain's streams, and returns those of the previous request; null if it has no result.</summary>
    /// <remarks>A new registry needs seconds for its first list, which must not delay the status and the metrics.</remarks>
    private async Task<StreamReport[]?> PollStreamsAsync(ChainReport chain)
    {
        if (_streamLists.GetValueOrDefault(chain.ChainId) is { IsCompleted: false }) return null;
        _streamLists.Remove(chain.ChainId, out Task<StreamReport[]>? previous);
        if (chain.OpenStreams == 0) return [];
        Task<StreamReport[]> next = GrainFactory.GetStreamRegistry().List(new StreamListQuery(chain.ChainId, null, StreamsMax));
        next.Ignore();
        _streamLists[chain.ChainId] = next;
        return previous is { IsCompletedSuccessfully: true } ? await previous : null;
    }

    private Task<RangeReport?> TryGetRangeAsync(ulong chain, string id) =>
        TryCallAsync((chain, id), () => GrainFactory.GetRange(chain, id).GetReport());

    /// <summary>Records the chain's current metrics in its history.</summary>
    private async Task RecordHistoryAsync(ChainSnapshot snapshot)
    {
        if (snapshot is not { Chain: { } chain, Heads: { } heads }) return;
        ulong id = snapshot.Spec.ChainId;
        double perSecond = snapshot.Ranges.Sum(static r => r.BlocksPerSecond) + chain.StreamBlocksPerSecond;
        long at = time.GetTimestamp();
        if (heads.Stored is { } stored)
        {
            // Add the new blocks at the tip, which belong to no range.
            if (heads.State == FollowState.Live && _stored.TryGetValue(id, out (BlockId Stored, long At) before)
                && stored.Number > before.Stored.Number)
            {
                perSecond += (stored.Number - before.Stored.Number) / time.GetElapsedTime(before.At, at).TotalSeconds;
            }

            _stored[id] = (stored, at);
        }

        double? lag = heads is { State: >= FollowState.Behind, Stored: { } top }
            ? Math.Max(0, (time.GetUtcNow() - snapshot.Spec.TimeOf(top.Number)).TotalSeconds) : null;
        Dictionary<string, double?> nodes = snapshot.Nodes.ToDictionary(static n => n.Name, static n => n.LagSeconds);
        await TryCallAsync(id, () => RecordHistoryAsync(id, new HistorySample(perSecond, lag, nodes)));
    }

    private async Task<object?> RecordHistoryAsync(ulong chain, HistorySample sample)
    {
        await GrainFactory.GetHistory(chain).Record(sample);
        return null;
    }

    /// <summary>
    /// Returns the result, or null on a timeout or transient error, so that one unresponsive grain does not hide the others.
    /// </summary>
    /// <param name="subject">Identifies the grain, whose call from an earlier evaluation is not repeated while pending.</param>
    private async Task<T?> TryCallAsync<T>(object subject, Func<Task<T>> start)
        where T : class?
    {
        Task<T> call = _calls.JoinOrStartAsync(subject, start);

        // The call may hang on an outage that is detected only during the wait.
        long startedAt = time.GetTimestamp();
        while (!call.IsCompleted && time.GetElapsedTime(startedAt) < CallTimeout)
        {
            await call.WaitAtMostAsync(ImpairedResponseTimeout / 2, time);
            if (!call.IsCompleted) _cluster = clusterStatus?.GetSnapshot() ?? _cluster;
        }

        try
        {
            return call.IsCompleted ? await call : null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }
}
