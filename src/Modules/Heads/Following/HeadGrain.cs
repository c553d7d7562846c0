using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Modules.Heads.Following;

/// <summary>Follows the tip of one chain with a <see cref="HeadReconciler"/>.</summary>
/// <remarks>
/// <code>
/// calls    gossip  source  gossip         each queues its update and returns immediately
///            ▼       ▼       ▼
/// passes   [ reconcile ───── ][ next ]    one at a time; each drains the updates since the previous one
/// </code>
/// Callers therefore never wait for a slow store, and a reconcile pass never overwrites updates that arrive while it runs.
/// </remarks>
[GrainType("heads"), Reentrant]
internal sealed class HeadGrain(
    [PersistentState("heads", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, IHeadSourcePoller poller, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<HeadGrain> log)
    : GrainWithDocument<HeadDocument>(state, new FencingEpoch(time)), IHeadGrain, IGrainMigrationParticipant
{
    private const string ResponsesKey = "opsync.heads.responses";
    private const string InferenceKey = "opsync.heads.inference.1";

    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>Tick interval while the reconciler is idle. It limits how late a reorg by another component is noticed.</summary>
    private static readonly TimeSpan IdleTickPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Tick interval right after a backfill was posted. Without gossip, every new block arrives that way.</summary>
    private static readonly TimeSpan FastTickPeriod = TimeSpan.FromMilliseconds(25);

    /// <summary>Maximum duration of a long poll. Orleans deactivates or migrates a grain only after its calls end.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    /// <summary>How long deactivation waits for a running reconcile pass and the last write together.</summary>
    private static readonly TimeSpan DeactivationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Backoff after a failed reconcile pass. Retrying sooner would not help the store recover.</summary>
    private static readonly TimeSpan FailureBackoff = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The heads of the last trusted source are discarded this long after its removal. A source that is replaced in two edits, or
    /// a silo that has not loaded the new file yet, must not lower the safe head.
    /// </summary>
    private static readonly TimeSpan RemovedSourceGracePeriod = TimeSpan.FromMinutes(2);

    private readonly SiloGossipStatus _silos = new(time);
    private readonly HistorySourceCooldown _history = new(time);
    private readonly SteadyTime _steady = new(time);   // monotonic, for durations: the wall clock may be adjusted
    private HeadInbox _inbox = null!;   // set on activation, once the state is loaded
    private BackfillRanges _ranges = null!;
    private HeadReconciler _reconciler = null!;
    private HeadSigners _signers = null!;
    private HeadSourceState _source = null!;
    private HeadPublisher _publisher = null!;
    private HeadConfirmation _confirmation = null!;
    private IGrainTimer _timer = null!;
    private ChainSpec _chain = null!;
    private PersistedHeadState _written = null!;
    private SourceUpdate[]? _migratedResponses;
    private Dictionary<string, InferenceState>? _migratedInference;
    private Task _reconciling = Task.CompletedTask;
    private long _configuredAt;   // when the current follow options took effect
    private long? _failedAt;   // when the last reconcile pass failed; null after a success
    private bool _hasNewSigner;
    private bool _isDue;
    private bool _isTimerIdle;
    private bool _isServed;
    private bool _isDeactivated;

    private ulong ChainId => unchecked((ulong)this.GetPrimaryKeyLong());

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (poller.Find(ChainId) is not var (chain, followOptions) || stores.Find(ChainId) is null) return Task.CompletedTask;
        _isServed = true;
        _inbox = new HeadInbox(ChainId, log);
        _ranges = new BackfillRanges(ChainId, GrainFactory, poller, time, log);
        Follow(chain, followOptions, _migratedInference ?? []);
        _migratedInference = null;
        foreach (SourceUpdate response in _migratedResponses ?? []) _source.Apply(response);
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = TimeSpan.Zero, Period = TickPeriod, KeepAlive = true });
        return Task.CompletedTask;
    }

    /// <summary>Carries what is not persisted, so that a migration neither hides the sources nor delays finality.</summary>
    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (!_isServed) return;
        dehydrationContext.TryAddValue(ResponsesKey, _source.GetFreshResponses());
        byte[] inference =
            JsonSerializer.SerializeToUtf8Bytes(_reconciler.Sources.SaveInference(), MigrationJson.Default.Inference);
        dehydrationContext.TryAddValue(InferenceKey, inference);
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        rehydrationContext.TryGetValue(ResponsesKey, out _migratedResponses);
        if (rehydrationContext.TryGetValue(InferenceKey, out byte[]? inference) && inference is not null)
            _migratedInference = JsonSerializer.Deserialize(inference, MigrationJson.Default.Inference);
    }

    /// <summary>Starts following from the persisted state. The cores keep their rules and options until the next call.</summary>
    private void Follow(ChainSpec chain, FollowOptions followOptions, Dictionary<string, InferenceState> inference)
    {
        _chain = chain;
        _written = Document.ToRecord();
        HeadGrainStore store = new(stores.Find(ChainId)!, chain, GrainFactory, () => _isDeactivated);
        _reconciler = new HeadReconciler(chain, followOptions, store, _ranges, WriteAsync, _written, _steady.Now);
        _reconciler.Sources.RestoreInference(inference);
        _confirmation = new HeadConfirmation(stores.Find(ChainId)!, chain.Genesis, time);
        _signers = new HeadSigners(followOptions, Document, time);
        _source = new HeadSourceState(followOptions, _reconciler.Sources, _steady);
        HeadPublisher? previous = _publisher;
        _configuredAt = time.GetTimestamp();
        _publisher = new HeadPublisher(chain, _reconciler, _signers, _source, _silos, _ranges, Document.ToView(), time, log);
        _publisher.Publish();
        previous?.End();
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (!_isServed) return;
        await FlushAsync().WaitAsync(DeactivationTimeout, time, cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _isDeactivated = true;
    }

    private async Task FlushAsync()
    {
        await _reconciling;
        _isDeactivated = true;
        if (!ReferenceEquals(_reconciler.Record, _written)) await TryAsync(WriteAsync(_reconciler.Record).AsTask());
    }

    public Task<SignerSet> ReportGossip(GossipedBlocks gossip)
    {
        if (!_isServed || !_signers.IsFollowed) return Task.FromResult(new SignerSet(null));
        if (_signers.Observe(gossip)) OnSuspensionChanged();

        // A silo learns of a suspension only from this call's response.
        if (_signers.IsSuspended) gossip = gossip with { Blocks = [] };
        _silos.Apply(gossip);
        _hasNewSigner |= _signers.Confirm(gossip.ConfirmedSigner);
        if (gossip.Blocks.Length > 0) poller.OnGossip(ChainId);
        if (gossip.Blocks.Length > 0) _source.OnChainAdvanced();
        foreach (GossipedBlock block in gossip.Blocks)
        {
            _ranges.LastReceived = (block.Block.ParentHash, block.From);
            _inbox.AddSigned(block.Block);
        }

        if (gossip.Blocks.Length > 0) StartReconcile();
        BlockId[]? excluded = _reconciler.Heads.Rejected is [_, ..] rejected ? [.. rejected] : null;
        return Task.FromResult(_signers.Set with
        {
            OnlyLinked = _reconciler.RequiresAncestryCheck,
            Excluded = excluded,
            Stored = gossip.Deferred is { } deferred ? _silos.FindStored(deferred) : null,
        });
    }

    public Task ReportSourceHeads(SourceUpdate update)
    {
        if (!_isServed) return Task.CompletedTask;
        _source.Apply(update);
        if (_signers.Observe(update)) OnSuspensionChanged();
        _isDue = true;
        StartReconcile();
        return Task.CompletedTask;
    }

    public Task ReportSigner(SignerUpdate update)
    {
        if (_isServed && _signers.Apply(update) is { } changed)
        {
            Log.SignerChanged(log, ChainId, changed);
            _hasNewSigner = true;   // the next reconcile pass persists it
            TickSoon();
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// Waits for the reconcile pass, so that the chain includes the block when the caller continues. Other calls are not blocked.
    /// </summary>
    public async Task Reached(L2BlockRef block)
    {
        if (!_isServed) return;
        _inbox.SetReached(block);
        _isDue = true;
        StartReconcile();
        for (int passes = 0; passes < 2; passes++) await _reconciling;   // the running pass has not seen the block
    }

    public Task ReportClientHead(ClientHeadUpdate update)
    {
        if (!_isServed) return Task.CompletedTask;
        _inbox.AddClientStatus(new ClientHeadStatus(
            update.Node, update.Client, update.Machine ?? "", update.Executed, update.Rejected, update.Run,
            IsWitness: update.IsWitness));
        if (update.Rejected is not null) TickSoon();
        return Task.CompletedTask;
    }

    public Task Poke() => _isServed ? OnTick() : Task.CompletedTask;

    public Task<HeadsReport> GetReport() => Task.FromResult(BuildReport());

    public Task<SourceAnchorResult> FindAnchor(ulong number) => stores.Find(ChainId) switch
    {
        { } store when _isServed =>
            new SourceAnchorFinder(BuildReport(), store, poller, _history, DemandLinks).FindAsync(number, _source.ListReports()),
        not null when poller.Find(ChainId) is null => Task.FromResult(SourceAnchorFinder.NoSource),
        _ => Task.FromResult(SourceAnchorFinder.NotServed),
    };

    public async Task<HeadsReport> Wait(long after, TimeSpan wait)
    {
        if (_isServed && _publisher.Sequence > after) return BuildReport();

        // A stopping silo waits for all pending calls, so end this wait on shutdown and shorten any later ones.
        CancellationToken stopping = lifetime.ApplicationStopping;
        if (stopping.IsCancellationRequested)
        {
            wait = TickPeriod;
            stopping = default;
        }

        // Another silo may serve the chain soon.
        Task changed = _isServed ? _publisher.Changed : new TaskCompletionSource().Task;
        await changed.WaitAsync(wait < WaitMax ? wait : WaitMax, time, stopping).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return BuildReport();
    }

    private Task OnTick()
    {
        EnsurePolling();
        _isDue = true;
        StartReconcile();
        _publisher.Publish();   // the state also depends on elapsed time
        return Task.CompletedTask;
    }

    private void DemandLinks(ulong height)
    {
        _reconciler.DemandLinks(height, _steady.Now);
        if (!_reconciler.IsIdle) TickSoon();
    }

    private void OnSuspensionChanged()
    {
        if (_signers.IsSuspended) Log.SignerSuspended(log, ChainId, _signers.Set.BuiltIn);
        else Log.SignerRestored(log, ChainId, _signers.Set.BuiltIn);
        _hasNewSigner = true;   // the next reconcile pass persists it
        TickSoon();
    }

    /// <summary>Ends the long interval of an idle grain.</summary>
    private void TickSoon()
    {
        if (_isTimerIdle && !_isDeactivated) _timer.Change(TickPeriod, TickPeriod);
        _isTimerIdle = false;
    }

    private void EnsurePolling()
    {
        if (!_signers.IsFollowed) return;
        if (_reconciler.Record.From is not null || _signers.HasSigner || _source.HasSources || _signers.IsAwaited)
            poller.KeepPolling(ChainId, _silos.HasUnknownSigner);
    }

    /// <summary>
    /// Starts a reconcile pass unless one is running. A running pass starts the next one if updates arrived in the meantime.
    /// </summary>
    private void StartReconcile()
    {
        bool isBackingOff = _failedAt is { } failed && time.GetElapsedTime(failed) < FailureBackoff;
        if (_reconciling.IsCompleted && !isBackingOff) _reconciling = ReconcileAsync();
    }

    private async Task ReconcileAsync()
    {
        await Task.Yield();   // let the caller assign this task to the field first
        try
        {
            if (poller.Find(ChainId) is var (chain, followOptions)
                && (chain != _chain || !followOptions.IsEquivalentTo(_signers.Options)))
            {
                await WriteAsync(_reconciler.Record);   // persist first, so that nothing published can be lost
                Follow(chain, followOptions, _reconciler.Sources.SaveInference());
            }

            _reconciler.ClockAdjustment = _steady.ClockAdjustment;
            await _inbox.DrainAsync(_reconciler, _steady);
            if (_signers.IsSuspended) _reconciler.ClearSigned();
            if (_isDue) await TickAsync();
            if (!_reconciler.IsIdle) TickSoon();
            _publisher.Publish();
            if (_isDue || _inbox.HasSigned) _reconciling = ReconcileAsync();
        }
        catch (Exception e)
        {
            if (_failedAt is null) SharedLog.CallFailed(log, "chain", e);   // the next pass retries
            _failedAt = time.GetTimestamp();
        }
    }

    private async Task TickAsync()
    {
        _isDue = false;
        if (!_source.HasSources && time.GetElapsedTime(_configuredAt) >= RemovedSourceGracePeriod) _reconciler.ClearSources();
        _reconciler.IsGossipUnavailable = _silos.IsGossipUnavailable;
        foreach (string range in _reconciler.Record.Backfills.Keys.Order(StringComparer.Ordinal))
        {
            if ((await _ranges.FindAsync(range)).IsOver) _reconciler.Wake();
        }

        await _reconciler.TickAsync(_steady.Now);
        if (_hasNewSigner) await WriteAsync(_reconciler.Record);
        await _confirmation.RefreshAsync(_reconciler.Heads);
        _failedAt = null;
        ScheduleTick();
    }

    /// <summary>Schedules the next tick. If that one fails or hangs, the following ones have the regular period.</summary>
    private void ScheduleTick()
    {
        if (_isDeactivated) return;
        if (_reconciler.IsIdle && !_inbox.HasRejection)
        {
            // Reports of the sources may keep postponing the timer.
            EnsurePolling();
            _timer.Change(IdleTickPeriod, TickPeriod);
            _isTimerIdle = true;
            return;
        }

        TickSoon();

        // If the head has advanced during a fetch, blocks are missing although no range is open until the next pass.
        bool isFetching = !_reconciler.Record.Backfills.IsEmpty || _reconciler.Heads.Missing > 0;
        if (_ranges.HasNewRange && isFetching) _timer.Change(FastTickPeriod, TickPeriod);
    }

    private async ValueTask WriteAsync(PersistedHeadState record)
    {
        Document = HeadDocument.Of(record, _publisher.View);
        _signers.Save(Document);
        bool hadNewSigner = _hasNewSigner;
        _hasNewSigner = false;
        try
        {
            await WriteAsync();
            _written = record;
        }
        catch
        {
            _hasNewSigner |= hadNewSigner;
            throw;
        }
    }

    private HeadsReport BuildReport()
    {
        if (!_isServed) return HeadsReport.Of(ChainId, 0, FollowState.Off, "This chain is not served here.");
        HeadsReport report = _publisher.BuildReport();
        if (_failedAt is null) return report with { AreRanksConfirmed = _confirmation.Covers(_publisher.View) };
        return report with
        {
            HasStoreFailure = true,
            PersistedExclusions = _publisher.View.FindPersistedExclusions(_reconciler.Record.Inputs),
        };
    }
}
