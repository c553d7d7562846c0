using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Grains.Ranges;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using Orleans.Runtime.Placement;

namespace OpSync.Grains.Nodes;

/// <summary>Stores the settings of one node and hosts its <see cref="NodeRunner"/>. The silo makes the RPC calls.</summary>
/// <remarks>
/// The sync position is not grain state: the node reports which blocks it has. After a crash, another silo resumes from there.
/// </remarks>
[GrainType("node")]
internal sealed partial class NodeGrain(
    [PersistentState("node", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    SecretBox box, INodeLinks links, SyncTargetWatcher targets, OpNodeDirectory opNodes,
    INodePlacement placement, IHeadSourcePoller poller, IPairLink pair, TimeProvider time,
    ILogger<NodeGrain> log)
    : GrainWithDocument<NodeDocument>(state, new FencingEpoch(time)), INodeGrain, IRemindable, INodeRunnerHost
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>Minimum time between migrations to another silo.</summary>
    private static readonly TimeSpan MigrationIntervalMin = TimeSpan.FromMinutes(5);

    private NodeDriver? _driver;
    private NodeRunner? _runner;
    private (NodeAddress Node, ChainSpec Chain) _driven;   // the target of the current driver
    private NodeSyncTarget? _tip;
    private HeadsReport? _heads;
    private readonly SteadyTime _steady = new(time);
    // Boot time: pauses also expire during system suspend.
    private readonly PauseDeadline _individualPause = new(new SteadyTime(BootTime.Of(time)));
    private readonly PauseDeadline _fleetPause = new(new SteadyTime(BootTime.Of(time)));
    private (NodeStep Step, Instant Since)? _pendingCall;
    private string? _fault;
    private Task _running = Task.CompletedTask;
    private CancellationTokenSource _stop = new();
    private IGrainTimer? _timer;
    private string? _rangeId;
    private ulong? _opNodeTip;
    private readonly long _activatedAt = time.GetTimestamp();
    private long _failedCalls;
    private ExecutionTimeAverage _executionTime;

    private string Name => this.GetPrimaryKeyString();

    /// <summary>Monotonic time for the driver, so that adjusting the wall clock does not extend its delays.</summary>
    public Instant Now => _steady.Now;

    private double Spread => (uint)GrainContext.ActivationId.GetHashCode() / (double)uint.MaxValue;

    private bool IsKnown => Document.ChainId != 0;

    private NodeFollowDistance? FollowDistance =>
        Document.KeptAt is { } text && NodeFollowDistance.TryParse(text, out NodeFollowDistance distance) ? distance : null;

    protected override (string Name, bool IsNeeded)? Reminder => ("node", IsKnown);

    /// <summary>The document is encrypted: it contains the node's JWT secret, and the URL may contain a password.</summary>
    protected override SecretBox? Box => box;

    /// <summary>A trusted source identifies non-canonical blocks. Without one, the node's heads are checked against L1.</summary>
    private bool ChecksHeads => Document.Kind == NodeKind.Engine
        && poller.Find(Document.ChainId) is { Following.Source: null } && links.HasL1(Document.ChainId);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Start();
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => StopAsync();

    public async Task<NodeReport> Configure(NodeSetup setup)
    {
        if (_running.IsCompleted || Change(Document) != Document) await ChangeAsync(Change);
        return BuildReport();

        NodeDocument Change(NodeDocument previous)
        {
            bool isSameNode = (previous.ChainId, previous.Kind, previous.Url) == (setup.ChainId, setup.Kind, setup.Url);

            // Keep the previous secret while the secret file is missing.
            bool keepsSecret =
                (isSameNode && setup.Lacks is not null) || previous.JwtSecret.AsSpan().SequenceEqual(setup.JwtSecret);
            return previous with
            {
                ChainId = setup.ChainId,
                Kind = setup.Kind,
                Url = setup.Url,
                JwtSecret = keepsSecret ? previous.JwtSecret : setup.JwtSecret,
                SyncMode = setup.SyncMode,
                SkipsStartCheck = setup.SkipsStartCheck,
                IsConfigured = setup.IsConfigured,
                WasAddedByCommand = previous.IsConfigured
                    ? previous.WasAddedByCommand : setup.IsConfigured && previous.ChainId != 0,
                Rpc = setup.Rpc,
                Lacks = setup.Lacks,
                HasSupernode = setup.HasSupernode,
                IsSoleDriver = setup.IsSoleDriver,
                KeptAt = setup.Head,
                Head = isSameNode ? previous.Head : null,
                Refused = isSameNode ? previous.Refused : null,
                OpenFailover = isSameNode && !setup.HasSupernode ? previous.OpenFailover : null,
            };
        }
    }

    public async Task<NodeReport?> Pause(bool on)
    {
        if (!IsKnown) return null;
        await ChangeAsync(d => d with
        {
            IsPaused = on,
            PausedAt = time.GetUtcNow(),
            PausedUntil = null,
            PausedWithAll = on ? d.PausedWithAll : null,
            IsResumed = !on,
            ExemptSince = !on && d.PausedWithAll is not null ? time.GetUtcNow() : d.ExemptSince,
        });
        return BuildReport();
    }

    public async Task<NodeReport?> PauseUntil(DateTimeOffset until, string reason)
    {
        if (!IsKnown) return null;
        if (!Document.IsPaused || Document.PausedUntil is not null)
        {
            DateTimeOffset now = time.GetUtcNow();
            await ChangeAsync(
                d => d with { IsPaused = true, PausedAt = now, PausedUntil = until, PausedFor = reason, IsResumed = false });
        }

        return BuildReport();
    }

    public async Task PauseWithFleet(DateTimeOffset until, string reason)
    {
        if (IsLocked) return;

        // Also while the node is removed or not yet configured, so that it starts paused. An earlier resume is cleared, because
        // it would end this pause on the other instance of an HA pair.
        await ChangeAsync(d => d with
        {
            PausedWithAll = new NodePause(time.GetUtcNow(), until, reason),
            IsResumed = false,
            ExemptSince = null,
        });
    }

    public async Task ResumeWithFleet()
    {
        if (Document.PausedWithAll is not null) await ChangeAsync(static d => d with { PausedWithAll = null });
    }

    public Task<NodeOverrides?> GetOverrides() => Task.FromResult(!IsKnown ? null : new NodeOverrides
    {
        Setup = new NodeSetup
        {
            ChainId = Document.ChainId,
            Kind = Document.Kind,
            Url = Document.Url,
            JwtSecret = Document.JwtSecret,
            SyncMode = Document.SyncMode,
            SkipsStartCheck = Document.SkipsStartCheck,
            IsConfigured = Document.IsConfigured,
            Rpc = Document.Rpc,
            Head = Document.KeptAt,
            HasSupernode = Document.HasSupernode,
            IsSoleDriver = Document.IsSoleDriver,
        },
        IsPaused = Document.IsPaused,
        At = Document.PausedAt,
        Left = _individualPause.Remaining,
        Why = Document.PausedFor,
        IsResumed = Document.IsResumed,
        WasAddedByCommand = Document.WasAddedByCommand,
        ExemptSince = Document.ExemptSince,
    });

    public async Task<NodeOverrides?> ApplyPairPause(bool isPaused, bool isResumed, TimeSpan? remaining, string reason)
    {
        if (!IsKnown) return null;
        DateTimeOffset now = time.GetUtcNow();
        await ChangeAsync(d => d with
        {
            IsPaused = isPaused,
            PausedAt = now,
            PausedUntil = isPaused ? now + remaining : null,
            PausedFor = reason,
            PausedWithAll = isResumed ? null : d.PausedWithAll,
            IsResumed = isResumed,
            ExemptSince = isResumed && d.PausedWithAll is not null ? now : d.ExemptSince,
        });
        return await GetOverrides();
    }

    public async Task<bool> Remove()
    {
        if (!IsKnown && !IsLocked) return false;

        // Pauses belong to the name, so that a deployment that drops and restores the node's entry does not resume it. Removing
        // a node by command ends its individual pause.
        await ChangeAsync(static d => new NodeDocument
        {
            Epoch = d.Epoch,
            Own = d.IsConfigured ? d.Own : null,
            IsResumed = d.IsConfigured && d.IsResumed,
            PausedWithAll = d.PausedWithAll,
            ExemptSince = d.ExemptSince,
        });
        DeactivateOnIdle();
        return true;
    }

    public Task Poke()
    {
        Start();
        return Task.CompletedTask;
    }

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await OnReminderAsync();
        await Poke();
    }

    public Task<NodeReport?> GetReport() => Task.FromResult(IsKnown ? BuildReport() : IsLocked ? BuildLockedReport() : null);

    /// <summary>
    /// Persists new settings and restarts the driver with them. If the write fails, restarts with the previous settings.
    /// </summary>
    private async Task ChangeAsync(Func<NodeDocument, NodeDocument> change)
    {
        await StopAsync();
        try
        {
            await ReplaceAsync(change(Document));
        }
        finally
        {
            Start();
        }
    }

    private void Start()
    {
        if (!IsKnown || _timer is not null) return;
        _individualPause.Restore(Document.PausedAt, Document.IsPaused ? Document.PausedUntil : null);
        _fleetPause.Restore(Document.PausedWithAll?.Begun ?? default, Document.PausedWithAll?.Until);
        _stop = new CancellationTokenSource();
        _running = RunAsync(_stop.Token);

        // The timer keeps the activation alive and restarts the runner after a failure.
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = RetryAfter, Period = RetryAfter, KeepAlive = true });
    }

    private async Task OnTick()
    {
        if (_fleetPause.HasExpired) await ResumeWithFleet();
        if (_individualPause.HasExpired)
            await ChangeAsync(d => d with { IsPaused = false, PausedAt = time.GetUtcNow(), PausedUntil = null });
        if (_running.IsCompleted && IsKnown && !_stop.IsCancellationRequested) _running = RunAsync(_stop.Token);

        if (_pendingCall is null && time.GetElapsedTime(_activatedAt) >= MigrationIntervalMin
            && placement.FindOther(Name) is { } targetSilo)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, targetSilo);
            MigrateOnIdle();
            return;
        }

        ExchangeOpNodeStatus();
        _runner?.RepeatRejectionAsync().Ignore();

        // The chain keeps advancing while the node is busy, unresponsive or in a backoff.
        if (_heads is not null) targets.RefreshAsync(Document.ChainId).Ignore();
    }

    /// <summary>
    /// Publishes an op-node's status, or passes it to the driver of a client on the same host after a failover.
    /// </summary>
    private void ExchangeOpNodeStatus()
    {
        if (_driver?.Server is not { } server) return;
        if (_driver is OpNodeDriver)
        {
            ulong? tip = _driver.Status.State == NodeState.AtTip ? _driver.Head?.Number : null;
            opNodes.Set(Name, Document.ChainId, server.Address, tip);
        }
        else if (_driver is EngineDriver { LatestFailover: { FailbackAt: null } failover } engine)
        {
            ulong? tip = opNodes.Find(Document.ChainId, server.Address).Tip;
            if (tip > failover.Block && tip != _opNodeTip) engine.OnOpNodeAtTip(Now);
            _opNodeTip = tip;
        }
    }

    private async Task StopAsync()
    {
        _timer?.Dispose();
        _timer = null;
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Document.Head = _driver?.Head ?? Document.Head;
        _driver = null;
        _runner = null;
        _tip = null;
        opNodes.Remove(Name);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            if (poller.Find(Document.ChainId) is not { } chain) return;

            NodeAddress node = new(
                Document.ChainId, Document.Kind, new Uri(Document.Url),
                Document.JwtSecret is { } secret ? new JwtSecret(secret) : null, Document.SkipsStartCheck,
                Document.Rpc is { } rpc ? new Uri(rpc) : null);
            _driver = CreateDriver(chain.Spec);
            _driven = (node, chain.Spec);
            PersistedNodeState persisted =
                new(Document.Head, Document.Refused, Document.IsAlone, Document.Returns, Document.OpenFailover);
            _runner = new NodeRunner(Name, _driver, persisted, this)
            {
                IsPaused = Document.IsHalted,
                PausedAt = Document.PausedAt,
                IsKeptSafe = FollowDistance?.Rank > TrustRank.Signed,
                Spread = Spread,
            };
            await _runner.RunAsync(stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Expected when stopping.
        }
        catch (Exception e)
        {
            Log.CallFailed(log, $"node {Name}", e);   // this task is not awaited; the next tick restarts it
            _fault = $"Driving the node failed and will be retried: {e.GetBaseException().Message}";
        }
    }

    async Task<NodeSyncTarget?> INodeRunnerHost.FindTipAsync(CancellationToken stop)
    {
        (_heads, NodeSyncTarget? tip) = await targets.FindAsync(Document.ChainId).WaitAsync(stop);
        tip = tip?.For(_driver?.Head);
        _tip = FollowDistance is { } distance ? await FindTipAsync(distance, tip, _driven.Chain, stop) : tip;
        _fault = null;
        return _tip;
    }

    async Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken stop)
    {
        using IDisposable? early = wait.Delivered is { } taken && FollowDistance is null
            ? links.ExpectBlock(_driven.Node, taken, stop)
            : null;
        await (wait.WakesOnUpdate
            ? targets.WaitAsync(Document.ChainId, _heads!.Sequence, wait.Timeout, stop) : Task.Delay(wait.Timeout, time, stop));
    }

    Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken stop) =>
        step is NodeStep.Fetch fetch ? RequestBackfillAsync(fetch) : ExecuteStepAsync(_driven.Node, step, stop);

    Task INodeRunnerHost.PersistAsync(PersistedNodeState persisted)
    {
        (Document.Head, Document.Refused, Document.IsAlone, Document.Returns, Document.OpenFailover) = persisted;
        return WriteAsync();
    }

    async Task INodeRunnerHost.ReportAsync(ClientHeadStatus status)
    {
        try
        {
            await GrainFactory.GetHeads(Document.ChainId).ReportClientHead(
                new ClientHeadUpdate(
                    status.Node, status.Client, status.Machine, status.Executed, status.Refused, status.Run, status.IsWitness));
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // The report is resent soon. Keep driving the node in the meantime.
        }
    }

    /// <summary>
    /// Returns the sync target of a client held at a lagging head. While that target is unknown, the previous one is kept.
    /// </summary>
    private async Task<NodeSyncTarget?> FindTipAsync(
        NodeFollowDistance distance, NodeSyncTarget? tip, ChainSpec chain, CancellationToken stop) =>
        tip is { } newest && newest.HeightOf(distance, chain) is { } height
            ? await links.FindTipAsync(Document.ChainId, newest, height, stop)
            : _tip is { } before ? new NodeSyncTarget(before.Top) : null;

    private async Task<NodeStepResult> ExecuteStepAsync(NodeAddress node, NodeStep step, CancellationToken stop)
    {
        // Fencing: the write of a replaced activation fails, even after a freeze, so a node never has two drivers.
        if (!Epoch.IsHeld) await WriteAsync();
        Epoch.Renew();
        _pendingCall = (step, Now);
        try
        {
            NodeStepResult reply = await links.DoAsync(node, step, stop);
            _failedCalls += reply.FailedCalls;
            if (reply is NodeStepResult.Pushed { ExecutionTime.Ticks: > 0 } pushed)
                _executionTime.Add(pushed.Count, pushed.ExecutionTime);
            return reply;
        }
        finally
        {
            _pendingCall = null;
        }
    }

    private NodeDriver CreateDriver(ChainSpec chain)
    {
        if (Document.IsHalted || Document.HasSupernode) return new PassiveNodeDriver(Document.Kind, Document.Refused, Now);
        if (Document.Kind == NodeKind.OpNode) return new OpNodeDriver(Now, Document.Head?.Number, chain.Genesis.Number);
        ulong newest = chain.ExpectedNumberAt((ulong)time.GetUtcNow().ToUnixTimeSeconds()) ?? chain.Genesis.Number;
        return new EngineDriver(
            new EngineDriverOptions
            {
                Mode = Document.SyncMode,
                ChecksHeads = ChecksHeads,
                Genesis = chain.Genesis.Number,
                Refused = Document.Refused,
                OpenFailover = Document.OpenFailover is { } open ? open with { At = open.At < Now ? open.At : Now } : null,
                BlockTime = chain.TimeOf(newest + 1) - chain.TimeOf(newest),
                IsAlone = Document.IsAlone,
                IsSoleDriver = Document.IsSoleDriver && pair.Address is null,   // in an HA pair, one instance must stand by
                Spread = Spread,
            },
            Now);
    }

    /// <summary>Requests a backfill of the blocks that the node needs. Overlapping ranges share their downloads.</summary>
    private async Task<NodeStepResult> RequestBackfillAsync(NodeStep.Fetch fetch)
    {
        IChainGrain chain = GrainFactory.GetChain(Document.ChainId);
        string blocks = $"The node needs blocks from {fetch.First} on, which are not stored";
        if (fetch.Last - fetch.First >= NodeRetentionHold.FetchMax)
        {
            return new NodeStepResult.BackfillRequested(
                $"{blocks}. They are too many to backfill: restore it from a newer snapshot.");
        }

        if (_rangeId is { } open)
        {
            RangeReport range = await GrainFactory.GetRange(Document.ChainId, open).GetReport();
            if (range.State == RangeState.Unknown || range.State.HasEnded())
            {
                _rangeId = null;
            }
            else
            {
                return new NodeStepResult.BackfillRequested(
                    $"{blocks} yet. They are being fetched: {range.Stored} so far. {range.StallText}".TrimEnd());
            }
        }

        RangePostResult posted = await chain.PostRange(
            new RangePost(
                fetch.First, _tip!.Value.Top.Number, _tip.Value.Top, TrustRank.Signed, null, 1, Purpose: $"node/{Name}"));
        _rangeId = posted.RangeId;
        return new NodeStepResult.BackfillRequested(
            posted.Refusal is { } refusal ? $"{blocks}: {refusal}" : $"{blocks} yet. They are being fetched.");
    }

    private NodeReport BuildLockedReport() => new()
    {
        Name = Name,
        ChainId = 0,
        Address = "",
        State = NodeState.Stopped,
        Text = "Cannot decrypt the node's settings. Restore the identity key of the service, or add the node again.",
        Since = time.GetUtcNow(),
    };

    /// <summary>
    /// Returns the status of a paused node. The node is still polled, so the text also shows whether it is unreachable.
    /// </summary>
    private NodeStatusView PausedStatus(NodeStatusView? seen)
    {
        string unreachableText = seen?.State == NodeState.Unreachable ? " " + seen.Value.Text : "";
        return new NodeStatusView(
            NodeState.Paused, (Document.PauseText + unreachableText).Trim(),
            Document.IsPaused ? Document.PausedAt : Document.PausedWithAll!.Begun);
    }
}
