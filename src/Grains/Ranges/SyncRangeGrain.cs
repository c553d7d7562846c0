using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Turn-based shell of <see cref="RangeSync"/>: feeds it events, carries out its commands.</summary>
/// <remarks>
/// <code>
/// chain, peers, store ──► event ──► RangeRunner ──► commands ──► call a peer or a block
///                           ▲                                            │
///                           └── in a later turn ◄── answer ◄─────────────┘
/// </code>
/// A turn starts calls to peers and blocks, but does not wait for them. Each answer is an event in a turn of its own, so that a
/// slow peer never holds up the others. The core bounds how many calls can be open.
/// </remarks>
[GrainType("syncrange")]
internal sealed partial class SyncRangeGrain(
    [PersistentState("range", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores,
    WindowShares shares,
    SourceFailoverClient failoverClient,
    IOptions<RangeSyncOptions> options,
    TimeProvider time,
    ILogger<SyncRangeGrain> log) : GrainWithDocument<RangeDocument>(state, new FencingEpoch(time)), ISyncRangeGrain, IRangeRunnerHost
{
    /// <summary>If a call got no answer, it is tried again after this time.</summary>
    private static readonly TimeSpan CallRetryDelay = TimeSpan.FromSeconds(1);

    private const int ConflictsMax = 16;

    private readonly long _start = time.GetTimestamp();
    private readonly List<HashConflict> _conflicts = [];
    private RangeRunner? _runner;
    private HeaderDownloader? _headers;
    private TimeSpan _confirmAt;
    private IGrainTimer? _timer;
    private RangeKey _key;
    private long _contextSequence = -1;
    private long _stateChanges;
    private long _bytes;
    private readonly RangeTrace _trace = new();
    private bool _raiseRank;
    private Task _endWrite = Task.CompletedTask;
    private RangeState _beforeEnd;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>People hear of what they ordered. The service's own ranges come and go every few seconds.</summary>
    private LogLevel RangeLogLevel => Document.IsOwn ? LogLevel.Debug : LogLevel.Information;

    /// <summary>True once the range was ordered, until it has ended.</summary>
    private bool IsOpen => Document.State != RangeState.Unknown && !Document.State.HasEnded();

    /// <summary>Nobody hears of an end before it is written: the chain would forget the range for good.</summary>
    private RangeState WrittenState => _endWrite.IsCompletedSuccessfully ? Document.State : _beforeEnd;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        bool isStop = reason.ReasonCode == DeactivationReasonCode.ShuttingDown;
        RangeStatus? status = _runner?.Status;
        if (isStop && status?.Result == RangeResult.None)
            Log.RangeInterrupted(log, RangeLogLevel, _key.RangeId, _key.ChainId, status.Unlinked, status.InFlight);
        _trace.End(isStop ? "Interrupted" : "Deactivated", status?.Stored);

        // Calls still under way will come back, but this activation must not act any more: without a runner it does not.
        _runner = null;
        shares.Release(_key);

        // The service orders ranges for itself all day: what became of one interests nobody after its end.
        return Document.IsOwn && WrittenState.HasEnded() ? TryAsync(ClearAsync()) : Task.CompletedTask;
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

        if (request.AnchorReorgReason is { } anchorReorgReason) Step(new RangeEvent.AnchorLeft(anchorReorgReason));
        return BuildReport();
    }

    public async Task<RangeReport> Poke(RangeContext context)
    {
        await ContinueAsync(context);
        return BuildReport();
    }

    public Task SetContext(RangeContext context)
    {
        if (context.Sequence <= _contextSequence) return Task.CompletedTask;
        _contextSequence = context.Sequence;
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

            // If the range has ended, its core rejects late blocks. Without one, nobody else would.
            if (_runner is null && !reply.IsQueued) Reject(block.Id);
        }

        _runner?.OnReplies(batch.Items, isCurrent: batch.Generation == _key.Generation);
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

        // While the other range runs, only an island that reaches the cursor is of use.
        if (!ended && await store.GetCanonicalAsync(cursor, CancellationToken.None) is null) return;

        // Cut islands at the cursor, since trust enters an island only at its top. Do not cut them at the heights that others
        // fetch: such a piece overlaps the island as it was known before, and its lower part would be fetched again.
        BlockRange reach = new(Document.First, cursor);
        foreach (BlockRun run in await store.GetIslandsAsync(reach, TrustRank.Caller, CancellationToken.None))
        {
            _raiseRank = true;
            Step(new RangeEvent.IslandStored(run));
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

        // It is still open if it has no core, or if that has ended already and the store is being put in order.
        if (IsOpen && !await TryAsync(WriteEndAsync(RangeState.Cancelled))) DeactivateOnIdle();
        await _endWrite;
    }

    public Task<RangeReport> GetReport() => Task.FromResult(BuildReport());

    private async Task ContinueAsync(RangeContext context)
    {
        if (!IsOpen) return;
        await (_runner is null ? BeginAsync(context) : SetContext(context));
        if (IsOpen && HasFailedWrite) await TryAsync(WriteAsync());   // else a restart takes back a pause or its end
    }

    /// <summary>Starts the core. Before anything is asked, raises the generation by conditional write, so that only one of two
    /// activations can go on.</summary>
    private async Task BeginAsync(RangeContext context)
    {
        RangeDocument document = Document;
        (ulong chainId, string rangeId) = RangeGrainKey.Parse(this);
        IBlockStore store = stores.Find(chainId)
            ?? throw new InvalidOperationException($"This silo has no store for chain {chainId}; add the chain to its configuration.");
        await WriteAsync();
        _key = new RangeKey(chainId, rangeId, document.Generation);

        RangeTarget target = document.ToTarget();
        BlockRange wanted = new(target.Range.First, Math.Max(target.Range.Last, target.Anchor.Number));
        IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(wanted, TrustRank.Caller, CancellationToken.None);
        _raiseRank |= runs.Count > 0;

        _trace.Begin(chainId, rangeId, document.First, document.Last, (int)document.Generation);
        Log.RangeStarts(
            log, RangeLogLevel, rangeId, chainId, document.First, document.Last, target.Anchor.Block, document.Generation);
        int seed = unchecked((int)(this.GetGrainId().GetUniformHashCode() + document.Generation));
        RangeSync core = new(target, options.Value, runs, seed, stores.SpecOf(chainId)?.Network);
        _runner = new RangeRunner(core, this);
        _headers = new HeaderDownloader(_key, new HeaderSyncCursor(target.Anchor.Block, target.Range.First, runs), failoverClient, time, Step);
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

    /// <summary>After too long a sleep, writes the state to find out whether a later activation has taken over.</summary>
    /// <returns>False if one has, or if that cannot be known now.</returns>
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
            }

            if (!IsOpen) return;   // cancelled meanwhile

            // After a crash before this write, the next poke starts the range again. It finds its blocks in the store and ends.
            document.Ended = time.GetUtcNow();
            document.EndText = text;   // even if complete: other blocks may stay canonical at its heights
            document.Stored = end?.Stored ?? 0;
            document.Shares = [.. (end?.Shares ?? []).Select(RangeDocument.ShareEntry.From)];
            document.Contradictions = [.. _conflicts];
            (document.Priority, document.Bytes) = (_runner?.Priority ?? 0, _bytes);
            await WriteEndAsync(result.ToState());
            if (_runner is not null) NotifyChain();   // an activation that ended meanwhile can call nobody; the chain will ask
        }
        catch (Exception e)
        {
            // Catch everything, since nobody awaits this task: a range whose end is not written would count as running for ever.
            // The next activation starts from what was written, and ends the range again.
            if (_runner is null) return;   // this one has ended already
            Log.EndNotWritten(log, _key.RangeId, e);
            DeactivateOnIdle();
        }
    }

    private Task WriteEndAsync(RangeState end)
    {
        (_beforeEnd, Document.State) = (Document.State, end);
        return _endWrite = WriteAsync();
    }

    /// <summary>Tells the chain the range's state. One-way: if the chain misses it, it asks for a report by itself.</summary>
    private void NotifyChain() =>
        _ = GrainFactory.GetChain(_key.ChainId).RangeStateChanged(new RangeStateChange(_key.RangeId, _key.Generation, ++_stateChanges, Document.State));

    private void RecordConflict(HashConflict found)
    {
        // What the store has of another branch is one disagreement, at whatever heights it shows.
        if (found.Source == "store" && _conflicts.Exists(static c => c.Source == "store")) return;
        // While the source disagrees, each new range of the service finds the same. The state of the chain tells it once.
        if (!Document.IsOwn) Log.HashConflictFound(log, _key.RangeId, found.Number, found.Expected, found.Source, found.Found);
        if (_conflicts.Count == ConflictsMax) _conflicts.RemoveAt(0);
        _conflicts.Add(found);
    }

    private RangeReport BuildReport()
    {
        (ulong chainId, string rangeId) = RangeGrainKey.Parse(this);
        RangeStatus? status = _runner?.Status;
        RangeState persistedState = WrittenState;
        bool done = persistedState == RangeState.Complete;
        return new RangeReport
        {
            ChainId = chainId,
            RangeId = rangeId,
            First = Document.First,
            Last = Document.Last,
            State = persistedState,
            Stored = status?.Stored ?? (done ? Document.Last - Document.First + 1 : Document.Stored),
            Bytes = status is null ? Document.Bytes : _bytes,
            Cursor = status?.Cursor,
            InFlight = status?.InFlight ?? 0,
            Quarantined = status?.Quarantined ?? 0,
            Stall = status?.Stall ?? (persistedState == RangeState.DeadlinePassed ? StallReason.DeadlinePassed : StallReason.None),
            StallText = persistedState.HasEnded() ? Document.EndText : status?.StallText ?? "",
            Missing = status is null ? [] : [.. status.Missing],
            Contradictions = status is null ? [.. Document.Contradictions] : [.. _conflicts],
            BlocksPerSecond = status?.BlocksPerSecond ?? 0,
            BytesPerSecond = status?.BytesPerSecond ?? 0,
            TimeLeftLow = status?.TimeLeft.Low,
            TimeLeftHigh = status?.TimeLeft.High,
            TimeLeftUnknown = status?.TimeLeft.Unknown ?? "",
            Shares = status is null ? [.. Document.Shares.Select(static s => s.ToShare())] : [.. status.Shares],
            Requests = status?.Requests ?? 0,
            Copies = status?.Hedges ?? 0,
            Deadline = Document.Deadline,
            Began = Document.Began,
            Ended = Document.Ended,
            Priority = _runner?.Priority ?? Document.Priority,
            HeadersLinked = _headers?.Linked ?? 0,
        };
    }
}
