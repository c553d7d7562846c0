using System.Data;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Stores the settings and pauses of one node, and hosts the parts that drive it.</summary>
/// <remarks>
/// <code>
/// commands ──► NodeDocument, NodePauseState ── once stored ──► NodeSession ──► NodeRunner ──► the node
///                   ▲                                            │   ├──► NodeReportBuilder: status
///                   └── NodeProgressWriter, in the background ◄──┘   └──► NodeRelocator: moves to another silo
/// </code>
/// The sync position is not grain state: the node reports which blocks it has. After a crash, another silo resumes from there.
/// </remarks>
[GrainType("node")]
internal sealed class NodeGrain
    : GrainWithDocument<NodeDocument>, INodeGrain, IRemindable, IGrainMigrationParticipant, IDisposable
{
    private const string HandoffKey = "opsync.node-handoff";
    private const string DatabaseDownText = "The database is unavailable. Edits of existing nodes are in effect, but not stored.";

    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Time after activation during which a report waits for the first poll, because the stored head is old.</summary>
    private static readonly TimeSpan FirstPollTimeout = TimeSpan.FromSeconds(1);

    private readonly INodePlacement _placement;
    private readonly TimeProvider _time;
    private readonly NodeProgressWriter _writer;
    private readonly NodeSession _session;
    private readonly NodeReportBuilder _reports;
    private readonly NodeRelocator _relocator;
    private readonly PauseDeadline _individualPause;
    private readonly PauseDeadline _fleetPause;
    private readonly IOptionsMonitor<ObserveOptions>? _observe;
    private IGrainTimer? _timer;
    private NodeHandoff? _handoff;   // from the previous activation; after deactivation, for the next one
    private Task _firstPoll = Task.CompletedTask;

    /// <summary>True after a failed change, which may have been stored. No command then succeeds without a write.</summary>
    private bool _isInDoubt;

    public NodeGrain(
        [PersistentState("node", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
        SecretBox box, NodeServices silo, ILogger<NodeGrain> log, IOptionsMonitor<ObserveOptions>? observe = null)
        : base(state, new FencingEpoch(silo.Time))
    {
        Box = box;
        _observe = observe;
        _placement = silo.Placement;
        _time = silo.Time;
        _writer = new NodeProgressWriter(Epoch, TryWriteProgressAsync, () => _placement.IsDatabaseDown, _time);
        _session = new NodeSession(this.GetPrimaryKeyString(), GrainContext, silo, _writer, log);
        _reports = new NodeReportBuilder(_session, silo);
        _relocator = new NodeRelocator(_session, _placement, GrainContext);

        // Boot time: pauses also expire during system suspend.
        _individualPause = new PauseDeadline(new SteadyTime(BootTime.Of(_time)));
        _fleetPause = new PauseDeadline(new SteadyTime(BootTime.Of(_time)));
    }

    protected override (string Name, bool IsNeeded)? Reminder => ("node", Document.Exists);

    /// <summary>The document is encrypted: it contains the node's JWT secret, and the URL may contain a password.</summary>
    protected override SecretBox? Box { get; }

    private bool IsServiceObserving => _observe is { CurrentValue.IsOn: true };

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _handoff ??= _placement.TakeHandoff(_session.Name);
        if (_handoff is { } handoff)
        {
            Document = Document with { Head = handoff.Report.Head, Refused = handoff.Rejected };
            if (handoff.Report.IsSilent || handoff.Report.HasSlowCall) _relocator.DelayReturn();
        }

        Start(wasActive: _handoff is { WasActive: true });
        if (_session.IsRunning && Document.Head is not null)
        {
            TimeSpan timeout = _handoff is null ? FirstPollTimeout : PendingCallStatus.ResponseGracePeriod;
            _firstPoll = _session.FirstPoll.OnGrainSchedulerAsync().WaitAtMostAsync(timeout, _time, CancellationToken.None);
        }

        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _handoff = Document.Exists ? CreateHandoff() : null;
        await StopAsync();
        if (!Document.Exists) return;

        if (reason.ReasonCode == DeactivationReasonCode.DirectoryFailure)
        {
            // When a silo leaves, Orleans also ends the activations on other silos whose directory entries it held.
            _placement.Reactivate(_session.Name, GrainContext.Deactivated, _handoff);
        }
        else if (Epoch.IsLost && !_writer.WasFrozen)
        {
            // The conflict is with an own write whose response was lost, or with a duplicate that the directory may not know.
            _placement.Reactivate(_session.Name, GrainContext.Deactivated, handoff: null);
        }
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (_handoff is not null) dehydrationContext.TryAddValue(HandoffKey, _handoff);
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext) => rehydrationContext.TryGetValue(HandoffKey, out _handoff);

    public void Dispose() => _session.Dispose();

    public async Task<NodeReport> Configure(NodeSetup setup)
    {
        RejectConcurrentChange(setup);

        // While the service observes, a command cannot start to drive a node: removing the setting must not cause first writes.
        bool wasDriven = Document.Exists && (Document.OverriddenDriver is not null || !Document.ToSetup().IsReadOnly);
        if (IsServiceObserving && !wasDriven && !setup.IsReplicated) setup = setup.AsReadOnly();

        // The file itself preserves an edit, such as a rotated secret, so it applies even if its caller must retry the write.
        bool isFileEdit = setup.IsConfigured && Document.IsConfigured && (_isInDoubt || Change(Document) != Document);
        if (isFileEdit && _placement.IsDatabaseDown)
        {
            await ApplyEditAsync(Change);
            throw new OrleansException(DatabaseDownText);
        }

        // During a database outage, a duplicate activation may be waiting to store other settings.
        bool needsWrite = _isInDoubt || _placement.IsDatabaseDown;
        try
        {
            if (needsWrite || !_session.IsRunning || Change(Document) != Document) await ChangeAsync(Change);
        }
        catch when (isFileEdit && !Epoch.IsLost)
        {
            await ApplyEditAsync(Change);
            throw;
        }

        return _reports.Build();

        NodeDocument Change(NodeDocument document) => ApplyObserveMode(document.WithSetup(setup) with { AssignedClient = null });
    }

    private void RejectConcurrentChange(NodeSetup setup)
    {
        if (setup.Expected is { } expected && Document.WithSetup(expected).ToSetup() != Document.ToSetup())
            throw new DBConcurrencyException("The node was changed or removed by another request.");

        // Silos with different files can interleave their edits. The caller assigns its clients again before it retries.
        if (setup.IsConfigured && Document.AssignedClient is { } assigned && assigned != setup.GetClientKey())
            throw new OrleansException("The node is being given another client by another edit of the configuration.");
    }

    public async Task<NodeReport?> Pause(bool on)
    {
        if (!Document.Exists) return null;
        if (on || NeedsResume()) await ChangePauseAsync(Document.Pause.SetPaused(on, _time.GetUtcNow()));
        return _reports.Build();
    }

    public async Task<NodeReport?> PauseUntil(DateTimeOffset until, string reason)
    {
        if (!Document.Exists) return null;
        NodePauseState next = Document.Pause.PauseUntil(until, reason, _time.GetUtcNow());
        if (_isInDoubt || next != Document.Pause) await ChangePauseAsync(next);
        return _reports.Build();
    }

    /// <remarks>Also applies while the node is removed or not yet configured, so that it starts paused.</remarks>
    public async Task PauseWithFleet(DateTimeOffset until, string reason)
    {
        if (!IsLocked) await ChangePauseAsync(Document.Pause.PauseWithFleet(new NodePause(_time.GetUtcNow(), until, reason)));
    }

    public async Task ResumeWithFleet()
    {
        if (!IsLocked && (_isInDoubt || Document.Pause.Fleet is not null))
            await ChangePauseAsync(Document.Pause.ResumeWithFleet());
    }

    public Task<NodeOverrides?> GetOverrides() => Task.FromResult(!Document.Exists ? null : new NodeOverrides
    {
        Setup = Document.ToSetup(),
        IsPaused = Document.Pause.Individual.IsPaused,
        At = Document.Pause.Individual.At,
        Left = _individualPause.Remaining,
        Why = Document.Pause.Individual.Why,
        IsResumed = Document.Pause.IsResumed,
        WasAddedByCommand = Document.WasAddedByCommand,
        ExemptSince = Document.Pause.ExemptSince,
        IsPauseMoved = Document.Pause.IsMoved,
        IsAssignmentPending = Document.AssignedClient is not null,
        OverriddenDriver = Document.OverriddenDriver,
    });

    public Task<NodeAssignment> GetAssignment()
    {
        bool isPending = Document.AssignedClient is not null;
        bool isRemovable =
            Document.Exists ? Document is { IsConfigured: true, WasAddedByCommand: false } : isPending && !IsLocked;
        return Task.FromResult(new NodeAssignment(Document.Pause.ToDecisions(Document.GetClientKey()), isPending, isRemovable));
    }

    public async Task Assign(ClientDecisions decisions, DateTimeOffset replaces)
    {
        // A repeated call must not undo a command since the first one.
        bool isRepeated = Document.GetClientKey() == decisions.Client;
        NodePauseState pause = isRepeated ? Document.Pause : Document.Pause.Assign(decisions, replaces);
        if (!isRepeated || _isInDoubt) await ChangeAsync(d => d.AssignTo(decisions.Client) with { Pause = pause });
    }

    public async Task<NodeOverrides?> ApplyPairPause(bool isPaused, bool isResumed, TimeSpan? remaining, string reason)
    {
        if (!Document.Exists) return null;
        DateTimeOffset now = _time.GetUtcNow();
        IndividualPause pause = new(isPaused, now, isPaused ? now + remaining : null, reason);
        if (isPaused || NeedsResume()) await ChangePauseAsync(Document.Pause.SetIndividual(pause, isResumed));
        return await GetOverrides();
    }

    public async Task<bool> Remove()
    {
        if (!Document.Exists && !IsLocked && !_isInDoubt) return false;

        // A hanging write would delay the other edits of the file on each retry.
        if (Document.IsConfigured && _placement.IsDatabaseDown) throw new OrleansException(DatabaseDownText);
        await ChangeAsync(static d => d.AfterRemoval());
        await DeleteUnreadVersionsAsync();
        DeactivateOnIdle();
        return true;
    }

    public Task Poke() => Task.CompletedTask;   // activation starts the session

    public Task OnSidecarHead(ulong number)
    {
        _session.OnSidecarHead(number);
        return Task.CompletedTask;
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => OnReminderAsync();

    public async Task<NodeReport?> GetReport()
    {
        if (_handoff is null) await _firstPoll;
        if (_session.Settings.Exists) return GetLatestReport();
        return IsLocked ? _reports.BuildLocked() : null;
    }

    /// <summary>With a wrong key, the file defines its nodes again, and must not resume those that are paused.</summary>
    protected override NodeDocument? GetPublicPart() =>
        Document.Pause.IsPaused ? new NodeDocument { Pause = Document.Pause, AssignedClient = Document.GetClientKey() } : null;

    protected override void RestorePublicPart(NodeDocument part)
    {
        Document = Document with { Pause = part.Pause };

        // Only the configuration would define the node again, which ends an assignment.
        bool isCommandNode = Document is { Exists: true, IsConfigured: false };
        if (part.AssignedClient is { } client && !isCommandNode) Document = Document.AssignTo(client);
    }

    /// <summary>Returns the previous activation's last report until the node has been polled.</summary>
    private NodeReport GetLatestReport() =>
        _handoff is not null && !_firstPoll.IsCompleted ? _handoff.Report with { Silo = _placement.SiloName } : _reports.Build();

    private NodeHandoff CreateHandoff() =>
        new(GetLatestReport(), WasActive: _session.Driver is EngineDriver { IsActive: true }, _session.Progress.Refused);

    /// <summary>False if a resume would only restart a working driver, which stalls the node for the standby period.</summary>
    private bool NeedsResume()
    {
        // A failed write, or a duplicate activation, may have stored a pause.
        if (Document.Pause.IsPaused || _isInDoubt || _placement.IsDatabaseDown || _placement.MayHaveDuplicates) return true;
        return _session.Progress.Refused is not null || _session.Driver?.Status.State is NodeState.Stopped or NodeState.Refusing;
    }

    private Task ChangePauseAsync(NodePauseState pause) => ChangeAsync(d => d with { Pause = pause });

    /// <summary>
    /// Stores a change, and then restarts the session with it. The node is driven with the previous settings during the write,
    /// and afterward if the write fails.
    /// </summary>
    private async Task ChangeAsync(Func<NodeDocument, NodeDocument> change)
    {
        NodeDocument previous = Document;
        bool wasActive;
        _writer.IsSuspended = true;
        try
        {
            Task write = ReplaceAsync(change(_session.AddProgress(previous)));
            while (!write.IsCompleted)
            {
                _writer.OnTick();   // the timer waits for this call, which must not look like a freeze
                await write.WaitAtMostAsync(TickPeriod, _time);
            }

            // The next write conflicts if this one was stored after all, and the grain then reloads its document.
            _isInDoubt = !write.IsCompletedSuccessfully;
            if (_isInDoubt) _writer.RequestWrite();
            await write;
            wasActive = _session.Driver is EngineDriver { IsActive: true };
            await StopAsync();

            // The session may have observed more during the write, such as a rejected block.
            Document = change(_session.AddProgress(previous)) with { Epoch = Document.Epoch };
        }
        finally
        {
            _writer.IsSuspended = false;
        }

        _handoff = null;
        _firstPoll = Task.CompletedTask;

        // In an HA pair, a sole driver would otherwise wait for another driver, and the client would stall and fail over.
        Start(wasActive && Document.Url == previous.Url && previous.BecomesSoleDriver(Document.ToSetup()));
    }

    private Task<bool> TryWriteProgressAsync()
    {
        Document = _session.AddProgress(Document);
        return TryAsync(WriteAsync());
    }

    /// <summary>The stored settings lag behind the file at startup, and while the store or DNS discovery fails.</summary>
    private NodeDocument ApplyObserveMode(NodeDocument document) =>
        document.WithObserveOverride(_observe?.CurrentValue.Observes(_session.Name, document.IsConfigured) == true);

    private void Start(bool wasActive)
    {
        NodeDocument stored = Document;
        Document = ApplyObserveMode(stored);
        bool isChanged = Document != stored;
        _session.Start(Document, wasActive);
        if (isChanged || HasUnencryptedSecrets) _writer.RequestWrite();
        if (!Document.Exists) return;
        NodePauseState pause = Document.Pause;
        _individualPause.Restore(pause.Individual.At, pause.Individual.IsPaused ? pause.Individual.Until : null);
        _fleetPause.Restore(pause.Fleet?.Begun ?? default, pause.Fleet?.Until);
        _timer = this.RegisterGrainTimer(
            OnTick,
            new GrainTimerCreationOptions { DueTime = TickPeriod * _session.Spread, Period = TickPeriod, KeepAlive = true });
    }

    private Task StopAsync()
    {
        _timer?.Dispose();
        _timer = null;
        return _session.StopAsync();
    }

    private async Task OnTick()
    {
        if (!Document.Exists) return;
        _writer.OnTick();
        if (_placement.MayHaveDuplicates) _writer.VerifyOwnership();
        _session.OnTick();
        _relocator.OnTick();
        await ApplyDueChangesAsync();
    }

    /// <summary>Ends expired pauses and applies or ends observe mode, without waiting for the store.</summary>
    private async Task ApplyDueChangesAsync()
    {
        NodePauseState pause = Document.Pause;
        if (_fleetPause.HasExpired) pause = pause.ResumeWithFleet();
        if (_individualPause.HasExpired) pause = pause.ExpireIndividual(_time.GetUtcNow());
        if (pause == Document.Pause && ApplyObserveMode(Document) == Document) return;

        await ApplyUnstoredAsync(d => d with { Pause = pause });
    }

    private Task ApplyEditAsync(Func<NodeDocument, NodeDocument> edit)
    {
        _isInDoubt = true;
        return edit(Document) == Document ? Task.CompletedTask : ApplyUnstoredAsync(edit);
    }

    /// <summary>Restarts the session with a change, and stores it in the background.</summary>
    private async Task ApplyUnstoredAsync(Func<NodeDocument, NodeDocument> change)
    {
        await StopAsync();
        Document = change(_session.AddProgress(Document));
        Start(wasActive: false);
        _writer.RequestWrite();
    }
}
