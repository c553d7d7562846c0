using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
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
/// slow peer never delays the others. The core limits the number of in-flight calls.
/// </remarks>
[GrainType("syncrange")]
internal sealed partial class SyncRangeGrain(
    [PersistentState("range", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores,
    WindowShares shares,
    SourceFailoverClient failoverClient,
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

    private const int ConflictsMax = 16;

    private const string AwaitsPruningText =
        "Blocks at these heights are about to be pruned. The range starts afterward, so that its blocks stay readable.";

    private readonly long _start = time.GetTimestamp();
    private readonly List<HashConflict> _conflicts = [];
    private readonly PrunedBlockCounter _pruned = new(time, e => SharedLog.CallFailed(log, "store", e));
    private RangeRunner? _runner;
    private HeaderDownloader? _headers;
    private TimeSpan _confirmAt;
    private TimeSpan _generationCheckAt = GenerationCheckInterval;
    private Task _checkingGeneration = Task.CompletedTask;
    private IGrainTimer? _timer;
    private RangeKey _key;
    private long _contextSequence = -1;
    private TimeSpan _contextAt;
    private DateTimeOffset? _readLimit;
    private bool _awaitsPruning;
    private long _stateChanges;
    private long _bytes;
    private readonly RangeTrace _trace = new();
    private bool _raiseRank;
    private Task _endWrite = Task.CompletedTask;
    private RangeState _beforeEnd;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>
    /// Log level for range events. Internal ranges start and end every few seconds, so they are logged at debug level.
    /// </summary>
    private LogLevel RangeLogLevel => Document.IsInternal ? LogLevel.Debug : LogLevel.Information;

    /// <summary>True from the start of the range until it ends.</summary>
    private bool IsOpen => Document.State != RangeState.Unknown && !Document.State.HasEnded();

    private bool HasChainRank => Document.AnchorRank >= TrustRank.Signed;

    /// <summary>
    /// The reported state. An end is not reported before it is persisted, because the chain would permanently remove the range.
    /// </summary>
    private RangeState WrittenState => _endWrite.IsCompletedSuccessfully ? Document.State : _beforeEnd;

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

        // Internal ranges are created continuously and are not needed after they end, so delete their state.
        return Document.IsInternal && WrittenState.HasEnded() ? TryAsync(ClearAsync()) : Task.CompletedTask;
    }

    public async Task<RangeReport> Start(StartRangeRequest request)
    {
        if (Document.State == RangeState.Unknown)
        {
            Document = RangeDocument.From(request);
            Document.Began = time.GetUtcNow();
            await BeginAsync(request.Context);
        }
        else if (IsOpen && request.Anchor.Hash != Document.AnchorHash)
        {
            await ReplaceAnchorAsync(new Anchor(request.Anchor, request.AnchorRank));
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

    public Task SetContext(RangeContext context)
    {
        if (context.Sequence <= _contextSequence && Now - _contextAt < ContextLifetime) return Task.CompletedTask;
        _contextSequence = context.Sequence;
        _contextAt = Now;
        _readLimit = context.ReadLimit;
        _runner?.Priority = context.Priority;
        _headers?.SetSources(context.Peers);
        Step(new RangeEvent.Withheld(context.Withheld));
        Step(context.ToPeers());
        if (context.PreferredPeer is { } preferred) Step(new RangeEvent.Preferred(new PeerKey(preferred)));
        return Task.CompletedTask;
    }

    public Task Deliver(ReplyBatch batch)
    {
        if (_runner is null && IsOpen) return Task.CompletedTask;
        foreach (FetchReply reply in batch.Items)
        {
            if (reply.Block is not { } block) continue;
            _bytes += block.Size;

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
            _raiseRank = true;
            Step(new RangeEvent.RunStored(run));
        }
    }

    public async Task Pause(bool on)
    {
        if (!IsOpen) return;
        Document.State = on ? RangeState.Paused : RangeState.Running;
        _trace.AddEvent(on ? "paused" : "resumed");
        Step(new RangeEvent.Pause(on));
        await WriteAsync();
    }

    public async Task Cancel()
    {
        Step(new RangeEvent.Cancel());

        // The range is still open if it has no core, or if the core has ended and the store is still being updated.
        if (IsOpen && !await TryAsync(WriteEndAsync(RangeState.Cancelled))) DeactivateOnIdle();
        await _endWrite;
    }

    public Task<RangeReport> GetReport()
    {
        RangeReport report = BuildReport();
        return report.IsProven && !Document.IsInternal && stores.Find(report.ChainId) is { } store
            ? _pruned.AnnotateAsync(report, store)
            : Task.FromResult(report);
    }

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
            ?? throw new InvalidOperationException(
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
        _raiseRank |= runs.Count > 0;

        _trace.Begin(chainId, rangeId, document.First, document.Last, (int)document.Generation);
        Log.RangeStarts(
            log, RangeLogLevel, rangeId, chainId, document.First, document.Last, target.Anchor.Block, document.Generation);
        int seed = unchecked((int)(this.GetGrainId().GetUniformHashCode() + document.Generation));
        RangeSync core = new(target, options.Value, runs, seed, stores.SpecOf(chainId)?.Network);
        _runner = new RangeRunner(core, this);
        _headers = new HeaderDownloader(
            _key, new HeaderSyncCursor(target.Anchor.Block, target.Range.First, runs), failoverClient, time, Step);
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions(RangeRunner.TickPeriod, RangeRunner.TickPeriod) { KeepAlive = true });
        if (document.Deadline is { } deadline) Step(new RangeEvent.Deadline(Now + (deadline - time.GetUtcNow())));
        if (document.State == RangeState.Paused) Step(new RangeEvent.Pause(true));
        await SetContext(context);
        Step(new RangeEvent.Tick());
    }

    private async Task OnTick()
    {
        if (!Epoch.IsHeld && !await ConfirmAsync()) return;
        Epoch.Renew();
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

    private async Task FinishAsync(RangeResult result)
    {
        _timer?.Dispose();
        shares.Release(_key);
        RangeDocument document = Document;
        Log.RangeEnded(log, RangeLogLevel, _key.RangeId, _key.ChainId, result.ToString());
        _trace.End(result.ToString(), _runner?.Status.Stored);
        try
        {
            RangeStatus? end = _runner?.Status;
            string text = end?.StallText ?? "";
            if (result == RangeResult.Complete && stores.Find(_key.ChainId) is { } store)
            {
                if (end is not null) text = await ResolveBranchConflictAsync(store, end);
                if (_raiseRank) await store.RaiseRankAsync(document.ToTarget().Anchor, document.First, CancellationToken.None);
                await RecordLastHashAsync(store);
            }

            if (!IsOpen) return;   // canceled in the meantime

            // After a crash before this write, the next poke starts the range again. It finds its blocks in the store and ends.
            document.Ended = time.GetUtcNow();
            document.ReadableUntil = FindReadDeadline(result);
            document.EndText = text;   // even if complete: other blocks may stay canonical at its heights
            document.Stored = end?.Stored ?? 0;
            document.Shares = [.. (end?.Shares ?? []).Select(RangeDocument.ShareEntry.From)];
            document.Contradictions = [.. _conflicts];
            document.Priority = _runner?.Priority ?? 0;
            document.Bytes = _bytes;
            await WriteEndAsync(result.ToState());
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
    }

    private async Task RecordLastHashAsync(IBlockStore store)
    {
        if (HasChainRank || Document.AnchorNumber == Document.Last) return;
        Document.LastHash = (await store.GetCanonicalAsync(Document.Last, CancellationToken.None))?.Hash;
    }

    private DateTimeOffset? FindReadDeadline(RangeResult result) => result == RangeResult.Complete && !Document.IsInternal
        ? ReadHoldPolicy.FindDeadline(time.GetUtcNow(), _readLimit)
        : null;

    private Task WriteEndAsync(RangeState end)
    {
        _beforeEnd = Document.State;
        Document.State = end;
        return _endWrite = WriteAsync();
    }

    /// <summary>
    /// Reports the range's state to the chain. One-way: if the message is lost, the chain's polling picks up the state.
    /// </summary>
    private void NotifyChain() =>
        _ = GrainFactory.GetChain(_key.ChainId)
            .RangeStateChanged(new RangeStateChange(_key.RangeId, _key.Generation, ++_stateChanges, Document.State));

    private void RecordConflict(HashConflict found)
    {
        // Another branch in the store is a single conflict, however many heights it affects.
        if (found.IsWithStore && _conflicts.Exists(static c => c.IsWithStore)) return;
        // While the trusted source diverges, every new internal range finds the same conflict. The chain's status reports it
        // once.
        if (!Document.IsInternal)
            Log.HashConflictFound(log, _key.RangeId, found.Number, found.Expected, found.Source, found.Found);
        if (_conflicts.Count == ConflictsMax) _conflicts.RemoveAt(0);
        _conflicts.Add(found);
    }

    private RangeReport BuildReport()
    {
        RangeReport persisted = BuildPersistedReport();
        if (_awaitsPruning && persisted.State == RangeState.Running)
            return persisted with { Stall = StallReason.WaitingForPruning, StallText = AwaitsPruningText };
        if (_runner is not { Status: { } status } runner) return persisted;
        return persisted with
        {
            Stored = status.Stored,
            Bytes = _bytes,
            Cursor = status.Cursor,
            InFlight = status.InFlight,
            Quarantined = status.Quarantined,
            Stall = status.Stall,
            StallText = persisted.State.HasEnded() ? persisted.StallText : status.StallText,
            Missing = [.. status.Missing],
            Contradictions = [.. _conflicts],
            BlocksPerSecond = status.BlocksPerSecond,
            BytesPerSecond = status.BytesPerSecond,
            TimeLeftLow = status.TimeLeft.Low,
            TimeLeftHigh = status.TimeLeft.High,
            TimeLeftUnknown = status.TimeLeft.Unknown ?? "",
            Shares = [.. status.Shares],
            Requests = status.Requests,
            Copies = status.Hedges,
            Priority = runner.Priority,
            HeadersLinked = _headers?.Linked ?? 0,
        };
    }

    /// <summary>Returns the report of a range that this activation has not run.</summary>
    private RangeReport BuildPersistedReport()
    {
        (ulong chainId, string rangeId) = RangeGrainKey.Parse(this);
        RangeState written = WrittenState;
        Hash32? lastHash = Document.AnchorNumber == Document.Last ? Document.AnchorHash : Document.LastHash;
        return new RangeReport
        {
            ChainId = chainId,
            RangeId = rangeId,
            First = Document.First,
            Last = Document.Last,
            State = written,
            Stored = written == RangeState.Complete ? Document.Last - Document.First + 1 : Document.Stored,
            Bytes = Document.Bytes,
            Stall = written == RangeState.DeadlinePassed ? StallReason.DeadlinePassed : StallReason.None,
            StallText = written.HasEnded() ? Document.EndText : "",
            Contradictions = [.. Document.Contradictions],
            Shares = [.. Document.Shares.Select(static s => s.ToShare())],
            Deadline = Document.Deadline,
            Began = Document.Began,
            Ended = Document.Ended,
            ReadableUntil = written == RangeState.Complete ? Document.ReadableUntil : null,
            Priority = Document.Priority,
            HasChainRank = HasChainRank,
            LastBlock = !HasChainRank && lastHash is { } hash ? new BlockId(Document.Last, hash) : null,
        };
    }
}
