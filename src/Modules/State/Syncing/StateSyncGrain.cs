using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Syncing;

/// <summary>Fetches and prunes the states of one chain, one operation at a time.</summary>
/// <remarks>
/// <code>
/// Post ───► document ──► loop ──┬─ a state is running ──► fetch it until it ends
/// Cancel ──►               ▲    ├─ a removal is pending ► the store prunes
/// Prune ───►               └────┴─ nothing ─────────────► ends
/// Follow ──►
/// </code>
/// Accepted requests are persisted in the document, which drives the loop. After a crash, the next activation therefore resumes,
/// and durable trie nodes are not fetched again. A requested state takes priority: a followed state waits until it has ended.
/// </remarks>
[GrainType("statesync")]
internal sealed class StateSyncGrain(
    [PersistentState("states", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    ITrieStores tries, IBlockStores blocks, IByteBudget budget, TimeProvider time, ILogger<StateSyncGrain> log)
    : GrainWithDocument<StatesDocument>(state, new FencingEpoch(time)), IStateSyncGrain, IRemindable
{
    /// <summary>Memory limit of a fetch, capped at a quarter of the silo's budget.</summary>
    private const long BytesMax = 64L << 20;

    /// <summary>A fetch that is waiting for a data source and holds less memory than this is considered idle.</summary>
    private const long IdleBytesMax = 64 << 10;

    private static readonly TimeSpan FollowPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>If the estimated remaining time exceeds this, the report suggests a faster alternative.</summary>
    private static readonly TimeSpan LongFetch = TimeSpan.FromHours(1);

    /// <summary>Delay before the loop restarts after an internal error.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _deactivating = new();
    private StateSyncQueue _queue = null!;         // set on activation, once the document is loaded
    private StateTargetFinder _targetFinder = null!;   // set on activation
    private Task _working = Task.CompletedTask;
    private CancellationTokenSource _changed = new();
    private StateFetchRunner? _runner;
    private IGrainTimer? _timer;

    private ulong ChainId => unchecked((ulong)this.GetPrimaryKeyLong());

    private bool IsFollowed => tries.IsFollowed(ChainId);

    protected override (string Name, bool IsNeeded)? Reminder => ("states", _queue.HasWork || IsFollowed);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _queue = new StateSyncQueue(Document, time);
        _targetFinder = new StateTargetFinder(ChainId, tries, blocks, GrainFactory);
        if (IsFollowed)
        {
            this.RegisterGrainTimer(OnFollowTick, new GrainTimerCreationOptions
            {
                DueTime = FollowPeriod,
                Period = FollowPeriod,
                KeepAlive = true,
            });
        }
        else if (_queue.Followed is { } unfinished)
        {
            // Its stored data remains until the next pruning, because the setting may be enabled again.
            _queue.End(unfinished, StateSyncState.Cancelled, "The setting state.follow is off.", null);
        }

        EnsureTimer();
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await _deactivating.CancelAsync();
        await _changed.CancelAsync();
        await _working.WaitAsync(cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    public async Task<StateSyncPostResult> Post(BlockId? block, string? caller = null)
    {
        if (await tries.GetOrCreateAsync(ChainId, CancellationToken.None) is not { } store)
            return new StateSyncPostResult(null, $"State storage is not enabled for chain {ChainId}.");
        if (block is null)
        {
            block = await _targetFinder.FindSafeAsync();
            if (block is null)
            {
                return new StateSyncPostResult(
                    null, "No safe block is known. Specify a block, or configure a trusted source.");
            }
        }

        if (await tries.FindRootAsync(ChainId, block.Value, CancellationToken.None) is not { } root)
        {
            return new StateSyncPostResult(
                null, $"Block {block} is not stored here, so its state root is not known: sync it first.");
        }

        if (_queue.Requested is { } same && same.Hash == block.Value.Hash) return await JoinAsync(same, caller);
        if (_queue.Requested is { } newer && newer.Number > block.Value.Number)
        {
            string refusal = $"The state of the newer block {newer.Number} is being fetched. Wait for it, or cancel it with "
                + $"DELETE /v1/chains/{ChainId}/states/{newer.Hash}.";
            return new StateSyncPostResult(null, refusal) { IsTemporary = true };
        }

        StatesDocument.StateEntry entry = new()
        {
            Number = block.Value.Number,
            Hash = block.Value.Hash,
            Root = root,
            IsUnderQuota = StateCallContext.IsUnderQuota,
            Began = time.GetUtcNow(),
        };
        if ((await store.GetRootsAsync(CancellationToken.None)).Any(r => r.Root == root) && !_queue.IsPendingRemoval(root))
        {
            await store.AddRootAsync(new StateRoot(block.Value, root), CancellationToken.None);
            entry.State = StateSyncState.Complete;
            entry.Ended = entry.Began;
            _queue.Keep(entry.Hash);
            await WriteAsync();   // even if unchanged: the write for an identical earlier request may still fail
            return new StateSyncPostResult(ReportOf(entry));
        }

        if (_queue.FindRequestOfOthers(caller) is { } other)
        {
            string refusal = $"The state of block {other.Number} is being fetched for another caller. Wait for it, or have its "
                + $"owners or an administrator cancel it with DELETE /v1/chains/{ChainId}/states/{other.Hash}.";
            return new StateSyncPostResult(null, refusal) { IsTemporary = true };
        }

        if (caller is not null) entry.PostedBy = [caller];
        if (await AdmitAsync(entry, bytes: 0) is { } overQuota) return new StateSyncPostResult(null, overQuota);
        Document.UsesQuota |= entry.IsUnderQuota;
        _queue.Begin(entry, _runner?.Status);
        await ChangeAsync();
        return new StateSyncPostResult(ReportOf(entry));
    }

    public async Task<StateReport[]> List()
    {
        List<StateReport> reports = [.. Document.States.Select(ReportOf)];
        if (await tries.FindAsync(ChainId, CancellationToken.None) is { } store)
        {
            IReadOnlyList<StateRoot> kept = await store.GetRootsAsync(CancellationToken.None);
            HashSet<BlockId> blocks = [.. kept.Select(static r => r.Block)];
            reports.RemoveAll(r => r.State == StateSyncState.Complete && !blocks.Contains(r.Block));
            blocks = [.. reports.Where(static r => r.State == StateSyncState.Complete).Select(static r => r.Block)];
            reports.AddRange(kept.Where(r => !blocks.Contains(r.Block) && !_queue.IsPendingRemoval(r.Root)).Select(static r =>
                new StateReport { Block = r.Block, Root = r.Root, State = StateSyncState.Complete, ShareDone = 1 }));
        }

        return [.. reports.OrderByDescending(static r => r.Block.Number)];
    }

    public async Task<bool> Cancel(Hash32 root)
    {
        if (_queue.FindRunning(root) is not { } entry) return false;
        _queue.Cancel(entry, _runner?.Status);
        await ChangeAsync();
        return true;
    }

    public async Task<bool> Withdraw(Hash32 block, string caller)
    {
        if (!_queue.Withdraw(block, caller, _runner?.Status)) return false;
        await ChangeAsync();
        return true;
    }

    public async Task<bool> Prune(Hash32[] roots)
    {
        if (Array.Exists(roots, r => _queue.FindRunning(r) is not null)) return false;
        _queue.Remove(roots);
        await ChangeAsync();
        return true;
    }

    public Task Poke() => FollowAsync();

    public Task ReceiveReminder(string reminderName, TickStatus status) => OnReminderAsync();

    /// <summary>Adds an owner. If none were recorded, posting again must not entitle a caller to cancel the fetch.</summary>
    private async Task<StateSyncPostResult> JoinAsync(StatesDocument.StateEntry entry, string? caller)
    {
        bool isChanged = entry.IsUnderQuota && !StateCallContext.IsUnderQuota;
        entry.IsUnderQuota &= StateCallContext.IsUnderQuota;
        if (caller is not null && entry.PostedBy is { } owners && !owners.Contains(caller))
        {
            owners.Add(caller);
            isChanged = true;
        }

        if (isChanged) await ChangeAsync();

        return new StateSyncPostResult(ReportOf(entry));
    }

    private async Task OnFollowTick()
    {
        try
        {
            await FollowAsync();
        }
        catch (Exception e)
        {
            SharedLog.CallFailed(log, "chain", e);   // the next tick retries
        }
    }

    /// <summary>If state following is enabled, queues the latest state that all OpSync instances follow.</summary>
    private async Task FollowAsync()
    {
        // Let pruning finish first, because each added state restarts it.
        StatesDocument.StateEntry? running = _queue.Followed;
        if (!IsFollowed || _queue.Requested is not null || (running is null && _queue.HasWork)) return;
        IReadOnlyList<StateRoot> kept = await tries.FindAsync(ChainId, CancellationToken.None) is { } store
            ? await store.GetRootsAsync(CancellationToken.None) : [];
        bool isUnavailable = running is not null && _runner?.IsUnavailable(running.Root) == true;
        StateRoot? next = await _targetFinder.FindNextAsync(_queue.LatestDone(kept), running?.Number, isUnavailable);
        if (next is not { } state || _queue.Running != running) return;
        if (state.Block.Hash == running?.Hash)
        {
            await _changed.CancelAsync();   // the loop requests it again
            return;
        }

        StatesDocument.StateEntry entry = new()
        {
            Number = state.Block.Number,
            Hash = state.Block.Hash,
            Root = state.Root,
            IsFollowed = true,
            Began = time.GetUtcNow(),
        };
        _queue.Begin(entry, _runner?.Status);
        await ChangeAsync();
    }

    /// <summary>Persists the document and signals the loop to reread it.</summary>
    private async Task ChangeAsync()
    {
        try
        {
            await WriteAsync();
        }
        catch
        {
            DeactivateOnIdle();   // the caller gets the error, and the next activation loads the persisted state
            throw;
        }

        await _changed.CancelAsync();
        EnsureTimer();
    }

    private void EnsureTimer()
    {
        if (!_queue.HasWork) return;
        _timer ??= this.RegisterGrainTimer(OnTick, new GrainTimerCreationOptions
        {
            DueTime = TimeSpan.Zero,
            Period = TickPeriod,
            Interleave = true,
            KeepAlive = true,
        });
    }

    private Task OnTick()
    {
        if (!_working.IsCompleted || _deactivating.IsCancellationRequested) return Task.CompletedTask;
        if (_queue.HasWork)
        {
            _working = WorkAsync();
        }
        else
        {
            _timer?.Dispose();
            _timer = null;
        }

        return Task.CompletedTask;
    }

    /// <summary>Processes the work in the document until none is left.</summary>
    private async Task WorkAsync()
    {
        try
        {
            while (_queue.HasWork && !_deactivating.IsCancellationRequested)
            {
                _changed = new CancellationTokenSource();
                ITrieStore store = await tries.GetOrCreateAsync(ChainId, _deactivating.Token)
                    ?? throw new InvalidOperationException($"State storage is no longer enabled for chain {ChainId}.");
                if (_queue.Running is { } entry) await FetchAsync(store, entry, _changed.Token);
                else await PruneAsync(store, _changed.Token);
            }
        }
        catch (OperationCanceledException) when (_deactivating.IsCancellationRequested)
        {
            // The next activation resumes the work.
        }
        catch (Exception e)
        {
            SharedLog.CallFailed(log, "state", e);
            await Task.Delay(RetryAfter, time, _deactivating.Token).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>Fetches states until none is pending.</summary>
    private async Task FetchAsync(ITrieStore store, StatesDocument.StateEntry entry, CancellationToken changed)
    {
        long bytes = Math.Min(BytesMax, budget.Capacity / 4);
        await budget.TakeAsync(bytes, urgent: false, priority: 0, _deactivating.Token);
        bool isHolding = true;
        try
        {
            await WantAsync(store, entry);
            _runner = new StateFetchRunner(ChainId, entry.Root, store, blocks.Find(ChainId), bytes, GrainFactory, time, log)
            {
                Admit = size => AdmitAsync(entry, size),
            };
            while (!_runner.HasFailed)
            {
                if (changed.IsCancellationRequested)
                {
                    changed = (_changed = new CancellationTokenSource()).Token;
                    if (_queue.Running is not { } current) return;
                    if (!isHolding) await budget.TakeAsync(bytes, urgent: false, priority: 0, _deactivating.Token);
                    isHolding = true;

                    // The target may be a newer state. Data fetched for the older one is reused, so keep the same runner.
                    await WantAsync(store, entry = current);
                    _runner.MoveTo(entry.Root);
                }

                if (_runner.Refusal is { } refusal)
                {
                    await RefuseAsync(entry, refusal);
                    return;
                }

                _runner.Tick();
                // The next tick finds another state.
                bool isAwaited = entry.IsFollowed && _runner.Result == StateFetchResult.NobodyHas;
                if (_runner.Result != StateFetchResult.None && !isAwaited)
                {
                    await EndAsync(store, entry);
                    return;
                }

                if (isAwaited && isHolding && _runner.Status.Bytes < IdleBytesMax)
                {
                    budget.Return(bytes, urgent: false);   // block sync needs the memory, and the wait may be long
                    isHolding = false;
                }

                await Task.Delay(TickPeriod, time, changed).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                _deactivating.Token.ThrowIfCancellationRequested();
            }

            throw new InvalidOperationException($"The fetch of {entry.Root} failed with an internal error and restarts.");
        }
        finally
        {
            if (_runner is { } runner) await runner.StopAsync();
            _runner = null;
            if (isHolding) budget.Return(bytes, urgent: false);
        }
    }

    /// <summary>Marks a root as wanted before removing others, because nothing is deleted while a root is wanted.</summary>
    private async Task WantAsync(ITrieStore store, StatesDocument.StateEntry entry)
    {
        await store.WantRootAsync(new StateRoot(new BlockId(entry.Number, entry.Hash), entry.Root), _deactivating.Token);
        await PruneRootsAsync(store, _deactivating.Token);
    }

    private async Task EndAsync(ITrieStore store, StatesDocument.StateEntry entry)
    {
        StateFetchStatus status = _runner!.Status;
        if (status.Result == StateFetchResult.Complete)
        {
            // A block that changes no state has the same root as its parent.
            foreach (StateRoot wanted in await store.GetWantedRootsAsync(_deactivating.Token))
            {
                if (wanted.Root == entry.Root) await store.AddRootAsync(wanted, _deactivating.Token);
            }
        }

        IReadOnlyList<StateRoot> kept = await store.GetRootsAsync(_deactivating.Token);
        if (entry.State != StateSyncState.Running) return;   // canceled in the meantime
        StateSyncState outcome = status.Result == StateFetchResult.Complete ? StateSyncState.Complete : StateSyncState.Failed;
        entry.IsUnserved = status.Result == StateFetchResult.NobodyHas;
        _queue.End(entry, outcome, status.Text, status);
        _queue.RemoveOlder(kept);
        await WriteAsync();
        Log.StateEnded(log, entry.Root, ChainId, entry.State, entry.Text);
    }

    /// <summary>Counts bytes of a state toward the caller quota, if that applies.</summary>
    /// <returns>Human-readable reason if the quota is used up; otherwise null.</returns>
    private async Task<string?> AdmitAsync(StatesDocument.StateEntry entry, long bytes) =>
        entry.IsUnderQuota && blocks.CallerQuotaOf(ChainId) is not null
            ? await GrainFactory.GetChainStore(ChainId).AdmitState(bytes)
            : null;

    /// <summary>Ends a fetch at the caller quota. Its data stays, so that the same request can continue it later.</summary>
    private async Task RefuseAsync(StatesDocument.StateEntry entry, string refusal)
    {
        if (entry is not { IsUnderQuota: true, State: StateSyncState.Running }) return;
        _queue.End(entry, StateSyncState.Failed, refusal, _runner?.Status);
        await WriteAsync();
        Log.StateEnded(log, entry.Root, ChainId, entry.State, entry.Text);
    }

    /// <summary>States share their nodes, so they count toward the caller quota until no caller's state is left.</summary>
    private async Task ReleaseQuotaAsync(ITrieStore store, CancellationToken cancellationToken)
    {
        if (!Document.UsesQuota) return;
        StateRoot[] left =
            [.. await store.GetRootsAsync(cancellationToken), .. await store.GetWantedRootsAsync(cancellationToken)];
        bool isUsed = Document.States.Exists(
            s => s.IsUnderQuota && (s.State == StateSyncState.Running || Array.Exists(left, r => r.Root == s.Root)));
        if (isUsed) return;
        if (blocks.CallerQuotaOf(ChainId) is not null) await GrainFactory.GetChainStore(ChainId).ReleaseStates();
        Document.UsesQuota = _queue.Requested?.IsUnderQuota == true;   // posted during that call
    }

    private async Task PruneAsync(ITrieStore store, CancellationToken changed)
    {
        try
        {
            long deleted = await PruneRootsAsync(store, changed);
            await ReleaseQuotaAsync(store, changed);
            Document.IsPruning = Document.Forget.Count > 0;
            await WriteAsync();
            Log.StatesPruned(log, deleted, ChainId);
        }
        catch (OperationCanceledException) when (changed.IsCancellationRequested)
        {
            // Preempted by other work. The store resumes pruning next time.
        }
    }

    private async Task<long> PruneRootsAsync(ITrieStore store, CancellationToken cancellationToken)
    {
        Hash32[] roots = [.. Document.Forget];
        if (roots.Length == 0 && _queue.Running is not null) return 0;
        long deleted = await store.PruneAsync(roots, cancellationToken);
        Document.Forget.RemoveAll(roots.Contains);
        return deleted;
    }

    private StateReport ReportOf(StatesDocument.StateEntry entry)
    {
        StateReport report = new()
        {
            Block = new BlockId(entry.Number, entry.Hash),
            Root = entry.Root,
            State = entry.State,
            Text = entry.Text,
            ShareDone = entry.State == StateSyncState.Complete ? 1 : 0,
            Stored = entry.Stored,
            StoredBytes = entry.StoredBytes,
            FetchedBytes = entry.FetchedBytes,
            Began = entry.Began,
            Ended = entry.Ended,
            IsFollowed = entry.IsFollowed,
            PostedBy = entry.PostedBy?.ToArray(),
            IsUnserved = entry.IsUnserved,
        };
        if (entry.State != StateSyncState.Running) return report;
        if (entry != _queue.Running) return report with { Text = "Waiting for the requested state to be fetched first." };
        if (_runner?.Status is not { } status || status.Root != entry.Root) return report;
        string text = entry.IsFollowed && status.Result == StateFetchResult.NobodyHas
            ? "No source has this state yet. Retrying every few seconds." : status.Text;
        if (text.Length == 0 && (status.Converges == false || status.TimeLeft.High > LongFetch))
            text = "If devp2p is available, an execution client's snap sync is faster.";
        return report with
        {
            Text = text,
            ShareDone = status.ShareDone,
            Stored = status.Stored,
            StoredBytes = status.StoredBytes,
            FetchedBytes = status.FetchedBytes,
            ItemsPerSecond = status.ItemsPerSecond,
            BytesPerSecond = status.BytesPerSecond,
            TimeLeftLow = status.TimeLeft.Low,
            TimeLeftHigh = status.TimeLeft.High,
            TimeLeftUnknown = status.TimeLeft.Unknown,
            Converges = status.Converges,
            Sources = status.Sources,
            InFlight = status.InFlight,
            IsUnserved = status.IsUnserved && !IsFollowed,   // a stalled request also stops the service's own state.follow
        };
    }
}
