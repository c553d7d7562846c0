using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Grain host for <see cref="RangeSync"/>: passes it events and executes its commands.</summary>
/// <remarks>
/// <code>
/// chain, peers, store ──► event ──► RangeRunner ──► commands ──► call a peer or a block
///                           ▲                                            │
///                           └── in a later turn ◄── response ◄───────────┘
/// </code>
/// A turn starts calls to peer and block grains but does not await them. Each response is an event in its own turn, so that a
/// slow peer never delays the others. The core limits the number of in-flight calls. <see cref="RangeCalls"/> makes the calls,
/// <see cref="RangeEnding"/> ends the range, and <see cref="RangeReporter"/> builds its reports.
/// </remarks>
[GrainType("syncrange")]
internal sealed class SyncRangeGrain(
    [PersistentState("range", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores,
    WindowShares shares,
    SourceFailoverClient failoverClient,
    INodePlacement placement,
    IOptions<RangeSyncOptions> options,
    TimeProvider time,
    ILogger<SyncRangeGrain> log)
    : GrainWithDocument<RangeDocument>(state, new FencingEpoch(time)), ISyncRangeGrain, IRangeRunnerHost
{
    /// <summary>Delay before retrying a call that got no response.</summary>
    private static readonly TimeSpan CallRetryDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan GenerationCheckInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Time for which a context supersedes those with a lower sequence number. The chain resends it every 2 s, unless Orleans has
    /// ended that activation in favor of an earlier duplicate, whose numbers are lower.
    /// </summary>
    private static readonly TimeSpan ContextLifetime = TimeSpan.FromSeconds(10);

    /// <summary>Time for which the grain of an unknown range stays active, so that further late messages find it.</summary>
    private static readonly TimeSpan UnknownLifetime = TimeSpan.FromSeconds(10);

    /// <summary>Time for which a deleted range still reports its end to those that poll it.</summary>
    private static readonly TimeSpan DeletedLifetime = TimeSpan.FromSeconds(30);

    private readonly long _start = time.GetTimestamp();
    private readonly RangeEnding _ending = new(time);
    private readonly RangeReporter _reporter = new(placement.SiloName, time, log);
    private readonly RangeTrace _trace = new();
    private RangeRunner? _runner;
    private HeaderDownloader? _headers;
    private TimeSpan _confirmAt;
    private TimeSpan _generationCheckAt = GenerationCheckInterval;
    private Task _checkingGeneration = Task.CompletedTask;
    private IGrainTimer? _timer;
    private RangeKey _key;
    private long _contextSequence = -1;
    private TimeSpan _contextAt;
    private BlockRange[] _withheld = [];
    private bool _awaitsPruning;
    private string? _diskWait;
    private string _caller = "";
    private long _stateChanges;
    private int _lostSilos = placement.LostSilos;

    public TimeSpan Now => time.GetElapsedTime(_start);

    private RangeCalls Calls => field ??= new RangeCalls(GrainFactory, options.Value.CallTimeout, time, log);

    /// <summary>
    /// Log level for range events. Internal ranges start and end every few seconds, so they are logged at debug level.
    /// </summary>
    private LogLevel RangeLogLevel => Document.IsInternal ? LogLevel.Debug : LogLevel.Information;

    /// <summary>True from the start of the range until it ends.</summary>
    private bool IsOpen => Document.State != RangeState.Unknown && !Document.State.HasEnded();

    /// <summary>A late message or a poll activates a deleted range, which Orleans would keep for 15 minutes.</summary>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (Document.State != RangeState.Unknown) return Task.CompletedTask;
        _timer = this.RegisterGrainTimer(EndIfUnknown, new GrainTimerCreationOptions(UnknownLifetime, UnknownLifetime));
        return Task.CompletedTask;

        Task EndIfUnknown()
        {
            _timer?.Dispose();
            if (Document.State == RangeState.Unknown) DeactivateOnIdle();
            return Task.CompletedTask;
        }
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        bool isStop = reason.ReasonCode == DeactivationReasonCode.ShuttingDown;
        RangeStatus? status = _runner?.Status;
        if (isStop && status?.Result == RangeResult.None)
            Log.RangeInterrupted(log, RangeLogLevel, _key.RangeId, _key.ChainId, status.Unlinked, status.InFlight);
        _trace.End(isStop ? "Interrupted" : "Deactivated", status?.Stored);

        // In-flight calls will still complete, but this activation must not act on them. Clearing the runner ensures that.
        _runner = null;
        shares.Release(_key);
        return Task.CompletedTask;
    }

    public async Task<RangeReport> Start(StartRangeRequest request)
    {
        if (Document.State == RangeState.Unknown)
        {
            Document = RangeDocument.From(request);
            Document.Began = time.GetUtcNow();
            await BeginAsync(request.Context);
        }
        else if (IsOpen && HasOtherTarget(request))
        {
            await ReplaceTargetAsync(request);
        }
        else if (request.Context.AwaitsPruning && _runner?.Status.Result == RangeResult.None)
        {
            // The blocks that it has stored are about to be pruned, so the next activation reads the store again.
            _awaitsPruning = true;
            Stop();
        }
        else
        {
            await ContinueAsync(request.Context);
        }

        if (request.AnchorReorgReason is { } anchorReorgReason) Step(new RangeEvent.AnchorReorged(anchorReorgReason));
        return BuildReport();
    }

    public async Task<RangeReport> Poke(RangeContext context)
    {
        await ContinueAsync(context);
        return BuildReport();
    }

    public async Task SetContext(RangeContext context)
    {
        if (context.Sequence <= _contextSequence && Now - _contextAt < ContextLifetime) return;

        // A context that releases heights can overtake the message that another range has stored them.
        if (_withheld.Except(context.Withheld).Any()) await OthersStored(ended: true);
        _withheld = context.Withheld;
        _contextSequence = context.Sequence;
        _contextAt = Now;
        _ending.ReadLimit = context.ReadLimit;
        _ending.IsConfirmed = context.IsConfirmed;
        _caller = context.Caller;
        _reporter.AwaitedStall = context.AwaitedStall;
        if (IsOpen) Document.PostedBy = context.PostedBy ?? Document.PostedBy;   // persisted with the next write
        _runner?.Priority = context.Priority;
        _headers?.SetSources(context.Peers);
        if ((context.DiskWait ?? _diskWait) is not null) Step(new RangeEvent.DiskWait(context.DiskWait));
        _diskWait = context.DiskWait;
        Step(new RangeEvent.Withheld(context.Withheld));
        Step(context.ToPeers());
        if (context.PreferredPeer is { } preferred) Step(new RangeEvent.Preferred(new PeerKey(preferred)));
    }

    public Task Deliver(ReplyBatch batch)
    {
        if (_runner is null && IsOpen) return Task.CompletedTask;
        foreach (FetchReply reply in batch.Items)
        {
            if (reply.Block is not { } block) continue;
            _reporter.BytesReceived += block.Size;

            // The core of an ended range rejects late blocks. Without a core, they must be rejected here.
            if (_runner is null && !reply.IsQueued) Reject(block.Id);
        }

        _runner?.OnReplies(batch.Items, isCurrent: batch.Generation == _key.Generation);
        if (batch.Items.Any(static r => r.Outcome == FetchOutcome.OurFault)) CheckGeneration();
        return Task.CompletedTask;
    }

    public Task Acknowledge(AckBatch batch)
    {
        _trace.Durable();
        Step(new RangeEvent.Acknowledged(batch.Items));
        return Task.CompletedTask;
    }

    public Task ReportQueued(QueueNotice notice)
    {
        Step(new RangeEvent.StoreQueued(notice.Heights, notice.IsReleased));
        return Task.CompletedTask;
    }

    public Task StoreChanged(string? problem)
    {
        Step(new RangeEvent.StoreState(problem));
        return Task.CompletedTask;
    }

    public async Task OthersStored(bool ended)
    {
        if (_runner?.Status.Cursor is not { } cursor || stores.Find(_key.ChainId) is not { } store) return;

        // While the other range is running, only a run that reaches the cursor is useful.
        if (!ended && await store.GetCanonicalAsync(cursor, CancellationToken.None) is null) return;

        // Clip runs at the cursor, since trust enters a run only at its top. Do not clip them at the heights that other ranges
        // fetch: such a piece would overlap the previously known run, and its lower part would be fetched again.
        BlockRange reach = new(Document.First, cursor);
        foreach (BlockRun run in await store.GetRunsAsync(reach, TrustRank.Caller, CancellationToken.None))
        {
            _ending.RaisesRank = true;
            Step(new RangeEvent.RunStored(run));
        }
    }

    public async Task Pause(bool on, RangePause? by = null)
    {
        if (!IsOpen) return;
        Document.State = on ? RangeState.Paused : RangeState.Running;
        Document.PausedBy = by;
        _trace.AddEvent(on ? "paused" : "resumed");
        Step(new RangeEvent.Pause(on));
        await WriteAsync();
    }

    public async Task Cancel()
    {
        Step(new RangeEvent.Cancel());

        // The range is still open if it has no core, or if the core has ended and the store is still being updated.
        if (IsOpen && !await TryAsync(_ending.WriteAsync(Document, RangeState.Cancelled, WriteAsync))) DeactivateOnIdle();
        await _ending.Written;
    }

    public async Task Delete()
    {
        if (Document.State == RangeState.Unknown) Document.State = RangeState.Cancelled;   // ignores a late start
        else await Cancel();
        try
        {
            await ClearAsync();
        }
        catch
        {
            DeactivateOnIdle();   // only a new activation can try again
            throw;
        }

        _timer?.Dispose();
        _timer = this.RegisterGrainTimer(End, new GrainTimerCreationOptions(DeletedLifetime, DeletedLifetime));

        Task End()
        {
            DeactivateOnIdle();
            return Task.CompletedTask;
        }
    }

    public Task<RangeReport> GetReport()
    {
        RangeReport report = BuildReport();
        return report.IsProven && !Document.IsInternal && stores.Find(report.ChainId) is { } store
            ? _reporter.Pruned.AnnotateAsync(report, store)
            : Task.FromResult(report);
    }

    void IRangeRunnerHost.RequestBlocks(PeerKey peer, BlockRequest[] items, int priority, bool isUnproductive) =>
        _ = FetchAsync(
            peer,
            new FetchBatch(_key, items, priority, Document.AnchorRank) { Caller = _caller, IsUnproductive = isUnproductive });

    void IRangeRunnerHost.Promote(BlockId[] blocks) => _ = PromoteAsync(blocks);

    void IRangeRunnerHost.ReportMisbehavior(MisbehaviorReport report) => Calls.NotifyPeer(
        report.Peer, grain => grain.ReportHashMismatch(new(_key.ChainId, report.Sent, report.Trusted, Document.AnchorRank)));

    void IRangeRunnerHost.CreditVerified(PeerKey peer, int blocks) => Calls.NotifyPeer(peer, p => p.ReportVerified(blocks));

    void IRangeRunnerHost.Cancel(PeerKey peer, ulong[]? requestIds) =>
        Calls.NotifyPeer(peer, grain => requestIds is null ? grain.Cancel(_key) : grain.CancelRequests(_key, requestIds));

    WindowShare IRangeRunnerHost.Claim(int priority, WindowShare wanted, long held) =>
        shares.UpdateClaim(_key, priority, wanted, time.GetElapsedTime(0), held);

    void IRangeRunnerHost.OnStepped(RangeCommands done)
    {
        foreach (HashConflict found in done.Conflicts) _reporter.RecordConflict(found, _key.RangeId, Document.IsInternal);
        if (Document.State != RangeState.Paused) _ = _headers?.ContinueAsync(_runner?.Cursor);
    }

    void IRangeRunnerHost.Finish(RangeResult result) => _ = FinishAsync(result);

    /// <remarks>If the range ended in a previous activation, <see cref="_key"/> was never set in this one.</remarks>
    public void Reject(BlockId block) => Calls.Reject(RangeGrainKey.Parse(this).ChainId, block);

    private async Task ContinueAsync(RangeContext context)
    {
        if (!IsOpen) return;
        await (_runner is null ? BeginAsync(context) : SetContext(context));
        if (IsOpen && HasFailedWrite) await TryAsync(WriteAsync());   // otherwise a restart would revert a pause or resume
    }

    /// <summary>
    /// Starts the core. Increments the generation with a conditional write before sending any request, so that only one of two
    /// activations can continue.
    /// </summary>
    private async Task BeginAsync(RangeContext context)
    {
        RangeDocument document = Document;
        (ulong chainId, string rangeId) = RangeGrainKey.Parse(this);
        IBlockStore store = stores.Find(chainId)
            ?? throw new SiloNotReadyException(
                $"This silo has no store for chain {chainId}; add the chain to its configuration.");
        bool wasWaiting = _awaitsPruning;
        _awaitsPruning = context.AwaitsPruning;
        if (_awaitsPruning && wasWaiting) return;
        await WriteAsync();
        if (_awaitsPruning) return;
        _key = new RangeKey(chainId, rangeId, document.Generation);

        RangeTarget target = document.ToTarget();
        BlockRange wanted = new(target.Range.First, Math.Max(target.Range.Last, target.Anchor.Number));
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(wanted, TrustRank.Caller, CancellationToken.None);
        _ending.RaisesRank |= runs.Count > 0;

        _trace.Begin(chainId, rangeId, document.First, document.Last, (int)document.Generation);
        Log.RangeStarts(
            log, RangeLogLevel, rangeId, chainId, document.First, document.Last, target.Anchor.Block, document.Generation);
        int seed = unchecked((int)(this.GetGrainId().GetUniformHashCode() + document.Generation));
        RangeSyncOptions limits = options.Value.ForCluster(placement.Silos, new WindowShare(shares.Bytes, shares.Blocks));
        RangeSync core = new(target, limits, runs, seed, stores.SpecOf(chainId)?.Network);
        _runner = new RangeRunner(core, this);
        _headers = new HeaderDownloader(
            _key, new HeaderSyncCursor(target.Anchor.Block, target.Range.First, runs), failoverClient, time, Step);
        _timer?.Dispose();
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions(RangeRunner.TickPeriod, RangeRunner.TickPeriod) { KeepAlive = true });
        if (document.Deadline is { } deadline) Step(new RangeEvent.Deadline(Now + (deadline - time.GetUtcNow())));
        if (document.State == RangeState.Paused) Step(new RangeEvent.Pause(true));
        await SetContext(context);
        Step(new RangeEvent.Tick());
    }

    private bool HasOtherTarget(StartRangeRequest request) =>
        (request.Anchor.Hash, request.AnchorRank, request.Last) != (Document.AnchorHash, Document.AnchorRank, Document.Last);

    /// <summary>
    /// Replaces an anchor that was reorged out or withdrawn. The range keeps its stored blocks and discards the unstored ones
    /// fetched for the previous anchor.
    /// </summary>
    private Task ReplaceTargetAsync(StartRangeRequest request)
    {
        Stop();
        (Document.AnchorNumber, Document.AnchorHash, Document.AnchorRank) = new Anchor(request.Anchor, request.AnchorRank);
        Document.Last = request.Last;
        return WriteAsync();
    }

    /// <summary>Discards the core. Only the next activation starts another, so it gets no responses to these requests.</summary>
    private void Stop()
    {
        RangeRunner? previous = _runner;
        _runner = null;
        _timer?.Dispose();
        previous?.Abandon();
        DeactivateOnIdle();
    }

    private async Task OnTick()
    {
        if (!Epoch.IsHeld && !await ConfirmAsync()) return;
        Epoch.Renew();
        int lostSilos = placement.LostSilos;
        if (lostSilos != _lostSilos) Step(new RangeEvent.SiloLost());
        _lostSilos = lostSilos;
        _runner?.Tick();
    }

    /// <summary>
    /// Of two activations on silos with different views of the cluster, Orleans may keep the earlier one. The links then cancel
    /// its requests, which looks like low memory. Its write conflicts, so a new activation with a higher generation replaces it.
    /// </summary>
    private void CheckGeneration()
    {
        if (Now < _generationCheckAt || !_checkingGeneration.IsCompleted) return;
        if (!IsOpen || _runner?.Status.Stall != StallReason.MemoryShort) return;
        _generationCheckAt = Now + GenerationCheckInterval;
        _checkingGeneration = TryAsync(WriteAsync());
    }

    /// <summary>After a possible freeze, writes the state to check whether a later activation has taken over.</summary>
    /// <returns>False if one has, or if the check failed.</returns>
    private async Task<bool> ConfirmAsync()
    {
        if (Now < _confirmAt) return false;
        if (await TryAsync(WriteAsync())) return true;
        _confirmAt = Now + CallRetryDelay;
        return false;
    }

    private void Step(RangeEvent input) => _runner?.Step(input);

    private async Task FetchAsync(PeerKey peer, FetchBatch batch)
    {
        // If this activation was frozen, another one may have replaced it. Send nothing until the next tick has checked.
        FetchBatchResult? response = Epoch.IsHeld ? await Calls.FetchAsync(peer, batch) : null;
        response ??= new FetchBatchResult(0, CallRetryDelay, RefusalReason.Unreachable);
        _runner?.OnAccepted(peer, batch.Items, response.Accepted, response.RetryAfter, response.Reason, response.Silo);
    }

    private async Task PromoteAsync(BlockId[] blocks)
    {
        PromoteVerdict[] verdicts = await Calls.PromoteAsync(_key, blocks, Document.AnchorRank);
        _ending.RaisesRank |= verdicts.Contains(PromoteVerdict.Stored);
        Step(new RangeEvent.PromoteAnswered(
            [.. blocks.Zip(verdicts, static (block, verdict) => new PromoteReply(block, verdict.ToOutcome()))]));
    }

    private async Task FinishAsync(RangeResult result)
    {
        _timer?.Dispose();
        shares.Release(_key);
        Log.RangeEnded(log, RangeLogLevel, _key.RangeId, _key.ChainId, result.ToString());
        _trace.End(result.ToString(), _runner?.Status.Stored);
        try
        {
            RangeStatus? end = _runner?.Status;
            string text = end?.StallText ?? "";
            if (result == RangeResult.Complete && stores.Find(_key.ChainId) is { } store)
                text = await _ending.UpdateStoreAsync(store, Document, end);
            if (!IsOpen) return;   // canceled in the meantime

            _ending.Record(Document, result, text);
            _reporter.RecordTotals(Document, end, _runner?.Priority ?? 0);
            await _ending.WriteAsync(Document, result.ToState(), WriteAsync);
            if (_runner is not null) NotifyChain();   // a deactivated grain cannot make calls; the chain will poll
        }
        catch (Exception e)
        {
            // Catch everything, since this task is not awaited: a range whose end is not persisted would appear to run forever.
            // The next activation starts from the persisted state and ends the range again.
            if (_runner is null) return;   // already deactivated
            Log.EndNotWritten(log, _key.RangeId, e);
            DeactivateOnIdle();
        }
        finally
        {
            if (!IsOpen) ReleaseRunner();
        }
    }

    /// <summary>The core's window takes about 200 kB, and the activation may stay for a long time to answer polls.</summary>
    private void ReleaseRunner()
    {
        if (_runner is { } ended) _reporter.KeepFinalProgress(ended, _headers);
        _runner = null;
        _headers = null;
    }

    /// <summary>
    /// Reports the range's state to the chain. One-way: if the message is lost, the chain's polling picks up the state.
    /// </summary>
    private void NotifyChain() =>
        _ = GrainFactory.GetChain(_key.ChainId)
            .RangeStateChanged(new RangeStateChange(_key.RangeId, _key.Generation, ++_stateChanges, Document.State));

    private RangeReport BuildReport()
    {
        (ulong chainId, string rangeId) = RangeGrainKey.Parse(this);
        RangeReport persisted = RangeReporter.BuildPersisted(chainId, rangeId, Document, _ending.GetWrittenState(Document));
        return _reporter.AddProgress(persisted, _awaitsPruning, _runner, _headers);
    }
}
