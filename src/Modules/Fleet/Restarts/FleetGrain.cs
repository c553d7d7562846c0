using System.Text.Json;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>
/// Polls all nodes and executes the decisions of <see cref="RollingRestartSet"/> and
/// <see cref="StuckClientRestartPolicy"/>.
/// </summary>
[GrainType("turn")]
internal sealed class FleetGrain(
    [PersistentState("turn", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state, IPairLink pair, TimeProvider time,
    IProcessRestartDetector detector)
    : GrainWithDocument<FleetDocument>(state, new FencingEpoch(time)), IFleetGrain, IRemindable, IDisposable
{
    private const ulong WholeFleet = RollingRestartSet.WholeFleet;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(2);

    /// <summary>Timeout for each grain call.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Time to live of the other instance's restart report.</summary>
    private static readonly TimeSpan RemoteRestartsTtl = TimeSpan.FromSeconds(15);

    private readonly PlannedRestartTracker _planned = new();
    private readonly PendingCalls _calls = new();
    private readonly SteadyTime _steady = new(time);
    private readonly SteadyTime _bootClock = new(BootTime.Of(time));   // boot time: the pause also expires during system suspend
    private readonly Dictionary<string, NodeReport> _known = [];
    private RollingRestartSet _rollouts = null!;       // both set on activation, once the document is loaded
    private StuckClientRestartPolicy _stuck = null!;
    private NodeRestartCounter? _restarts;
    private FleetNode[] _fleet = [];
    private NodeReport[]? _pairNodes;
    private Task _readingPair = Task.CompletedTask;
    private bool _isFleetComplete;                 // every node has a report
    private long? _polledAt;
    private IReadOnlyDictionary<string, Instant> _stored = null!;   // restarts as last persisted
    private Instant? _pauseEnd;
    private long _assignmentRevision;
    private (RemoteRestarts Restarts, Instant At) _remote = (new RemoteRestarts(), default);   // on the other instance

    private Instant Now => _steady.Now;

    private string[] Drained => Document.Drained ?? [];

    private IEnumerable<RollingRestartController> Controllers => _rollouts.ByScope.Values;

    private IEnumerable<KeyValuePair<ulong, RollingRestartController>> OfChains =>
        _rollouts.ByScope.Where(static c => c.Key != WholeFleet);

    private RemoteRestarts Remote => Now - _remote.At < RemoteRestartsTtl ? _remote.Restarts : new RemoteRestarts();

    /// <summary>Keeps the grain active during a fleet-wide pause, so that newly added nodes are paused too.</summary>
    protected override (string Name, bool IsNeeded)? Reminder => ("turn", Document.Pause is not null);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // Ignore restarts dated in the future: they were written by a clock that was ahead and are irrelevant to the current
        // hour. Time conversion is accurate to a second.
        _stored = Document.Restarts.Where(r => r.Value < time.GetUtcNow() + TimeSpan.FromSeconds(1))
            .ToDictionary(static r => r.Key, r => _steady.RestoreStart(r.Value));
        _rollouts = new RollingRestartSet(Document.Order, Document.ChainOrders, Now);
        _stuck = new StuckClientRestartPolicy(_stored);
        if (Document.Pause is { } pause) _pauseEnd = _bootClock.RestoreEnd(pause.Begun ?? time.GetUtcNow(), pause.Until);
        this.RegisterGrainTimer(OnTick, TickInterval, TickInterval);
        return Task.CompletedTask;
    }

    public async Task<RollingRestartReport> BeginRollingRestart(RollingRestartPost post)
    {
        await PollNodesAsync();
        RollingRestartOptions defaults = new();
        ulong scope = post.ChainId ?? WholeFleet;
        string[]? names = post.IsWholeChain && scope != WholeFleet ? null : post.Nodes;

        // The other instance may start at the same time. Within the default drain time, each learns of the other's restart and
        // one of them yields.
        RollingRestartSpec spec = new(post.Command, names, new RollingRestartOptions
        {
            AtOnce = post.AtOnce ?? defaults.AtOnce,
            LeastAtTip = post.LeastAtTip,
            Settle = Seconds(post.Settle) ?? defaults.Settle,
            Drain = Seconds(post.Drain) is { } drain && (pair.Address is null || drain > defaults.Drain) ? drain : defaults.Drain,
            Patience = Seconds(post.Patience) ?? defaults.Patience,
        })
        { IsFromStart = post.Anew, Script = post.Script };
        string? refusal = Begin(scope, spec);
        if (refusal is not null) return BuildReport() with { Refusal = refusal };
        try
        {
            await AdvanceAsync();
        }
        catch
        {
            // The command may not retry, and its first node would stay out of service until the holder's timeout.
            _rollouts.ByScope[scope].Leave(post.Command);
            throw;
        }

        return BuildReport([_rollouts.ByScope[scope]]);
    }

    public async Task<RollingRestartReport> StepRollingRestart(RollingRestartStepPost step)
    {
        RollingRestartController? held = step.Command.Length > 0 ? _rollouts.Find(step.Command) : null;
        if (held is null || !held.OnHeartbeat(step.Command, step.Scripts, Now))
            return BuildReport() with { Refusal = "No such rolling restart, or another command has taken it over." };
        if (step.Ends) held.Leave(step.Command);
        await AdvanceAsync();
        return BuildReport([held]);
    }

    public Task<RollingRestartReport> GetReport() => Task.FromResult(BuildReport());

    public async Task<bool> MustRestart(string node)
    {
        await PollNodesAsync();
        ulong chainId = _known.GetValueOrDefault(node)?.ChainId ?? WholeFleet;
        bool isFree = !_rollouts.HasNodeOut(chainId) && Remote.ForChain(chainId).IsIdle();
        bool must = _stuck.ShouldRestart(node, _fleet, isFree, Now);
        await StoreAsync();
        return must;
    }

    public Task SetRemoteRestarts(RemoteRestarts restarts)
    {
        _remote = (restarts, Now);
        TrackPlannedRestarts();
        return Task.CompletedTask;
    }

    public async Task<FleetPauseReport?> ApplyPairPause(TimeSpan? remaining, string reason)
    {
        await (remaining is { } length ? PauseAll(time.GetUtcNow() + length, reason) : ResumeAll());
        return BuildReport().Pause;
    }

    public async Task PauseAll(DateTimeOffset until, string reason)
    {
        DateTimeOffset begun = time.GetUtcNow();
        bool isSeparate = Document.Pause is not { IsApart: false };   // nodes may still have an older version's pause
        string[] previous = Document.Pause?.Names ?? [];
        await ReplaceAsync(Document with { Pause = new FleetPause(until, reason, [], begun, isSeparate) });
        _pauseEnd = _bootClock.RestoreEnd(begun, until);
        await PauseNewAsync(previous);
    }

    public async Task ResumeAll()
    {
        bool isSeparate = Document.Pause is not { IsApart: false };
        string[] paused = Document.Pause?.Names ?? [];   // includes nodes that were removed since
        await ReplaceAsync(Document with { Pause = null });
        await Task.WhenAll((await GrainFactory.GetNodeRegistry().List()).Union(paused).Select(GrainFactory.GetNode)
            .Select(n => isSeparate ? n.ResumeWithFleet() : n.Pause(false)));
    }

    public async Task<RollingRestartReport> SetDrained(string node, bool isDrained)
    {
        // A drain belongs to the name, so that it outlasts a replaced pod. Removed nodes are evicted only at the limit.
        IEnumerable<string> others = Drained.Where(name => name != node);
        if (Drained.Length >= 2 * INodeRegistryGrain.NodesMax)
        {
            others = others.Intersect(await GrainFactory.GetNodeRegistry().List());
        }

        await ReplaceAsync(Document with
        {
            Drained = isDrained ? [.. others, node] : [.. others],
            MovedDrains = Document.MovedDrains?.Except([node]).ToArray(),
        });
        _polledAt = null;
        return BuildReport();
    }

    /// <remarks>
    /// One write stores the whole plan. An interrupted plan is completed first, because until then only this document has the
    /// pauses that some nodes have given up.
    /// </remarks>
    public async Task AssignClients(Dictionary<string, string?> clients)
    {
        await CompleteAssignmentsAsync();
        IEnumerable<string?> holders = clients.Values.OfType<string>().Select(c => Document.Holders?.GetValueOrDefault(c));
        string[] names = [.. clients.Keys.Union(holders.OfType<string>())];
        NodeAssignment?[] nodes = await Task.WhenAll(names.Select(TryGetAssignmentAsync));
        ClientAssignmentPlanner planner = new(
            Document, clients,
            names.Zip(nodes).Where(static n => n.Second is not null).ToDictionary(static n => n.First, static n => n.Second!));
        if (planner.ChangesClients) _assignmentRevision++;
        if (planner.Plan() is not { } plan) return;

        await ReplaceAsync(plan);
        await CompleteAssignmentsAsync();
    }

    public void Dispose() => _restarts?.Dispose();

    public Task ReceiveReminder(string reminderName, TickStatus status) => OnReminderAsync();

    /// <returns>The reason for rejecting the rolling restart; null if it started.</returns>
    private string? Begin(ulong scope, RollingRestartSpec spec)
    {
        if (!_isFleetComplete) return "The status of some nodes is unavailable. Try again in a moment.";
        if (!RemoteIn(scope).IsIdle())
            return "The other instance of the HA pair is restarting nodes. Try again when it has finished.";
        return _rollouts.Begin(scope, spec, _fleet, Now);
    }

    private RemoteRestarts RemoteIn(ulong scope)
    {
        if (scope == WholeFleet) return Remote;
        RemoteRestarts remote = Remote.ForChain(scope);
        return MayBeIn(scope, remote.Stuck) ? remote : remote with { Stuck = null };
    }

    private bool MayBeIn(ulong scope, string? node) =>
        node is not null && (scope == WholeFleet || (_known.GetValueOrDefault(node)?.ChainId ?? scope) == scope);

    private async Task OnTick()
    {
        TrackPlannedRestarts();
        if (Controllers.Any(static c => c.State is { IsHeld: true })) await AdvanceAsync();
        if (Document.Pause is null) return;
        if (_pauseEnd > _bootClock.Now) await PauseNewAsync([]);
        else await ReplaceAsync(Document with { Pause = null });   // each node expires its own copy
    }

    /// <param name="previous">Names that have the previous fleet-wide pause, including those of removed nodes.</param>
    private async Task PauseNewAsync(string[] previous)
    {
        if (Document.Pause is not { } pause) return;
        string[] names = [.. (await GrainFactory.GetNodeRegistry().List()).Union(previous)];
        string[] added = [.. names.Except(pause.Names)];
        if (added.Length == 0) return;
        await Task.WhenAll(added.Select(n => PauseWithFleetAsync(n, pause)));
        await ReplaceAsync(Document with { Pause = WithNames(pause, names) });
    }

    private Task PauseWithFleetAsync(string name, FleetPause pause)
    {
        // The clock may have been adjusted.
        DateTimeOffset until = _pauseEnd is { } end ? _bootClock.TimeOfDay(end) : pause.Until;
        return GrainFactory.GetNode(name).PauseWithFleet(until, pause.Why);
    }

    /// <summary>A removed node keeps the pause, so its name is needed to end it. Beyond the limit, the pause expires.</summary>
    private static FleetPause WithNames(FleetPause pause, IEnumerable<string> names) =>
        pause with { Names = [.. names.Union(pause.Names).Take(2 * INodeRegistryGrain.NodesMax)] };

    /// <summary>Returns null for a node whose stored state is corrupt or from a newer version. It cannot be changed.</summary>
    private async Task<NodeAssignment?> TryGetAssignmentAsync(string name)
    {
        try
        {
            return await GrainFactory.GetNode(name).GetAssignment();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private async Task CompleteAssignmentsAsync()
    {
        if (Document.Assignments is not { } assignments) return;
        await Task.WhenAll(assignments.Select(AssignAsync));
        _assignmentRevision++;
        _polledAt = null;
        await ReplaceAsync(Document with
        {
            Assignments = null,
            Pause = Document.Pause is { } pause ? WithNames(pause, assignments.Select(static a => a.Name)) : null,
        });
    }

    private async Task AssignAsync(PendingAssignment assignment)
    {
        // If the file is edited again before the node is defined, the next start must find these decisions.
        (string name, ClientDecisions decisions, DateTimeOffset replaces) = assignment;
        if (decisions.Client != ClientDecisions.NoClient) await GrainFactory.GetNodeRegistry().Add(name);
        if (Document.Pause is { } pause && !(decisions.ExemptSince >= pause.Begun))
        {
            await PauseWithFleetAsync(name, pause);
            decisions = decisions with { ExemptSince = null };
        }

        await GrainFactory.GetNode(name).Assign(decisions, replaces);
    }

    private async Task AdvanceAsync()
    {
        if (pair.Address is not null && _readingPair.IsCompleted) _readingPair = ReadPairNodesAsync();
        await PollNodesAsync();
        string? stuck = _stuck.Current(_fleet, Now);
        _restarts ??= new NodeRestartCounter(detector, GrainFactory);
        FleetNode[] fleet = [.. _fleet.Select(n => n with { Restarts = n.Restarts + _restarts.CountOf(n.Name) })];
        foreach ((ulong scope, RollingRestartController controller) in _rollouts.ByScope)
        {
            RemoteRestarts remote = RemoteIn(scope);
            bool mustWait = remote.IsFirst ? !remote.IsIdle() : remote.HasNodeDown();
            bool isBusy = !_isFleetComplete || mustWait || MayBeIn(scope, stuck);
            controller.Reconcile(
                RollingRestartSet.NodesOf(scope, fleet), isBusy, Now, yieldsToPair: remote.IsFirst && remote.HasNodeDown());
        }

        _restarts.Monitor(NamesIn(RollingRestartStage.Returning));
        TrackPlannedRestarts();
        await StoreAsync();
    }

    /// <summary>Persists decisions before they are acted on.</summary>
    private async Task StoreAsync()
    {
        IReadOnlyDictionary<string, Instant> restarts = _stuck.Restarts;
        RollingRestartState? fleet = _rollouts.ByScope[WholeFleet].State;
        Dictionary<ulong, RollingRestartState> chains = OfChains.ToDictionary(static c => c.Key, static c => c.Value.State!);
        bool isStored = ReferenceEquals(fleet, Document.Order) && chains.Count == (Document.ChainOrders?.Count ?? 0)
            && chains.All(c => ReferenceEquals(c.Value, Document.ChainOrders!.GetValueOrDefault(c.Key)));
        if (isStored && ReferenceEquals(restarts, _stored)) return;
        await ReplaceAsync(Document with
        {
            Order = fleet,
            ChainOrders = chains.Count > 0 ? chains : null,
            Restarts = restarts.ToDictionary(static r => r.Key, r => _steady.TimeOfDay(r.Value)),
        });
        _stored = restarts;
    }

    private async Task PollNodesAsync()
    {
        if (_polledAt is { } at && time.GetElapsedTime(at) < PollInterval) return;
        string[] names = await GrainFactory.GetNodeRegistry().List();
        NodeReport?[] reports = await Task.WhenAll(names.Select(TryGetReportAsync));
        foreach (string gone in _known.Keys.Except(names).ToArray()) _known.Remove(gone);
        foreach (NodeReport report in reports.OfType<NodeReport>()) _known[report.Name] = report;
        _isFleetComplete = names.All(_known.ContainsKey);
        HashSet<string> fresh = [.. reports.OfType<NodeReport>().Select(static r => r.Name)];
        ILookup<ulong, NodeReport> byChain = _known.Values.ToLookup(static n => n.ChainId);
        _fleet =
        [
            .. names.OrderBy(Incidents.SortKeyOf, StringComparer.Ordinal).Where(n => _known.GetValueOrDefault(n)?.ChainId > 0)
                .Select(n => ToFleetNode(_known[n], fresh.Contains(n), byChain[_known[n].ChainId])),
        ];
        _polledAt = time.GetTimestamp();
    }

    /// <summary>Returns the node's report, or null on a timeout or transient error.</summary>
    private async Task<NodeReport?> TryGetReportAsync(string name)
    {
        try
        {
            long startedAt = time.GetTimestamp();
            (NodeReport? report, long requestedAt) = await _calls.JoinOrStartAsync(name, () => RequestReportAsync(name))
                .WaitAsync(ResponseTimeout, time);

            // The response to an earlier poll may be too old to show that the node is at the tip.
            return requestedAt >= startedAt ? report : null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    private async Task<(NodeReport? Report, long RequestedAt)> RequestReportAsync(string name)
    {
        long requestedAt = time.GetTimestamp();
        return (await GrainFactory.GetNode(name).GetReport(), requestedAt);
    }

    private FleetNode ToFleetNode(NodeReport node, bool isFresh, IEnumerable<NodeReport> ofChain)
    {
        // A stale node passes by fail-open while a rolling restart keeps the current ones out of service.
        string[] outOfService = [.. Drained, .. Controllers.SelectMany(static c => c.Out), .. Remote.Out];
        return FleetNodeMapper.Map(
            node, isFresh, Drained.Contains(node.Name),
            _pairNodes?.FirstOrDefault(n => n.Name == node.Name && n.ChainId == node.ChainId),
            node.OthersIn(ofChain, new RollingRestartReport { Drained = outOfService }));
    }

    private async Task ReadPairNodesAsync() => _pairNodes = await pair.GetNodesAsync();

    private string[] NamesIn(RollingRestartStage stage) =>
    [
        .. Controllers.Where(static c => c.State is { IsHeld: true }).SelectMany(static c => c.State!.Nodes)
            .Where(n => n.Stage == stage).Select(static n => n.Name),
    ];

    private void TrackPlannedRestarts() =>
        _planned.Update([.. NamesIn(RollingRestartStage.Away), .. NamesIn(RollingRestartStage.Returning), .. Remote.Out], Now);

    private static TimeSpan? Seconds(double? count) => count is { } seconds ? TimeSpan.FromSeconds(seconds) : null;

    /// <summary>
    /// Combines the running rolling restarts, or else the stopped ones. Callers take every node of a held report for one that is
    /// being restarted, so the two kinds are never mixed.
    /// </summary>
    private RollingRestartReport BuildReport()
    {
        RollingRestartController[] shown = [.. Controllers.Where(IsHeld)];
        if (shown.Length == 0) shown = [.. Controllers.Where(static c => c.IsUnfinished)];
        if (shown.Length == 0) shown = [.. Controllers.Where(static c => c.State is not null)];
        Dictionary<ulong, RollingRestartReport> byChain = OfChains.ToDictionary(static c => c.Key, c => Describe([c.Value]));
        RollingRestartReport report = BuildReport(shown);
        return report with
        {
            IsAll = shown.All(c => c == _rollouts.ByScope[WholeFleet]) ? report.IsAll : false,
            ByChain = byChain,
        };
    }

    private RollingRestartReport BuildReport(RollingRestartController[] shown) => Describe(shown) with
    {
        AcceptsPairCommands = pair.Address is not null,
        Elsewhere = Remote,
        Drained = Drained,
        MovedDrains = Document.MovedDrains,
        AssignmentRevision = _assignmentRevision,
        IsAssigning = Document.Assignments is not null,
        PlannedRestarts = _planned.List(),
        Stuck = _stuck.Current(_fleet, Now),
        Pause = Document.Pause is { } pause && _pauseEnd is { } end
            ? new FleetPauseReport { Begun = pause.Begun ?? default, Left = end - _bootClock.Now, Why = pause.Why } : null,
    };

    private static bool IsHeld(RollingRestartController controller) => controller.State is { IsHeld: true, IsOver: false };

    /// <param name="shown">Rolling restarts that have begun.</param>
    private RollingRestartReport Describe(RollingRestartController[] shown) => new()
    {
        IsHeld = shown.Any(IsHeld),
        IsOver = shown.All(static c => c.State!.IsOver),
        Note = shown.Select(static c => RollingRestartMessages.Describe(c.State, c.Wait)).OfType<string>().FirstOrDefault(),
        IsAll = shown is [var only] ? only.State!.IsAll : null,
        Nodes = [.. shown.SelectMany(static c => c.State!.Nodes).DistinctBy(static n => n.Name).Select(DescribeNode)],
    };

    private RollingRestartNodeReport DescribeNode(RollingRestartNode node) => new()
    {
        Name = node.Name,
        Stage = node.Stage,
        Script = node.Script,
        Head = _known.GetValueOrDefault(node.Name)?.Head,
        IsAlone = node.IsOut && _known.GetValueOrDefault(node.Name) is { } report
            && report.OthersIn(_known.Values).All(static other => other.TakesNoTraffic),
    };
}
