using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.OpNode;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Runs the <see cref="NodeRunner"/> of one node on its grain's scheduler, and connects it to the silo.</summary>
/// <remarks>Writes, reports and backfill requests run in the background, so that their failure does not stop the node.</remarks>
internal sealed class NodeSession(string name, IGrainContext context, NodeServices silo, NodeProgressWriter writer, ILogger log)
    : INodeRunnerHost, IDisposable
{
    private static readonly TimeSpan MonitorInterval = TimeSpan.FromSeconds(1);

    /// <summary>A sidecar reports once a second, and the report of a deleted pod must not keep others out of service.</summary>
    private static readonly TimeSpan SidecarHeadLifetime = TimeSpan.FromSeconds(3);

    private readonly NodeBranchMonitor _branch = new(silo);
    private readonly NodeBackfill _backfill = new(name, silo.Grains, silo.Time);
    private readonly ClientHeadReporter _reporter = new(silo.Grains, log);
    private readonly OwnershipExchange _ownership = new(name, silo);
    private readonly TaskCompletionSource _firstPoll = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeFinalityMonitor _finality = new(silo);
    private NodeRunner? _runner;
    private (NodeAddress Node, ChainSpec Chain) _driven;   // the target of the current driver
    private PersistedNodeState _progress;
    private Task _chainChanged = Task.CompletedTask;
    private Task _running = Task.CompletedTask;
    private Task _monitoring = Task.CompletedTask;
    private CancellationTokenSource _stop = new();
    private Action? _abandonCall;
    private ulong? _opNodeTip;
    private (ulong Number, Instant At)? _sidecarHead;
    private ExecutionTimeAverage _executionTime;

    public string Name => name;

    /// <summary>The settings and pauses in effect. A command's changes appear here once they are stored.</summary>
    public NodeDocument Settings { get; private set; } = new();

    /// <inheritdoc cref="NodeReport.SettingsRevision"/>
    public Guid SettingsRevision { get; private set; }

    /// <summary>When <see cref="Settings"/> took effect.</summary>
    public Instant StartedAt { get; private set; }

    /// <summary>Monotonic time for the driver, so that adjusting the wall clock does not extend its delays.</summary>
    public SteadyTime Clock { get; } = new(silo.Time);

    public Instant Now => Clock.Now;

    public bool MayBeReplaced => silo.Placement.IsIsolated;

    public NodeDriver? Driver { get; private set; }

    public RpcPortMonitor Rpc { get; private set; } = new(silo, RpcPortHistory.None);

    /// <summary>
    /// The head of the RPC port while OpSync cannot read the Engine API. A client without another driver is stalled then, and
    /// an advancing port belongs to another client, so that client's port only replaces an unknown head.
    /// </summary>
    public BlockId? RpcHead =>
        HasNoOtherDriver && !_ownership.HasOtherInstance && (Progress.Head is not null || Rpc.IsHeadAdvancing) ? null : Rpc.Head;

    /// <summary>The height that the node's sidecar has just reported; or null.</summary>
    public ulong? SidecarHead => _sidecarHead is { } head && Now - head.At < SidecarHeadLifetime ? head.Number : null;

    public bool IsOnExcludedBranch => _branch.IsExcluded;

    public bool IsReorgedOut => _branch.IsReorgedOut;

    public FinalityComparison? Finality => _finality.Result;

    public NodeSyncTarget? Target { get; private set; }

    public (NodeStep Step, Instant Since, OwnWaitTimer OwnWaits)? PendingCall { get; private set; }

    /// <summary>How long the pending step has waited for the node, without its waits for OpSync; zero if there is none.</summary>
    public TimeSpan PendingTime => PendingCall is { } call ? Now - call.Since - call.OwnWaits.Elapsed : TimeSpan.Zero;

    /// <summary>Why the runner has ended; null while it runs.</summary>
    public string? Fault { get; private set; }

    public long FailedCalls { get; private set; }

    public long ForkchoiceViolations { get; private set; }

    /// <summary>The client's recent execution time per block, in seconds; null if unknown.</summary>
    public double? BlockSeconds => _executionTime.Seconds;

    /// <summary>The observations that survive a restart, with the latest head.</summary>
    public PersistedNodeState Progress => _progress with { Head = Driver?.Head ?? _progress.Head };

    /// <summary>Completes when the first call to the node has ended.</summary>
    public Task FirstPoll => _firstPoll.Task;

    public bool IsRunning => !_running.IsCompleted;

    public bool HasSlowCall => PendingTime >= PendingCallStatus.ResponseGracePeriod;

    public bool IsUnresponsive => HasSlowCall || Driver?.Status.State == NodeState.Unreachable;

    public NodeFollowDistance? FollowDistance =>
        Settings.KeptAt is { } text && NodeFollowDistance.TryParse(text, out NodeFollowDistance distance) ? distance : null;

    /// <summary>A trusted source identifies non-canonical blocks. Without one, the node's heads are checked against L1.</summary>
    public bool ChecksHeads => Settings.Kind == NodeKind.Engine
        && silo.Chains.Find(ChainId) is { Following.Source: null } && silo.Links.HasL1(ChainId);

    /// <summary>Jitter from 0 to 1, so that the periodic work of all nodes does not delay the same block.</summary>
    public double Spread => (uint)context.ActivationId.GetHashCode() / (double)uint.MaxValue;

    private ulong ChainId => Settings.ChainId;

    private bool HasNoOtherDriver => !Settings.ToSetup().IsReadOnly && (Settings.IsSoleDriver || _progress.IsSoleDriver);

    /// <param name="wasActive">True if the previous activation was the node's active driver until a moment ago.</param>
    public void Start(NodeDocument settings, bool wasActive)
    {
        if (settings.RpcHistory != Rpc.History) Rpc = new RpcPortMonitor(silo, settings.RpcHistory);
        if (settings.Url != Settings.Url || settings.ChainId != ChainId) _finality = new NodeFinalityMonitor(silo);
        _branch.ReorgedOutHead = settings.ReorgedOutHead;
        if (settings.Exclusion is { } exclusion) _branch.Restore(exclusion);
        Settings = settings;
        SettingsRevision = Guid.NewGuid();
        StartedAt = Now;
        _progress = settings.ToProgress();
        _stop = new CancellationTokenSource();
        if (settings.Exists) _running = RunAsync(wasActive, _stop.Token);
    }

    /// <summary>Returns a document with the current observations.</summary>
    public NodeDocument AddProgress(NodeDocument document) => document.WithProgress(Progress) with
    {
        RpcHistory = Rpc.History,
        ReorgedOutHead = _branch.ReorgedOutHead,
        Exclusion = _branch.Exclusion,
    };

    /// <summary>Cancels the call in flight, and returns once no further call can be made.</summary>
    public async Task StopAsync()
    {
        Cancel();
        await _running;
        await _monitoring;
        _progress = Progress;
        _runner = null;
        Driver = null;
        Target = null;
        silo.OpNodes.Remove(name);
    }

    /// <summary>Restarts the runner after a failure, and does the work that must continue while a step hangs.</summary>
    public void OnTick()
    {
        if (!IsRunning && !_stop.IsCancellationRequested) _running = RunAsync(wasActive: false, _stop.Token);

        // Only blocks that OpSync sends are timed, so the average would never show that the client was repaired.
        if (Driver is PassiveNodeDriver or EngineDriver { IsStandby: true }) _executionTime = default;
        ExchangeOpNodeStatus();
        _runner?.RepeatRejectionAsync().Ignore();
        _reporter.Flush();
    }

    public void OnSidecarHead(ulong number) => _sidecarHead = (number, Now);

    /// <summary>Ends the runner if the activation is discarded without a regular deactivation.</summary>
    public void Dispose() => Cancel();

    async Task<NodeSyncTarget?> INodeRunnerHost.FindTipAsync(CancellationToken stop)
    {
        (NodeSyncTarget? tip, _chainChanged) = await silo.Targets.FindAsync(ChainId);
        if (tip is { } found) tip = found.For(Driver?.Head) with { ClockAdjustment = Clock.ClockAdjustment };
        Target = FollowDistance is { } distance ? await FindLaggingTargetAsync(distance, tip, stop) : tip;
        Fault = null;
        _ownership.Update(Driver, Target, Clock);
        return Target;
    }

    Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken stop)
    {
        _ownership.Publish(Driver, Clock, isCalling: false);

        // Timers truncate to milliseconds, so the runner would spin through the last fraction of each wait.
        TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Ceiling(wait.Timeout.TotalMilliseconds));
        return wait.WakesOnUpdate
            ? _chainChanged.WaitAtMostAsync(timeout, silo.Time, stop)
            : _ownership.WaitAsync(Driver, timeout, stop);
    }

    async Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken stop)
    {
        _ownership.Publish(Driver, Clock, isCalling: true);
        if (step is NodeStep.Fetch fetch)
        {
            return new NodeStepResult.BackfillRequested(await _backfill.RequestAsync(_driven.Chain, fetch, Target?.Top, stop));
        }

        await _ownership.WaitWhileSuspendedAsync(stop);
        if (!await writer.ConfirmOwnershipAsync(stop)) Cancel();
        stop.ThrowIfCancellationRequested();
        OwnWaitTimer ownWaits = new(silo.Time);
        PendingCall = (step, Now, ownWaits);
        using CancellationTokenSource call = CancellationTokenSource.CreateLinkedTokenSource(stop);
        _abandonCall = call.Cancel;
        try
        {
            NodeStepResult reply = Driver is EngineDriver { Ownership.IsShared: true } && step is NodeStep.GetHeads poll
                ? await HedgedPoll.RunAsync(silo, _driven.Node, poll, ownWaits, call.Token)
                : await silo.Links.DoAsync(_driven.Node, step, ownWaits, call.Token);
            FailedCalls += reply.FailedCalls;
            if (reply is NodeStepResult.Pushed { ExecutionTime.Ticks: > 0 } pushed)
            {
                _executionTime.Add(pushed.Count, pushed.ExecutionTime);
            }

            return reply;
        }
        catch (OperationCanceledException) when (call.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            return new NodeStepResult.Outdated();
        }
        finally
        {
            _abandonCall = null;
            PendingCall = null;
            _firstPoll.TrySetResult();
        }
    }

    Task INodeRunnerHost.PersistAsync(PersistedNodeState persisted)
    {
        _progress = persisted;
        writer.RequestWrite();
        return Task.CompletedTask;
    }

    Task INodeRunnerHost.ReportAsync(ClientHeadStatus status)
    {
        _reporter.Report(ChainId, status);
        return Task.CompletedTask;
    }

    /// <summary>Cancels within the grain's turn. <c>CancelAsync</c> would use the thread pool.</summary>
    private void Cancel() => _stop.Cancel();

    private async Task RunAsync(bool wasActive, CancellationToken stop)
    {
        try
        {
            if (silo.Chains.Find(ChainId) is not { } chain) return;

            _driven = (NodePorts.AddressOf(Settings.ToSetup()), chain.Spec);
            _progress = Progress;
            Driver = CreateDriver(chain.Spec, wasActive);
            _runner = new NodeRunner(name, Driver, _progress, this)
            {
                IsPaused = Settings.Pause.IsPaused,
                PausedAt = Settings.Pause.Individual.At,
                IsKeptSafe = FollowDistance?.Rank > TrustRank.Signed,
                Spread = Spread,
            };
            if (_monitoring.IsCompleted) _monitoring = MonitorAsync([PollRpcAsync, CheckBranchAsync, CheckFinalityAsync], stop);
            await _runner.RunAsync(stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Expected when stopping.
        }
        catch (Exception e)
        {
            SharedLog.CallFailed(log, $"node {name}", e);   // the next tick restarts the runner
            Fault = $"Driving the node failed and will be retried: {e.GetBaseException().Message}";
        }
        finally
        {
            _ownership.Release();
        }
    }

    /// <summary>
    /// Repeats checks on the grain's scheduler, which <see cref="Loop"/> would leave. They share one timer, and a slow check
    /// delays only its own next run.
    /// </summary>
    private async Task MonitorAsync(Func<CancellationToken, Task>[] checks, CancellationToken stop)
    {
        Task[] runs = Array.ConvertAll(checks, static _ => Task.CompletedTask);
        while (!stop.IsCancellationRequested)
        {
            if (HasSlowCall && _ownership.IsCallSuperseded(Driver, Clock)) _abandonCall?.Invoke();
            for (int i = 0; i < checks.Length; i++)
            {
                if (runs[i].IsCompleted) runs[i] = CheckAsync(checks[i], stop);
            }

            await Task.Delay(MonitorInterval, silo.Time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(runs);
    }

    private async Task CheckAsync(Func<CancellationToken, Task> check, CancellationToken stop)
    {
        try
        {
            await check(stop);
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) SharedLog.CallFailed(log, $"node {name}", e);
        }
    }

    private async Task PollRpcAsync(CancellationToken stop)
    {
        RpcPortHistory before = Rpc.History;
        await Rpc.PollAsync(_driven.Node, _driven.Chain, Driver?.Head, Driver is { IsUnauthorized: true }, stop);
        if (Rpc.History != before) writer.RequestWrite();
    }

    private async Task CheckBranchAsync(CancellationToken stop)
    {
        BlockId? before = _branch.ReorgedOutHead;
        bool hadExclusion = _branch.Exclusion is not null;
        await CompareBranchAsync(stop);
        if (_branch.ReorgedOutHead != before || hadExclusion != (_branch.Exclusion is not null)) writer.RequestWrite();
    }

    private Task CompareBranchAsync(CancellationToken stop)
    {
        if (RpcHead is { } head) return _branch.CheckAsync(NodePorts.RpcOf(_driven.Node)!, _driven.Chain, head, stop);
        if (Driver is not { Head: not null } driver) return Task.CompletedTask;
        if (IsUnresponsive)
        {
            // The port has stayed near the last known head, and still shows whether that head was reorged out.
            return Rpc.Status == RpcPortStatus.Responding && NodePorts.RpcOf(_driven.Node) is { } rpc
                ? _branch.CheckAsync(rpc, _driven.Chain, driver.Head, stop)
                : Task.CompletedTask;
        }

        return _branch.CheckAsync(_driven.Node, _driven.Chain, driver.IsHeadUnconfirmed ? driver.Head : null, stop);
    }

    private Task CheckFinalityAsync(CancellationToken stop)
    {
        if (Settings.Kind != NodeKind.Engine || IsUnresponsive || Target is not { } target) return Task.CompletedTask;

        // A new client reports genesis as finalized, and a rewound one may keep a finalized block above its head.
        return Driver is { SafeAndFinalized.Finalized: { } finalized, Head: { } head }
            && finalized != _driven.Chain.Genesis && finalized.Number <= head.Number
            ? _finality.CheckAsync(_driven.Node, finalized, target, stop)
            : Task.CompletedTask;
    }

    private NodeDriver CreateDriver(ChainSpec chain, bool wasActive)
    {
        ulong newest = chain.ExpectedNumberAt((ulong)silo.Time.GetUtcNow().ToUnixTimeSeconds()) ?? chain.Genesis.Number;
        TimeSpan blockTime = chain.TimeOf(newest + 1) - chain.TimeOf(newest);
        NodeSetup setup = Settings.ToSetup();
        if (Settings.Pause.IsPaused || setup.IsReadOnly || Settings.AssignedClient is not null)
        {
            bool detectsStalls = setup.Driver == NodeSetup.Observe && !Settings.Pause.IsPaused;
            return new PassiveNodeDriver(Settings.Kind, _progress.Refused, Now, detectsStalls ? blockTime : null)
            {
                HasOnlyRpc = setup.HasOnlyRpc,
                Tip = FollowDistance is null ? silo.Links.GetTip(ChainId) : null,
            };
        }

        if (Settings.Kind == NodeKind.OpNode) return new OpNodeDriver(Now, _progress.Head?.Number, chain.Genesis.Number);

        Failover? failover = _progress.OpenFailover;
        if (failover is not null && failover.At > Now) failover = failover with { At = Now };
        return new EngineDriver(
            _ownership.Configure(new EngineDriverOptions
            {
                Mode = Settings.SyncMode,
                Tip = FollowDistance is null ? silo.Links.GetTip(ChainId) : null,
                WasActive = wasActive,
                WasStandby = _progress.IsStandby,
                WasOpNodeIdentified = _progress is { IsStandby: true, IsOpNodeIdentified: true },
                ChecksHeads = ChecksHeads,
                Genesis = chain.Genesis.Number,
                GenesisBlock = chain.Genesis,
                Refused = _progress.Refused,
                OpenFailover = failover,
                BlockTime = blockTime,
                IsBeforeCanyon = number => chain.ForkAt(chain.TimestampOf(number)) < Fork.Canyon,
                IsAlone = _progress.IsSoleDriver,
                IsSoleDriver = Settings.IsSoleDriver,
                Spread = Spread,
                OnViolation = RecordViolation,
            }),
            Now);
    }

    private void RecordViolation(string violation)
    {
        ForkchoiceViolations++;
        Log.ForkchoiceViolation(log, name, violation);
    }

    /// <summary>
    /// Returns the sync target of a client held at a lagging head. While that target is unknown, the previous one is kept.
    /// </summary>
    private async Task<NodeSyncTarget?> FindLaggingTargetAsync(
        NodeFollowDistance distance, NodeSyncTarget? tip, CancellationToken stop)
    {
        // Finality continues while the safe head is unknown, as after a source's execution-layer sync.
        BlockId? finalized = tip?.Finalized;
        bool hasFinalityPassed = finalized?.Number > Target?.Top.Number;
        ulong? fallback = hasFinalityPassed ? finalized?.Number : null;
        if (tip is { } newest && (newest.HeightOf(distance, _driven.Chain) ?? fallback) is { } height)
        {
            try
            {
                return await silo.Links.FindTipAsync(ChainId, newest, height, stop);
            }
            catch (IOException)
            {
                // The client is still polled while the store is unavailable.
            }
        }

        if (Target is not { } previous) return null;
        return new NodeSyncTarget(previous.Top, Finalized: hasFinalityPassed ? null : finalized);
    }

    /// <summary>
    /// Publishes an op-node's status, or passes it to the driver of a client on the same host after a failover.
    /// </summary>
    private void ExchangeOpNodeStatus()
    {
        if (Driver?.Server is not { } server) return;
        if (Driver is OpNodeDriver)
        {
            ulong? tip = Driver.Status.State == NodeState.AtTip ? Driver.Head?.Number : null;
            silo.OpNodes.Set(name, ChainId, server.Address, tip);
        }
        else if (Driver is EngineDriver { LatestFailover: { FailbackAt: null } failover } engine)
        {
            ulong? tip = silo.OpNodes.Find(ChainId, server.Address).Tip;
            if (tip > failover.Block && tip != _opNodeTip) engine.OnOpNodeAtTip(Now);
            _opNodeTip = tip;
        }
    }
}
