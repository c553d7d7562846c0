using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.PairRules;
using OpSync.Modules.Heads.Following;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>
/// Replicates operator decisions between the two instances of an HA pair: pauses, drains, and nodes added or removed by command.
/// <see cref="PairDecisionReplica"/> resolves conflicts.
/// </summary>
/// <remarks>Reentrant, so that a hung node blocks no other. <see cref="PairDecisionCoordinator"/> orders the decisions.</remarks>
[Reentrant]
[GrainType("pair")]
internal sealed class PairGrain(
    [PersistentState("pair", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state, IPairLink link, TimeProvider time,
    IBlockStores stores, IHeadSourcePoller chains, PairView? view = null)
    : GrainWithDocument<PairDocument>(state, new FencingEpoch(time)), IPairGrain
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>Time to live of the other instance's last message.</summary>
    private static readonly TimeSpan MessageTtl = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan ReconcilePeriod = TimeSpan.FromSeconds(1);

    /// <summary>Maximum wait of a timer for work that may hang. Deactivation waits for the timers.</summary>
    private static readonly TimeSpan TimerWaitMax = TimeSpan.FromMilliseconds(500);

    // Changes on each start; its prefix keeps the sort order.
    private string _runId = "";
    private readonly SteadyTime _steady = new(time);
    // Versions the other instance has acknowledged.
    private readonly Dictionary<string, (long, long)> _acknowledged = [];
    private string[]? _chainDifferences;

    // Set on activation, once the document is loaded.
    private PairDecisionReplica _replica = null!;
    private PairDecisionApplier _applier = null!;
    private PairDecisionCoordinator _decisions = null!;
    private IGrainTimer? _sendTimer;
    private Task _sending = Task.CompletedTask;
    private Task _storing = Task.CompletedTask;
    private long _stored = -1;
    private Dictionary<string, (long, long)> _storedVersions = [];
    private (PairSyncMessage Message, Instant At)? _lastReceived;
    private (Task<(PairSyncMessage? Answer, string? Problem)> Answer, PairEntry[] Sent, Instant At)? _pendingSend;
    private string? _problem = "it has not responded yet";
    private (string Health, string[] Reported) _localStatus = ("", []);

    private Instant Now => _steady.Now;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Document = Document with { Id = Document.Id ?? $"{Guid.NewGuid():N}"[..16] };
        _runId = $"{Document.Id}-{Guid.NewGuid():N}";
        _replica = new PairDecisionReplica(Document.Decisions.Select(d => d.Read(_steady)));
        _storedVersions = VersionsOf(_replica.All);
        _applier = new PairDecisionApplier(_replica, () => GrainFactory, _steady, view);
        _decisions = new PairDecisionCoordinator(_replica, _applier, StoreAsync, () => GrainFactory, _steady, time);
        if (link.Address is null) return Task.CompletedTask;

        _sendTimer = this.RegisterGrainTimer(OnSendTick, new GrainTimerCreationOptions(Period, Period) { KeepAlive = true });
        this.RegisterGrainTimer(OnReconcileTick, ReconcilePeriod, ReconcilePeriod);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        view?.SetResumePending(false);   // the next activation may be on another silo, and could not clear it
        return Task.CompletedTask;
    }

    public async Task<PairSyncMessage?> Exchange(PairSyncMessage message)
    {
        if (link.Address is null) return null;
        view?.OnMessage();
        await OnMessageAsync(message);
        PairEntry[] entries = [.. message.Decisions.Where(static e => DecisionKey.Parse(e.Key) is not null)];
        foreach (PairEntry entry in entries) _acknowledged[entry.Key] = (entry.Others, entry.Own);

        // The response acknowledges the decisions, and the sender relies on their having been applied.
        await _decisions.MergeAsync(entries);
        RollingRestartReport fleet = await GrainFactory.GetFleet().GetReport();
        _decisions.OnFleetReport(fleet);
        return BuildMessage(fleet, [], isRequest: false) with
        {
            Exemptions = _applier.GetExemptions(fleet.Pause),
            Chains = PairConfigComparer.ReadChains(stores.ChainIds, chains),
        };
    }

    public Task<PairReport?> ExchangeStatus(string healthText, string[] reported)
    {
        _localStatus = (healthText, reported);
        PairSyncMessage? received = _lastReceived is { } last && Now - last.At < MessageTtl ? last.Message : null;
        string? verdict = received is { Verdict.Length: > 0 } ? received.Verdict : null;
        return Task.FromResult(link.Address is not { } address ? null : new PairReport
        {
            Address = address,
            Problem = _problem,
            Verdict = verdict,
            ChainDifferences = _chainDifferences,
            Told = received?.Told ?? [],
            IsSecond = received is not null && IsSenderFirst(received),
        });
    }

    public async Task<NodeChangeOutcome> Decide(PairCommand command)
    {
        NodeChangeOutcome outcome = await _decisions.DecideAsync(command);
        if (outcome == NodeChangeOutcome.Done) _sendTimer?.Change(TimeSpan.Zero, Period);
        return outcome;
    }

    private async Task OnReconcileTick()
    {
        Task pass = _decisions.ReconcileAsync();
        pass.Ignore();
        try
        {
            await pass.WaitAsync(TimerWaitMax, time);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // The next pass retries, and skips the nodes for which this one still waits.
        }
    }

    private Task OnSendTick()
    {
        if (_sending.IsCompleted) _sending = SendAsync();
        return _sending;
    }

    private async Task SendAsync()
    {
        // One message is in flight at a time. A new decision follows it without waiting for another period.
        if (_pendingSend is { } previous) await previous.Answer.WaitAtMostAsync(TimerWaitMax, time);
        if (_pendingSend is { Answer.IsCompleted: false }) return;
        try
        {
            if (_pendingSend is { } reported) await HandleResponseAsync(await reported.Answer, reported.Sent, reported.At);
            RollingRestartReport fleet = await GrainFactory.GetFleet().GetReport();
            _decisions.OnFleetReport(fleet);
            PairEntry[] due = [.. _replica.All.Where(IsDue).Take(PairSyncMessage.DecisionsMax).Select(ToEntry)];
            if (due.Any(IsResume)) view?.SetResumePending(true);
            _pendingSend = (link.SendAsync(BuildMessage(fleet, due, isRequest: true)), due, Now);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            _pendingSend = null;   // a grain is temporarily unavailable; the next tick retries
        }
    }

    private async Task HandleResponseAsync((PairSyncMessage? Answer, string? Problem) end, PairEntry[] sent, Instant sentAt)
    {
        _problem = end.Answer?.Run == _runId ? "pair.url points to this instance itself" : end.Problem;
        if (end.Answer is not { } response || _problem is not null) return;

        // A response waits for the next tick. It would undo a request since then, and return a drained node to the load balancer.
        bool isOutdated = _lastReceived is { } last && last.At > sentAt && last.Message.Run == response.Run;
        if (!isOutdated) await OnMessageAsync(response);
        _applier.RemoteExemptions = response.Exemptions;
        _chainDifferences = response.Chains is { } remote
            ? [.. PairConfigComparer.CompareChains(PairConfigComparer.ReadChains(stores.ChainIds, chains), remote)]
            : null;
        foreach (PairEntry entry in sent) _acknowledged[entry.Key] = (entry.Own, entry.Others);

        // The other instance's report may predate the resume, so a later pause needs its own acknowledgment.
        if (_replica.All.Any(IsUnacknowledgedPause)) return;
        view?.SetResumePending(false);
    }

    private async Task OnMessageAsync(PairSyncMessage message)
    {
        // The other instance restarted and may have lost its state.
        if (_lastReceived?.Message.Run != message.Run) _acknowledged.Clear();
        bool isIdle = message.Turn.IsIdle() && _lastReceived?.Message.Turn.IsIdle() != false;
        _lastReceived = (message, Now);
        view?.SetIsSecond(IsSenderFirst(message));
        if (!isIdle) await GrainFactory.GetFleet().SetRemoteRestarts(message.Turn with { IsFirst = IsSenderFirst(message) });
    }

    /// <summary>Persists all changes up to now. Concurrent callers share a write.</summary>
    private async Task StoreAsync()
    {
        long changes = _replica.Changes;
        while (_stored < changes)
        {
            if (_storing.IsCompleted) _storing = WriteDecisionsAsync();
            await _storing;
        }
    }

    private async Task WriteDecisionsAsync()
    {
        long changes = _replica.Changes;
        PairDecision[] decisions = [.. _replica.All];
        await ReplaceAsync(Document with { Decisions = [.. decisions.Select(d => PairDecisionDocument.Of(d, _steady))] });
        _stored = changes;
        _storedVersions = VersionsOf(decisions);
    }

    private PairSyncMessage BuildMessage(RollingRestartReport restart, PairEntry[] decisions, bool isRequest)
    {
        RollingRestartNodeReport[] gone = restart.IsHeld ? [.. restart.Nodes.Where(static n => n.IsOut)] : [];
        return new PairSyncMessage
        {
            Run = _runId,
            Decisions = decisions,
            Turn = new RemoteRestarts
            {
                Out = [.. gone.Select(static n => n.Name)],
                Alone = [.. gone.Where(static n => n.IsAlone).Select(static n => n.Name)],
                Stuck = restart.Stuck,
                IsHeld = restart is { IsHeld: true, IsOver: false },
                Chains = !isRequest || restart.IsHeld ? restart.FindRestartingChains() : null,
            },
            Told = _localStatus.Reported,
            Verdict = _localStatus.Health,
        };
    }

    private bool IsSenderFirst(PairSyncMessage message) => string.CompareOrdinal(_runId, message.Run) > 0;

    private bool IsDue(PairDecision known)
    {
        if (known.Mark is null || IsAcknowledged(known)) return false;

        // After a crash, a version that was not stored would be used again for another decision.
        if (_storedVersions.GetValueOrDefault(known.Key) != (known.Own, known.Others)) return false;
        return AddedNodeOf(known) is { } node ? _applier.FindNode(node) is not null : _applier.MaySend(known);
    }

    private bool IsAcknowledged(PairDecision known) => _acknowledged.GetValueOrDefault(known.Key) == (known.Own, known.Others);

    private bool IsUnacknowledgedPause(PairDecision known) =>
        known.Mark is not null && !IsAcknowledged(known) && IsPause(known.Key) && !PairDecisionFormat.IsMoved(known, Now);

    private PairEntry ToEntry(PairDecision known) => new()
    {
        Key = known.Key,
        Value = known.Value,
        Own = known.Own,
        Others = known.Others,
        Age = (Now - known.At).TotalSeconds,
        Left = (known.End - Now)?.TotalSeconds,
        Setup = AddedNodeOf(known) is { } node ? _applier.FindNode(node)?.GetDecidedSetup() : null,
    };

    private static Dictionary<string, (long, long)> VersionsOf(IEnumerable<PairDecision> decisions) =>
        decisions.ToDictionary(static d => d.Key, static d => (d.Own, d.Others));

    private static string? AddedNodeOf(PairDecision known) =>
        known.Value.Length > 0 && DecisionKey.Parse(known.Key) is { Subject: DecisionSubject.Definition } key ? key.Node : null;

    private static bool IsPause(string key) =>
        DecisionKey.Parse(key) is { Subject: DecisionSubject.Pause or DecisionSubject.FleetPause };

    private static bool IsResume(PairEntry entry) => entry.Value is PairDecisionFormat.Resumed or "" && IsPause(entry.Key);
}
